/** The disk of one of three members is full while the others write, and then has room again. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs'
import { Children } from '../children.ts'
import { freePorts } from '../free-ports.ts'
import { TempFolder } from '../temp-folder.ts'
import { Founder } from './founder.ts'

/** Writes to the file until there is no room for another byte. */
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

describe('an ensemble in which one disk is full', () => {
  it('goes on without that member, which says so, and is back by itself when there is room', async function () {
    // A disk of its own needs a privileged user, as in CI.
    if (spawnSync('unshare', ['--mount', 'true']).status !== 0) this.skip()
    using folder = new TempFolder()
    const own = folder.at('orders-1')
    mkdirSync(own)
    const ports = await freePorts(3)
    await using children = new Children()
    const founders = ports.map((_, index) => new Founder(folder.path, ports, index, index === 1 ? '24m' : undefined))
    const [first, full] = founders as [Founder, Founder]
    for (const { child } of founders) children.add(child)
    const ballast = `/proc/${full.child.pid}/root${own}/.ballast`
    await Promise.all(founders.map((founder) => founder.told('joined')))
    const large = 'x'.repeat(200_000)
    for (let count = 0; !full.warnings.some((text) => text.includes('the disk is full: make room')); count += 1) {
      assert.ok(count < 200, full.warnings.join('\n'))
      // It frees old files of its journal.
      fill(ballast)
      await first.ask(`${large}${count}`)
    }
    for (let count = 0; count < 10; count += 1) await first.ask(`${large}${count}`)
    await first.ask('meanwhile')
    rmSync(ballast)
    assert.equal(await full.ask(''), 'meanwhile')
    assert.ok(full.warnings.every((text) => !text.includes('gets a new id')))
  }).timeout(300_000)
})
