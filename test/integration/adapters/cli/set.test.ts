/** Which values `set` writes, and how much of its standard input it reads. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text as textOf } from 'node:stream/consumers'
import { serveClients } from '../../../../adapters/clients/index.ts'
import { joinEnsemble } from '../../../../lib/index.ts'
import { built } from '../../../support/bundle.ts'
import { runCli } from '../run-cli.ts'

const start = () => joinEnsemble({ listen: { port: 0 }, storage: 'memory', valueEncoding: 'utf8' })

describe('set', () => {
  for (const valueEncoding of ['json', 'cbor'] as const)
    it(`replaces a ${valueEncoding} object, array or string with other data only with --raw`, async () => {
      await using coord = await start()
      await using server = await serveClients(coord, { port: 0 })
      const app = coord.namespace('/', { valueEncoding })
      await app.create('/db')
      for (const route of [`--peers=${coord.member.address}`, `--url=${server.address}`])
        for (const value of [{ host: 'db-1' }, ['db-1'], 'db-1']) {
          await app.setData('/db', value)
          const { code, error } = await runCli(['set', '/db', '{host:db-2}', route], {})
          assert.deepEqual([code, (await app.getData('/db')).data], [64, value])
          assert.match(error, /not valid JSON.*--raw/)
          assert.equal((await runCli(['set', '/db', '{host:db-2}', '--raw', route], {})).code, 0)
          assert.equal((await coord.getData('/db')).data, '{host:db-2}')
        }
    })

  it('writes text, long integers and empty values exactly, and reports a missing node', async () => {
    await using coord = await start()
    const set = (path: string, value: string) => runCli(['set', path, value], { COORD_PEERS: coord.member.address })
    await coord.create('/value')
    for (const [before, after] of [
      ['1.2', '1.2.1'],
      ['true', 'only for staff'],
      ['[main]\nport=1', '[main]\nport=2'],
      ['{"id":1}', '{"id":1234567890123456789}'],
      ['{"id":1}', '\uFEFF{"id":2}\r\n'],
      ['{"id":1}', ''],
    ] as const) {
      await coord.setData('/value', before)
      assert.deepEqual([(await set('/value', after)).code, (await coord.getData('/value')).data], [0, after])
    }
    assert.equal((await set('/missing', 'text')).code, 3)
  })

  it('reads as much standard input as a node holds, and does not wait for the end of more', async () => {
    await using coord = await start()
    await coord.create('/value')
    const program = await built('adapters/cli/main.ts')
    const set = () => spawn(process.execPath, [program, 'set', '/value', '-', '--peers', coord.member.address])
    const fitting = set()
    fitting.stdin.end('x'.repeat(0xf_ffff))
    assert.deepEqual(await once(fitting, 'close'), [0, null])
    const endless = set()
    endless.stdin.on('error', () => {}).write('y'.repeat(0x10_0000))
    const [error, [code]] = await Promise.all([textOf(endless.stderr), once(endless, 'exit')])
    endless.stdin.destroy()
    assert.deepEqual([code, (await coord.getData('/value')).data?.at(-1)], [1, 'x'])
    assert.match(error, /more than the 1048575 bytes/)
  })
})
