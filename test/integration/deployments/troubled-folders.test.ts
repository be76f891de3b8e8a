/** One of three member processes (moved-app.ts) has its directory moved away or its disk filled while it runs. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { closeSync, existsSync, mkdirSync, openSync, renameSync, rmSync, writeSync } from 'node:fs'
import { kill } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { requireNamespaces } from '../../support/requirements.ts'
import { Orders } from './orders.ts'

const program = ['--import', 'tsx', 'test/integration/deployments/moved-app.ts']
const durable = { isDurable: true }
const large = 'x'.repeat(200_000)

/** A command prefix that mounts a small private tmpfs on the process's directory. */
const ownDisk = ['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs -o size=24m tmpfs "$DIRECTORY" && exec "$@"', 'sh']

/**
 * Bootstraps the ensemble and returns a growing list of the warnings of orders-2. `before` is a command prefix that
 * wraps orders-2.
 */
async function found(orders: Orders, before: readonly string[] = []): Promise<string[]> {
  const starts = [orders.start(1, durable), orders.start(2, { ...durable, before }), orders.start(3, durable)]
  const warnings: string[] = []
  orders.process(2).on('message', ({ warning }: { warning?: string }) => {
    if (warning !== undefined) warnings.push(warning)
  })
  await Promise.all(starts)
  return warnings
}

/** Writes `value`. If `value` is empty, performs a read that reflects all earlier writes instead. */
async function ask(orders: Orders, number: number, value: string): Promise<string> {
  orders.process(number).send(value)
  for (;;) {
    const [{ read }] = await once(orders.process(number), 'message')
    if (read !== undefined) return read
  }
}

/** Appends to `file` until the disk is full. */
function fill(file: string): void {
  const descriptor = openSync(file, 'a')
  for (const size of [1 << 20, 1 << 12]) {
    try {
      for (;;) writeSync(descriptor, new Uint8Array(size))
    } catch (error) {
      assert.equal((error as NodeJS.ErrnoException).code, 'ENOSPC')
    }
  }
  closeSync(descriptor)
}

describe('a running member whose directory is moved away', () => {
  it('keeps running in a new directory, and can later restart from the original directory', async () => {
    await using orders = new Orders(program, await freePorts(3))
    const warnings = await found(orders)
    await ask(orders, 1, 'before')
    const [own, away] = [orders.folder.at('orders-2'), orders.folder.at('away')]
    renameSync(own, away)
    // The member notices once a log segment is full and the next segment cannot be created.
    for (let count = 0; !warnings.some((text) => text.includes('will restore its data from')); count += 1) {
      assert.ok(count < 200, warnings.join('\n'))
      await ask(orders, 1, `${large}${count}`)
    }
    await ask(orders, 1, 'meanwhile')
    assert.equal(await ask(orders, 2, ''), 'meanwhile')
    assert.ok(existsSync(own))
    await kill(orders.process(2))
    rmSync(own, { recursive: true })
    renameSync(away, own)
    await orders.start(2, durable)
    assert.equal(await ask(orders, 2, ''), 'meanwhile')
  })
})

describe('a member whose disk is full', () => {
  it('warns, does not block the ensemble, and rejoins automatically once space is available', async function () {
    // Mounting a private file system requires privileges, which CI has.
    requireNamespaces(this)
    await using orders = new Orders(program, await freePorts(3))
    const own = orders.folder.at('orders-2')
    mkdirSync(own)
    const warnings = await found(orders, ownDisk)
    const ballast = `/proc/${orders.process(2).pid}/root${own}/.ballast`
    for (let count = 0; !warnings.some((text) => text.includes('the disk is full: free some space')); count += 1) {
      assert.ok(count < 200, warnings.join('\n'))
      // The member deletes old log segments, so the disk has to be filled again.
      fill(ballast)
      await ask(orders, 1, `${large}${count}`)
    }
    for (let count = 0; count < 10; count += 1) await ask(orders, 1, `${large}${count}`)
    await ask(orders, 1, 'meanwhile')
    rmSync(ballast)
    assert.equal(await ask(orders, 2, ''), 'meanwhile')
    assert.ok(warnings.every((text) => !text.includes('gets a new id')))
  })
})
