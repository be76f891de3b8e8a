/** The folder of a running member is moved away, and put back: by an operator, with real processes. */
import assert from 'node:assert/strict'
import { existsSync, renameSync, rmSync } from 'node:fs'
import { Children, kill } from '../children.ts'
import { freePorts } from '../free-ports.ts'
import { TempFolder } from '../temp-folder.ts'
import { Founder } from './founder.ts'

describe('a member whose folder is moved away while it runs', () => {
  it('says so, goes on in a new one, and starts from the old one when that is put back', async () => {
    using folder = new TempFolder()
    const ports = await freePorts(3)
    await using children = new Children()
    const founders = ports.map((_, index) => new Founder(folder.path, ports, index))
    const [first, moved] = founders as [Founder, Founder]
    for (const { child } of founders) children.add(child)
    await Promise.all(founders.map((founder) => founder.told('joined')))
    await first.ask('before')
    const [own, away] = [folder.at('orders-1'), folder.at('away')]
    renameSync(own, away)
    // A journal file is full after a while, and the next one cannot be made.
    const large = 'x'.repeat(200_000)
    for (let count = 0; !moved.warnings.some((text) => text.includes('restores it from the others')); count += 1) {
      assert.ok(count < 200, moved.warnings.join('\n'))
      await first.ask(`${large}${count}`)
    }
    await first.ask('meanwhile')
    assert.equal(await moved.ask(''), 'meanwhile')
    assert.ok(existsSync(own))
    await kill(moved.child)
    rmSync(own, { recursive: true })
    renameSync(away, own)
    const back = new Founder(folder.path, ports, 1)
    children.add(back.child)
    await back.told('joined')
    assert.equal(await back.ask(''), 'meanwhile')
  }).timeout(120_000)
})
