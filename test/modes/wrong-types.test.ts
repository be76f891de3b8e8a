/**
 * Passes values of the wrong type as every argument and option of the public calls, through a remote client. The call
 * must end as it does with a local member, or reject. Either way, the client stays connected and its next call succeeds.
 */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { isObject, isPlain } from '../../lib/api/options/checks.ts'
import { type Coord, setWarningHandler } from '../../lib/index.ts'
import { TestEnsemble } from '../../lib/testing/test-ensemble.ts'
import { overFrames } from '../behaviour/modes/over-frames.ts'
import { rows } from '../support/public-calls.ts'

const wrongValues = [
  null,
  true,
  'true',
  '5000',
  '',
  0,
  -1,
  5000.5,
  Number.NaN,
  2 ** 60,
  -1n,
  Symbol('wrong'),
  {},
  [null],
  Array(1),
  new Date(5),
  () => {},
]

/** Receives each call that a row makes, as `Class.method`, and may change its arguments. */
type Intercept = (method: string, args: unknown[]) => void

/** Intercepts the methods of a library object, and of the objects that they return synchronously. */
function intercepting<T>(target: T, intercept: Intercept): T {
  if (!isObject(target) || target instanceof Promise) return target
  return new Proxy(target, {
    get: (_, name) => {
      if (name === 'unwrapped') return target
      const member: unknown = Reflect.get(target, name)
      if (typeof member !== 'function') return intercepting(member, intercept)
      return (...given: unknown[]) => {
        const args = given.map(unwrap)
        intercept(`${target.constructor.name}.${String(name)}`, args)
        return intercepting(Reflect.apply(member, target, args), intercept)
      }
    },
  })
}

const unwrap = (value: unknown): unknown => Object(value).unwrapped ?? value

/** Runs a row once per interceptor, each in its own namespace, and returns how each run has ended. */
async function outcomesOf(row: string, intercepts: readonly Intercept[], isRemote = false): Promise<string[]> {
  const { open, call } = rows.get(row) ?? assert.fail(row)
  const inner = { sessionFactoryFor: isRemote ? overFrames : undefined }
  await using ensemble = await TestEnsemble.create({ size: 1, seed: 1, valueEncoding: 'json' }, inner)
  const coord = ensemble.coords[0] as Coord<unknown>
  const interruptions: string[] = []
  coord.on('state', (_next, _previous, reason) => interruptions.push(reason))
  const outcomes = intercepts.map(() => 'pending')
  for (const [index, intercept] of intercepts.entries()) {
    const run = async () => {
      const client = coord.namespace(await coord.create(`/${index}`))
      const handle = await open(intercepting(client, intercept), intercepting(coord, intercept))
      await call(intercepting(unwrap(handle), intercept))
      return 'resolved'
    }
    void run()
      .catch((error) => `rejected: ${error}`)
      .then((outcome) => outcomes.splice(index, 1, outcome))
  }
  await ensemble.advance(2000)
  assert.deepEqual(interruptions, [])
  await ensemble.until(coord.create('/next'))
  return [...outcomes]
}

interface Place {
  readonly method: string
  readonly position: number
  readonly option?: string
}

const replacing =
  ({ method, position, option }: Place, value: unknown): Intercept =>
  (called, args) => {
    if (called !== method) return
    const given = args[position]
    args[position] =
      option === undefined ? value : { ...(isObject(given) && isPlain(given) ? given : {}), [option]: value }
  }

/** Finds a method's arguments and options. The error for an unknown option lists the valid ones. */
async function placesOf(row: string, method: string, argumentCount: number): Promise<Place[]> {
  // A row may omit an optional value as well as the options.
  const positions = Array.from({ length: argumentCount + 2 }, (_, position) => ({ method, position }))
  const errors = await outcomesOf(
    row,
    positions.map((place) => replacing({ ...place, option: 'zzz' }, 1)),
  )
  return positions.flatMap((place) => {
    const options = /valid options are (.*)/.exec(errors[place.position] ?? '')?.[1]?.split(', ') ?? []
    return [place, ...options.map((option) => ({ ...place, option }))]
  })
}

describe('a value of the wrong type, through a remote client', () => {
  const tested = new Map<string, readonly Place[]>()
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  // Rows that start callbacks drop the promises of their preparation. Other rows cover those methods.
  const isPreparation = (row: string, method: string) =>
    /Run\.|running|Client\.close/.test(row) && !/Run\.|singleton/.test(method)

  for (const row of rows.keys())
    it(`fails alone in ${row}`, async () => {
      const methods = new Map<string, number>()
      await outcomesOf(row, [(method, { length }) => methods.set(method, length)])
      for (const [method, argumentCount] of methods) {
        // The options of a handle matter to each of its methods.
        const key = method.startsWith('Client.') ? `${row} ${method}` : method
        if (tested.has(key) || isPreparation(row, method)) continue
        const places = await placesOf(row, method, argumentCount)
        tested.set(key, places)
        const cases = places.flatMap((place) => wrongValues.map((value) => ({ place, value })))
        const intercepts = cases.map(({ place, value }) => replacing(place, value))
        const local = await outcomesOf(row, intercepts)
        const remote = await outcomesOf(row, intercepts, true)
        const differences = remote.flatMap((outcome, index) =>
          outcome === local[index] || (outcome.startsWith('rejected') && local[index]?.startsWith('rejected'))
            ? []
            : `${inspect(cases[index], { breakLength: Infinity })}: ${outcome}, but locally ${local[index]}`,
        )
        assert.deepEqual(differences, [])
      }
    })

  it('is tried in the options that a method accepts', async () => {
    const places = await placesOf('Watch.next', 'Client.watch', 1)
    assert.deepEqual(places.flatMap(({ option }) => option ?? []).sort(), [
      'from',
      'includeData',
      'recursive',
      'signal',
    ])
  })
})
