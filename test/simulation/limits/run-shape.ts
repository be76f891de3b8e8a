/**
 * Takes one shape through its life: `run-shape.ts NAME SCALE FOLDER`. The data is written, listed, backed up, copied to
 * a new member, loaded from that member's checkpoint and deleted, and the deletion is replayed.
 */
import assert from 'node:assert/strict'
import { setWarningHandler, verifySnapshot } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { shapes } from './shapes.ts'

const [name = '', scale, folder] = process.argv.slice(2)
const { fill, root = '/t' } = shapes[name] ?? assert.fail(`there is no shape ${name}`)

setWarningHandler(({ code, message }) => code === 'COORD_WARN_MEMBER_STOPPED' && console.error(message))
await using ensemble = await createTestEnsemble({
  ...{ size: 1, voters: 1, durable: true, valueEncoding: 'utf8', networkDelayMs: 100 },
  ...{ sessionTimeoutMs: 60_000, joinTimeoutMs: 20_000, crashDelayMs: 0, memoryBudget: 2 ** 32 },
} as const)
const [founder] = ensemble.coords
await ensemble.until(founder.create('/t'))
await ensemble.until(
  fill(founder, (count) => Math.round(count * Number(scale))),
  600_000,
)
const { children, stat } = await ensemble.until(founder.getChildren(root))
assert.equal(children.length, stat.numChildren)

const exported = await founder.exportSnapshot(`${folder}/backup`)
assert.equal((await verifySnapshot(`${folder}/backup`)).nodes, exported.nodes)

const second = await ensemble.join()
await ensemble.advance(2000)
const restarted = await ensemble.restart(second)
const counts = [founder, restarted].map((coord) => coord.sync().then(() => coord.getAllChildrenNumber(root)))
const [original, copied] = await ensemble.until(Promise.all(counts))
assert.equal(copied, original)

await ensemble.until(founder.delete(root, { recursive: true }))
assert.equal(await ensemble.until((await ensemble.restart(founder)).exists(root)), undefined)
