/** The worst cases within the documented limits (docs/reference/limits.md). */
import assert from 'node:assert/strict'
import type { AclEntry, Coord, MultiOperation } from '../../../lib/index.ts'

type Member = Coord<string>
type Creation = Omit<Extract<MultiOperation<string>, { type: 'create' }>, 'type'>

export interface Shape {
  /** The subtree that `fill` writes to. Defaults to `/t`, which exists. */
  readonly root?: string
  /** `scaled` reduces a count that matters only together with the size of the stack. */
  readonly fill: (coord: Member, scaled: (count: number) => number) => Promise<unknown>
}

const range = <T>(length: number, make: (index: number) => T): T[] => Array.from({ length }, (_, index) => make(index))

async function inGroups(count: number, size: number, act: (numbers: number[]) => Promise<unknown>): Promise<void> {
  for (let start = 0; start < count; start += size) await act(range(Math.min(size, count - start), (n) => start + n))
}

const multi = (coord: Member, creations: Creation[]) =>
  coord.multi(creations.map((creation) => ({ type: 'create', ...creation })))

const create = (coord: Member, count: number, size: number, make: (n: number) => Creation) =>
  inGroups(count, size, (numbers) => multi(coord, numbers.map(make)))

const each = (count: number, act: (n: number) => Promise<unknown>) =>
  inGroups(count, 5000, (numbers) => Promise.all(numbers.map(act)))

const aclOf = (entries: number, length: number, filler = 'x'): AclEntry[] => [
  { scheme: 'world', id: 'anyone', permissions: 'cdrwa' },
  ...range(entries - 1, (n) => ({ scheme: 'x509', id: `CN=${n}`.padEnd(length, filler), permissions: 'r' })),
]

const largestValue = 'x'.repeat(1_048_575)

export const shapes: Readonly<Record<string, Shape>> = {
  'long names': {
    fill: (coord, scaled) => create(coord, scaled(140_000), 2000, (n) => ({ path: `/t/${n}`.padEnd(263, 'x') })),
  },
  'Cyrillic names': { fill: (coord, scaled) => create(coord, scaled(140_000), 5000, (n) => ({ path: `/t/имя${n}` })) },
  'many parents': {
    fill: (coord, scaled) =>
      create(coord, 2 * scaled(100_000), 5000, (n) => ({ path: `/t/${n >> 1}${n % 2 === 1 ? '/c' : ''}` })),
  },
  'the longest paths': { fill: (coord) => create(coord, 120, 60, (n) => ({ path: `/t/${n}`.padEnd(16_384, '字') })) },
  'the deepest path': {
    fill: (coord, scaled) => coord.create(`/t${'/d'.repeat(scaled(8191))}`, undefined, { parents: true }),
  },
  'the largest values': { fill: (coord) => each(12, (n) => coord.create(`/t/${n}`, largestValue)) },
  'the largest failed transaction': {
    fill: (coord) =>
      assert.rejects(coord.multi(range(29_000, () => ({ type: 'delete', path: '/t/x' }))), { code: 'COORD_NO_NODE' }),
  },
  'pipelined transactions': {
    fill: (coord) =>
      each(10, (batch) =>
        multi(
          coord,
          range(900, (n) => ({ path: `/t/${batch}-${n}`.padEnd(1000, 'x') })),
        ),
      ),
  },
  'the largest ACLs': {
    fill: (coord) => each(3, (n) => coord.create(`/t/${n}`, largestValue, { acl: aclOf(1024, 1024, '字') })),
  },
  'many long ACLs': { fill: (coord) => each(800, (n) => coord.create(`/t/${n}`, 'v', { acl: aclOf(200, 90) })) },
  'ephemeral nodes': {
    fill: (coord, scaled) => create(coord, scaled(100_000), 5000, (n) => ({ path: `/t/ф${n}`, mode: 'ephemeral' })),
  },
  'expiring nodes': {
    fill: (coord, scaled) =>
      create(coord, scaled(140_000), 5000, (n) => ({ path: `/t/${n}`, mode: 'persistent-ttl', ttlMs: 9000 })),
  },
  watches: {
    async fill(coord, scaled) {
      await create(coord, scaled(99_000), 5000, (n) => ({ path: `/t/${n}` }))
      await each(scaled(99_000), (n) => coord.exists(`/t/${n}`, { watch: () => {} }))
    },
  },
  keys: {
    root: '/key-value/t',
    fill: (coord, scaled) => each(scaled(250_000), (n) => coord.keyValue('t').set(`${n}`, '1')),
  },
  jobs: {
    root: '/jobs/t',
    fill: (coord, scaled) =>
      each(scaled(100_000), (n) => coord.jobs('t').submit('v', { group: `g${n}`, delayMs: n % 2 })),
  },
  'a child job after other writes': {
    async fill(coord) {
      const queue = coord.jobs<string, string>('t')
      await queue.work((value, run) => (value === 'parent' ? run.child('child', queue, 'child') : 'done'))
      await (await queue.submit('parent')).result()
      await create(coord, 5000, 250, (n) => ({ path: `/t/${n}` }))
      assert.equal(await (await queue.submit('parent')).result(), 'done')
    },
  },
}
