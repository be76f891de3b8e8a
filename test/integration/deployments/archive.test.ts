/** The archive over real sockets: with the `thread` option, and in the output of the `status` command. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { type JoinOptions, joinEnsemble, setWarningHandler, type Warning } from 'embedded-coord'
import { run } from '../../../adapters/cli/run.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { until } from '../sockets/fixture.ts'

/** The record of a closed ensemble, which lets a replica start without waiting. */
const closed = '{"format":1,"cluster":"old","epoch":1,"addresses":[],"replaceAfterMs":30000,"isClosed":true}'
const listen = { port: 0 }

/**
 * An options module that keeps the lease and the objects in its own directory. A file `outage` fails all uploads, and a
 * file `slow` limits them to 400 KB per second.
 */
const optionsModule = `
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
const at = (name) => new URL(name, import.meta.url)
const objectAt = (name) => at('object~' + name.replaceAll('/', '~'))
const read = () => readFileSync(at('lease'), 'utf8')
export default {
  bootstrap: {
    description: 'a file',
    read: async () => read(),
    replace: async (expected, text) => read() === expected && !writeFileSync(at('lease'), text),
  },
  archive: {
    description: 'a directory',
    async put(name, bytes) {
      if (existsSync(at('outage'))) throw new Error('the store is down')
      if (existsSync(at('slow'))) await new Promise((resolve) => setTimeout(resolve, bytes.length / 400))
      writeFileSync(objectAt(name), bytes)
    },
    get: async (name) => (existsSync(objectAt(name)) ? readFileSync(objectAt(name)) : undefined),
    list: async () => readdirSync(at('.')).flatMap((file) => /^object~(.+)/.exec(file)?.[1].replaceAll('~', '/') ?? []),
    delete: async (name) => rmSync(objectAt(name), { force: true }),
  },
}`

describe('a member with an archive', () => {
  const folder = folderFor('each')
  let thread: URL

  beforeEach(() => {
    writeFileSync(folder.at('lease'), closed)
    writeFileSync(folder.at('options.mjs'), optionsModule)
    thread = pathToFileURL(folder.at('options.mjs'))
  })
  afterEach(() => setWarningHandler(undefined))

  it('archives and restores in a worker thread', async () => {
    {
      await using coord = await joinEnsemble({ thread, listen })
      coord.member.on('warning', () => {})
      await coord.durably(() => coord.create('/confirmed'))
      assert.ok(readdirSync(folder.path).some((name) => name.includes('.head.')))
      await coord.create('/plain')
    }
    await using next = await joinEnsemble({ thread, listen })
    assert.ok((await next.exists('/confirmed')) && (await next.exists('/plain')))
    assert.equal(next.member.predecessor?.ending, 'closed')
  })

  for (const isBounded of [false, true])
    it(`${isBounded ? 'abandons' : 'finishes'} a minute of uploads in a worker thread ${isBounded ? 'after a second close() with' : 'without'} timeoutMs`, async () => {
      const coord = await joinEnsemble({ thread, listen })
      coord.member.on('warning', () => {})
      await coord.durably(() => coord.create('/value'))
      writeFileSync(folder.at('slow'), '')
      await Promise.all(Array.from({ length: 24 }, () => coord.setData('/value', new Uint8Array(1e6))))
      const closed = coord.close()
      const count = readdirSync(folder.path).length
      await until('an upload has finished', () => readdirSync(folder.path).length > count)
      await (isBounded ? coord.close({ timeoutMs: 0 }) : closed)
      assert.equal(readFileSync(folder.at('lease'), 'utf8').includes('"isClosed":true'), !isBounded)
    })

  it('rejects an archive object together with thread: true', async () => {
    const stores: JoinOptions = (await import(thread.href)).default
    await assert.rejects(joinEnsemble({ ...stores, thread: true, listen }), {
      name: 'TypeError',
      message: /archive.*module/,
    })
  })

  it('reports an outage with its own warning code, and in the status command', async () => {
    const warnings: Warning[] = []
    setWarningHandler((warning) => warnings.push(warning))
    await using coord = await joinEnsemble({ ...(await import(thread.href)).default, listen })
    const printStatus = async (): Promise<string> => {
      const printed: unknown[] = []
      const out = (text: unknown): void => void printed.push(text)
      await run(['status'], { COORD_PEERS: coord.member.address }, { out, error: out })
      return printed.join('')
    }
    await coord.durably(() => coord.create('/a'))
    assert.match(await printStatus(), /^archive \(a directory\): .+ behind$/m)
    writeFileSync(folder.at('outage'), '')
    await coord.create('/b')
    await until('a warning', () => warnings.some(({ message }) => message.includes('cannot write')), 60_000)
    assert.equal(warnings.find(({ message }) => message.includes('cannot write'))?.code, 'COORD_WARN_ARCHIVE')
    assert.match(await printStatus(), /^archive \(a directory\): .+ behind; the store is down$/m)
    rmSync(folder.at('outage'))
  })
})
