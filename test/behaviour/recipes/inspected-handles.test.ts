/** Logging a handle must not print the values of its client's other handles, which may be secrets. */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { rows } from '../../support/public-calls.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const password = 'Tr0ub4dor'
const depth = Number.POSITIVE_INFINITY

describe('a logged handle', () => {
  it("shows no value of the client's other caches @slow", async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const leaking: string[] = []
    for (const [open, name] of new Map([...rows].map(([name, { open }]) => [open, name]))) {
      const client = coord.namespace(`/${name}`)
      const db = await ensemble.until(client.treeCache('/db'))
      await ensemble.until(db.publish({ password }))
      const handle = await ensemble.until(Promise.resolve(open(client, coord)))
      // `console.dir` ignores custom inspection, and `%o` shows hidden properties.
      for (const options of [{}, { customInspect: false, showHidden: true }, { showHidden: true, getters: true }])
        if (inspect(handle, { depth, ...options }).includes(password)) leaking.push(`${name} ${inspect(options)}`)
    }
    assert.deepEqual(leaking, [])
  })

  it("shows a cache's own values to util.inspect, but not to a JSON logger", async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const [db, key] = await ensemble.until(Promise.all([coord.treeCache('/db'), coord.cache('/key')]))
    await ensemble.until(Promise.all([db.publish({ password }), key.set(password)]))
    assert.ok(inspect(db, { depth }).includes(password))
    assert.ok(!JSON.stringify({ db, key }).includes(password))
  })

  it("omits its client's internals", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const flag = await ensemble.until(ensemble.coords[0].cache('/flag'))
    assert.doesNotMatch(`${inspect(flag)} ${JSON.stringify(flag)}`, /requestTimeoutMs/)
    // A private field would hide them too, but cannot be read through a proxy.
    assert.equal(new Proxy(flag, {}).stale, false)
  })
})
