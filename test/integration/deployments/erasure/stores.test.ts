/** Erases data by replacing stores, with the manual's procedure and one at a time. test/interop/archive covers the archive. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { blocksOf } from '../../../repo/docs/pages.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { until } from '../../../support/until.ts'
import { addressAt } from '../../sockets/fixture.ts'
import { backups, page, runProgram, Service } from './service.ts'

const canStop = 'npx --no embedded-coord can-stop orders-1 --reserve'
const status = 'npx --no embedded-coord status'
const [save = ''] = blocksOf(page, 'Erasing the stores sooner', 'sh')

async function serviceOf(store: 'file' | 'level', members: number, founders: number): Promise<Service> {
  const ports = await freePorts(members)
  return new Service(ports, { store, peers: ports.slice(0, founders).map(addressAt) })
}

const untilStatus = (service: Service, pattern: RegExp): Promise<boolean> =>
  until(`status shows ${pattern}`, async () => pattern.test((await service.attempt(status)).out), 120_000, 100)

/** Saves the stopped stores, and returns the file with the highest zxid. */
async function saveNewest(service: Service, numbers: readonly number[]): Promise<string> {
  const saved = []
  for (const number of numbers) {
    const text = await service.run(save, number)
    const [, epoch = '', counter = ''] = /zxid (\d+)\.(\d+)/.exec(text) ?? assert.fail(text)
    saved.push({ number, zxid: (BigInt(epoch) << 32n) + BigInt(counter) })
  }
  saved.sort((a, b) => Number(b.zxid - a.zxid))
  return service.folder.at('backup', `orders-${saved[0]?.number}.snapshot`)
}

describe('erasing deleted data', () => {
  for (const [store, members, founders] of [
    ['file', 4, 3],
    ['file', 3, 2],
    ['level', 3, 3],
  ] as const)
    it(`replaces one ${store} store at a time, with ${members} members and ${founders} founders`, async () => {
      await using service = await serviceOf(store, members, founders)
      await service.start()
      await untilStatus(service, /3 voters/)
      await service.storeAndDelete()
      const starts: Promise<void>[] = []
      for (const number of service.numbers) {
        await until(
          'can-stop answers yes',
          async () => (await service.attempt(canStop, number)).code === 0,
          120_000,
          100,
        )
        await service.stop([number])
        service.moveAside(number)
        // An operator does not see when the join resolves, so only these checks delay the next step.
        starts.push(service.start([number]))
        await untilStatus(service, new RegExp(`^\\W*orders-${number}\\b.*\\b(leader|follower|observer)\\b`, 'm'))
      }
      await Promise.all(starts)
      await service.expectErased()
    })

  it('gets a no from can-stop for the only founder, and while another voter is down', async () => {
    await using service = await serviceOf('file', 3, 1)
    await service.start()
    await untilStatus(service, /3 voters/)
    assert.equal((await service.attempt(canStop, 1)).code, 1)
    await service.stop([3])
    assert.equal((await service.attempt(canStop, 2)).code, 1)
  })

  for (const [store, members, founders, signal] of [
    ['file', 3, 1, 'SIGTERM'],
    ['level', 2, 2, 'SIGKILL'],
    ['file', 1, 1, 'SIGTERM'],
  ] as const)
    it(`replaces all ${store} stores after ${signal} (members: ${members}, founders: ${founders})`, async () => {
      await using service = await serviceOf(store, members, founders)
      await service.start()
      await service.storeAndDelete()
      await service.stop(service.numbers, signal)
      const restoreFrom = await saveNewest(service, service.numbers)
      for (const number of service.numbers) service.moveAside(number)
      await Promise.all([service.start([1], { restoreFrom }), service.start(service.numbers.slice(1))])
      rmSync(restoreFrom)
      await service.stop()
      await service.start()
      await service.expectErased()
    })

  it('replaces a share directory', async () => {
    await using service = new Service([0, 0], { store: 'share' })
    await service.start()
    await service.storeAndDelete()
    await service.stop()
    const file = await saveNewest(service, [1])
    service.moveAside(1)
    await runProgram(blocksOf(backups, 'Restoring a shared member', 'js').join(), service.directoryOf(1), file)
    await service.start()
    await service.expectErased()
  })
})
