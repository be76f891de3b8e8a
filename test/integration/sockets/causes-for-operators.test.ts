/** An error or the status names the cause that an operator must remove. */
import assert from 'node:assert/strict'
import { readdirSync, rmSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { mock } from 'node:test'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { connectZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { runCli } from '../adapters/run-cli.ts'
import { addressAt, until } from './fixture.ts'

/** Returns the first message that matches `isLate`. The timeout grows until the call has had time to get that far. */
async function messageOf(call: (timeoutMs: number) => Promise<unknown>, isLate: RegExp): Promise<string> {
  for (let timeoutMs = 250; ; timeoutMs *= 2) {
    const { message } = await call(timeoutMs).then(
      () => assert.fail('the call has succeeded'),
      (error: Error) => error,
    )
    if (isLate.test(message) || timeoutMs > 20_000) return message
  }
}

describe('an operator sees', () => {
  afterEach(() => {
    mock.restoreAll()
    syncBuiltinESMExports()
  })

  it('that the store of a member which cannot join is damaged', async () => {
    using folder = new TempFolder()
    const [port, other] = (await freePorts(2)) as [number, number]
    const start = (options: object) =>
      joinEnsemble({ listen: { port }, storage: new FileStorage(folder.path), ...options })
    const coord = await start({})
    for (let index = 0; index < 6; index += 1) await coord.create(`/n${index}`, new Uint8Array(400_000))
    await coord.close()
    const [oldest = ''] = readdirSync(folder.path).filter((name) => name.startsWith('journal-'))
    rmSync(folder.at(oldest))
    const peers = [port, other].map(addressAt)
    assert.match(await messageOf((joinTimeoutMs) => start({ peers, joinTimeoutMs }), /nothing listens/), /is damaged/)
  })

  it('a full disk budget in status and why', async () => {
    using folder = new TempFolder()
    const storage = new FileStorage(folder.path)
    Object.assign(storage, { measureSpace: async () => ({ freeBytes: 2 ** 20, usedBytes: 0, logReserveBytes: 1000 }) })
    await using coord = await joinEnsemble({ listen: { port: 0 }, storage })
    const cli = async (...words: string[]) => (await runCli([...words, '--peers', coord.member.address], {}, false)).out
    assert.doesNotMatch(await cli('status'), /disk budget/)
    await coord.create('/large', new Uint8Array(600_000))
    await until('the budget is used up', () => coord.measurements.read().disk?.rejects === 'growth')
    for (const command of ['status', 'why'])
      assert.match(await cli(command), /the disk budget is used up \(5\d\d KiB of 51\d KiB\)/)
    const [{ disk, memory }] = JSON.parse(await cli('status', '--json')).members
    assert.deepEqual([disk.rejects, memory.rejects], ['growth', undefined])
  })

  it('why connectZooKeeper cannot connect', async () => {
    const [port] = await freePorts(1)
    const connect = (connectTimeoutMs: number) => connectZooKeeper(`127.0.0.1:${port}`, { connectTimeoutMs })
    assert.match(await messageOf(connect, /ms: (?!no answer)/), /no server opened a session.*ECONNREFUSED/)
  })

  it('what to set if the network interfaces cannot be listed', async () => {
    mock.method(os, 'networkInterfaces', () => {
      throw Object.assign(new Error('Unknown system error 97'), { code: 'ERR_SYSTEM_ERROR' })
    })
    syncBuiltinESMExports()
    await assert.rejects(
      joinEnsemble({ listen: { host: '0.0.0.0', port: 0 }, storage: 'memory', secret: 'x'.repeat(32) }),
      {
        code: 'ERR_SYSTEM_ERROR',
        message: /set advertise, or allow AF_NETLINK/,
      },
    )
  })
})
