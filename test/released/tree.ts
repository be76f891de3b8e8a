/** Writes a tree with every kind of node, and reads it back for comparison. Both use only the API of release 0.1.0. */
import type { Coord } from '../../lib/index.ts'

const text = (value: string): Uint8Array => new TextEncoder().encode(value)

/** A store writes a checkpoint after 20,000 entries, so more than that are written before the last nodes. */
const entriesBeforeCheckpoint = 21_000

export async function fillTree(coord: Coord): Promise<void> {
  await coord.create('/owners/one', undefined, { mode: 'ephemeral', parents: true })
  await coord.create('/values', undefined)
  await coord.create('/values/empty', new Uint8Array())
  await coord.create(
    '/values/bytes',
    Uint8Array.from({ length: 256 }, (_, index) => index),
  )
  await coord.create('/values/long', text('embedded-coord '.repeat(20_000)))
  await coord.create('/values/Grüße', text('Grüße 🌍'))
  await coord.create('/a/b/c/d/e/f/g/h', text('deep'), { parents: true })
  for (let index = 0; index < 12; index += 1)
    await coord.create('/sequence/n-', text(`${index}`), { mode: 'persistent-sequential', parents: true })
  for (let index = 0; index < 5; index += 1) await coord.delete(`/sequence/n-000000000${index}`)
  await coord.create('/container', undefined, { mode: 'container' })
  await coord.create('/container/child', text('keeps its parent'))
  await coord.create('/lasting', text('ten years'), { mode: 'persistent-ttl', ttlMs: 10 * 365 * 86_400_000 })

  await coord.create('/closed', text('ACL'), {
    acl: [
      { scheme: 'world', id: 'anyone', permissions: 'r' },
      { scheme: 'digest', id: 'orders:Y9aQaDWBpYeqOdqZ3dHoUj8s0Wk=', permissions: 'cdrwa' },
    ],
  })
  await coord.create('/limited', undefined)
  await coord.setQuota('/limited', { count: 10, bytes: 1000 })
  await coord.create('/limited/one', text('counted'))

  await coord.queue('/mails').put(text('first'))
  await coord.queue('/mails').put(text('second'))
  await coord.priorityQueue('/urgent').put(text('low'), { priority: 9 })
  await coord.priorityQueue('/urgent').put(text('high'), { priority: 1 })
  await coord.counter('/visits').add(41)
  await coord.names('/names').bind('orders', 'ws://10.0.0.5:7400')
  await coord.claim('nightly 2026-12-20')
  await coord.workers('/tasks').submit(text('resize'), { id: 'picture-1' })

  const rewritten = Array.from({ length: entriesBeforeCheckpoint }, (_, index) => text(`${index}`))
  await coord.create('/rewritten', undefined)
  for (let from = 0; from < rewritten.length; from += 500)
    await Promise.all(rewritten.slice(from, from + 500).map((data) => coord.setData('/rewritten', data)))

  await coord.create('/last', text('behind the checkpoint'))
  await coord.setData('/values/empty', text('not any more'), { version: 0 })
  await coord.multi([
    { type: 'create', path: '/multi', data: text('both') },
    { type: 'create', path: '/multi/child', data: text('or none') },
  ])
}

/**
 * Paths that change by themselves. The configuration changes on every start, and the ephemeral nodes of a killed
 * process, including those of its workers, disappear when its sessions expire. So do empty containers.
 */
const changing = new Set(['/zookeeper/config', '/owners', '/jobs', '/tenants'])

/** Returns the base64 data, stat, ACL and mode of every node outside `changing`, as JSON values. */
export async function readTree(coord: Coord, path = '/'): Promise<Record<string, unknown>> {
  const nodes: Record<string, unknown> = {}
  const { data, stat } = await coord.getData(path)
  const { mode, ttlMs } = await coord.getMode(path)
  const { acl } = await coord.getAcl(path)
  const node = { data: data && Buffer.from(data).toString('base64'), mode, ttlMs, acl, stat }
  nodes[path] = JSON.parse(JSON.stringify(node))
  for (const name of (await coord.getChildren(path)).children) {
    const child = path === '/' ? `/${name}` : `${path}/${name}`
    if (!changing.has(child)) Object.assign(nodes, await readTree(coord, child))
  }
  return nodes
}
