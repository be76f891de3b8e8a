/** A slip in an option that selects the data would silently start a second ensemble, so it is an error. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { ClassicLevel } from 'classic-level'
import { joinEnsemble, verifySnapshot } from 'embedded-coord'
import { s3Archive } from 'embedded-coord/adapters/archive-s3'
import { postgresArchive, postgresLease } from 'embedded-coord/adapters/bootstrap-postgres'
import { FileStorage } from 'embedded-coord/adapters/storage-file'
import { folderFor } from '../../support/temp-folder.ts'

describe('an option that selects the data', () => {
  const folder = folderFor('each')

  for (const name of ['share', 'storage', 'namespace', 'peers', 'bootstrap', 'archive'])
    it(`rejects an explicit undefined for ${name}`, async () => {
      await assert.rejects(joinEnsemble({ [name]: undefined }), { name: 'TypeError', message: new RegExp(`^${name} `) })
    })

  function moduleWith(exported: string): URL {
    writeFileSync(folder.at('options.mjs'), `export default { ${exported} }`)
    return pathToFileURL(folder.at('options.mjs'))
  }

  for (const [exported, message] of Object.entries({
    'storage: undefined': /storage is undefined/,
    "storage: 'memory', listen: { port: 0 }, peers: undefined": /peers must be .* not undefined/,
    "storage: 'memory', listen: { port: 0 }, secret: ''": /secret must be a non-empty string/,
    "share: '/var/lib/orders'": /share and thread options cannot be combined/,
    "storge: '/var/lib/orders'": /storge/,
  }))
    it(`is checked in the module of a thread that exports ${exported}`, async () => {
      await assert.rejects(joinEnsemble({ thread: moduleWith(exported) }), message)
    })

  it('is not replaced by an undefined that the module of a thread exports', async () => {
    await (await joinEnsemble({ thread: moduleWith('storage: undefined'), storage: folder.at('store') })).close()
    assert.notDeepEqual(readdirSync(folder.at('store')), [])
  })

  it('accepts an undefined share or storage beside the other', async () => {
    await (await joinEnsemble({ share: folder.at('a b'), storage: undefined })).close()
    await (await joinEnsemble({ share: undefined, storage: folder.at('c d') })).close()
  })

  const pool = { query: async () => ({ rows: [] }) }
  const s3 = { putObject() {} } as never
  const listen = { port: 0 }
  const uses: Record<string, (text: string) => unknown> = {
    share: (text) => joinEnsemble({ share: folder.at(text) }),
    storage: (text) => joinEnsemble({ storage: folder.at(text, 'coord') }),
    namespace: (text) => joinEnsemble({ namespace: `/${text}` }),
    restoreFrom: (text) => joinEnsemble({ restoreFrom: folder.at(text) }),
    zone: (zone) => joinEnsemble({ zone }),
    'listen.host': (host) => joinEnsemble({ listen: { port: 0, host }, storage: 'memory' }),
    dns: (dns) => joinEnsemble({ listen, storage: 'memory', peers: { dns: dns.replace('orders', 'localhost') } }),
    'file of peers': (text) => joinEnsemble({ listen, storage: 'memory', peers: { file: folder.at(text) } }),
    FileStorage: (text) => new FileStorage(folder.at(text)),
    postgresLease: (name) => postgresLease(pool, name),
    postgresArchive: (name) => postgresArchive(pool, name),
    bucket: (bucket) => s3Archive(s3, { bucket, prefix: 'orders' }),
    prefix: (prefix) => s3Archive(s3, { bucket: 'shop', prefix }),
  }
  for (const [name, use] of Object.entries(uses))
    it(`rejects a control character or surrounding whitespace in ${name}`, async () => {
      for (const text of ['orders\r', 'orders ', ' orders', '\uFEFForders', 'orders\u00a0', 'orders\tx'])
        await assert.rejects(async () => use(text), { name: 'TypeError', message: new RegExp(`${name}.* must not`) })
      assert.deepEqual(readdirSync(folder.path), [])
    })

  for (const [name, use] of Object.entries(uses))
    it(`rejects a missing variable in a template for ${name}`, async () => {
      const message = new RegExp(`${name}.* must not .* missing environment variable`)
      for (const text of ['undefined.localhost', 'a-undefined.localhost'])
        await assert.rejects(async () => use(text), { message })
      assert.deepEqual(readdirSync(folder.path), [])
    })

  it('accepts the word undefined inside a name, as in that of a branch', async () => {
    const branch = 'fix-undefined-user'
    await (await joinEnsemble({ storage: folder.at(branch, 'coord'), namespace: `/previews/${branch}` })).close()
    assert.match(String(postgresLease(pool, `orders-${branch}`).description), /orders-fix-undefined-user/)
  })

  it('does not quote the password of a URL that is taken for a directory', async () => {
    for (const name of ['share', 'storage'])
      for (const end of ['', '\r'])
        await assert.rejects(joinEnsemble({ [name]: `postgres://orders:hunter2@db/orders${end}` }), (error: Error) =>
          /^\w+ must be an absolute path, not the URL "postgres:\/\/db\/orders(\\r)?"$/.test(error.message),
        )
  })

  it('does not quote the password of a URL that keeps the quotes or the space of an env file', async () => {
    for (const [start, end] of [
      ['"', '"'],
      ["'", "'"],
      [' ', ''],
    ])
      await assert.rejects(
        joinEnsemble({ storage: `${start}postgres://orders:hunter2@db/orders${end}` }),
        (error: Error) => /not the URL/.test(error.message) && !error.message.includes('hunter2'),
      )
  })

  it('does not quote the password or the signature of a URL that is taken for a snapshot file', async () => {
    const url = 'https://ann:hunter2@backups.example/monday?signature=hunter2'
    const message = /^\w+ must be the path of a file, not the URL "https:\/\/backups.example\/monday"$/
    await using coord = await joinEnsemble()
    await assert.rejects(joinEnsemble({ restoreFrom: url, storage: 'memory' }), { message })
    await assert.rejects(verifySnapshot(url), { message })
    await assert.rejects(coord.exportSnapshot(url), { message })
  })

  it('says where the data may be', async () => {
    const directory = folder.at('coord\r')
    const isPlaced = ({ message }: Error) => message.includes(`data is in ${JSON.stringify(directory)}`)
    await assert.rejects(joinEnsemble({ share: directory }), isPlaced)
    await using db = new ClassicLevel(directory)
    await assert.rejects(joinEnsemble({ storage: db }), isPlaced)
  })

  it('has no default in an example, which would hide a variable that an env file has failed to set', () => {
    const sources = readdirSync('examples', { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.(ts|m?js)$/.test(file) && !file.includes('node_modules'))
      .map((file) => `examples/${file}`)
    const hasDefault =
      /env\W+\w*(DIR|DIRECTORY|PEERS)\W* (\?\?|\|\|)|\b[A-Z_]*(DIR|PEERS)(: \w+)? = .*\} = process\.env/
    assert.deepEqual(
      ['README.md', ...sources].filter((file) => hasDefault.test(readFileSync(file, 'utf8'))),
      [],
    )
  })
})
