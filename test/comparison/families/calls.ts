/** Every public call before, during and after a disruption, and the recipe functions on a coord of an earlier release. */
import { EventEmitter } from 'node:events'
import type { Client } from '../../../lib/index.ts'
import { lastRelease } from '../../released/build.ts'
import { rows } from '../../support/public-calls.ts'
import { type Deployment, type Disruption, deploy, disrupt, disruptedModes, disruptions } from '../disruptions.ts'
import { type Api, CallOutcomes, type Outcome, resultOf, type Scenario } from '../scenario.ts'

/** When the calls are made, in milliseconds since the disruption began. */
const moments: Record<string, (disruption: Disruption) => number> = {
  before: () => 0,
  early: ({ ms }) => ms / 8,
  late: ({ ms }) => (ms * 3) / 4,
  after: ({ ms }) => ms + 3000,
}

/** The methods that the last release lacks. */
const newCalls = /^Client\.entities$|^Entities\./

function recordEvents(handle: unknown): Set<string> | undefined {
  if (!(handle instanceof EventEmitter)) return undefined
  const events = new Set<string>()
  const names = 'added change elected ended failed invalid joined left missed removed update updated'
  // The handle's own `on` would warn of the events that belong to other handles.
  for (const name of names.split(' ')) EventEmitter.prototype.on.call(handle, name, () => events.add(name))
  return events
}

async function callAll(
  deployment: Deployment,
  disruption: Disruption,
  atMs: number,
  { adapt = (client: Client) => client, skipped = /^$/ } = {},
): Promise<Outcome> {
  const { ensemble, client, coord, remote } = deployment
  const opening = [...rows]
    // That zxid never arrives, so the call would delay all later calls of the session.
    .filter(([name]) => name !== 'Client.awaitZxid' && !skipped.test(name) && !newCalls.test(name))
    .filter(([name]) => remote === undefined || !name.startsWith('Coord.'))
    .map(async ([name, { open, call }]) => {
      const handle = await open(adapt(client.namespace(`/${name}`)), coord)
      return { name, events: recordEvents(Object(handle).handle ?? handle), start: () => call(handle) }
    })
  const calls = await ensemble.until(Promise.all(opening))
  await ensemble.advance(500)

  const outcomes = new CallOutcomes(ensemble)
  const startAll = (): void => {
    for (const { name, start } of calls) outcomes.observe(name, start)
  }
  if (atMs === 0) startAll()
  else void ensemble.sleep(atMs).then(startAll)
  disrupt(deployment, disruption)
  await ensemble.advance(disruption.ms + 16_000)
  const observed = outcomes.soFar()
  for (const { name, events } of calls)
    if (events) observed.results[`${name}, events`] = `[${[...events].sort().join(' ')}]`
  observed.results['final close'] = await ensemble.until(resultOf(() => client.close()))
  return observed
}

/** Makes a client's recipe methods call the recipe functions of another copy of the package. */
function withRecipes(client: Client, recipes: Api['recipes']): Client {
  for (const [name, recipe] of Object.entries(recipes)) {
    if (!(name in client)) continue
    const bound = (...args: unknown[]) => Reflect.apply(recipe as () => unknown, undefined, [client, ...args])
    Object.defineProperty(client, name, { value: name === 'services' ? bound() : bound })
  }
  return client
}

export function* scenarios(): Iterable<Scenario> {
  for (const { name, mode, disruption } of disruptedModes)
    for (const [moment, msOf] of Object.entries(moments))
      yield {
        name: `${name} | ${moment}`,
        isSample: /embedded . long outage (early|late)|after a crash before/.test(`${name} ${moment}`),
        async run(api, { seed }) {
          await using deployment = await deploy(api, seed, mode)
          return await callAll(deployment, disruption, msOf(disruption))
        },
      }

  // Without a lock or a running callback, only the registrations delay the end of a lost session.
  const skipped = /^(?:Lock|MultiLock|Election|Schedule|QueueItem|TaskRun|JobRun|Worker)\.|^Client\.close/
  for (const { name, mode, disruption } of disruptedModes.filter(({ name }) => /long outage|lost/.test(name)))
    for (const share of [0.5, 0.9])
      yield {
        name: `${name} | ${share * 100} % in, holding nothing`,
        async run(api, { seed }) {
          await using deployment = await deploy(api, seed, mode)
          return await callAll(deployment, disruption, disruption.ms * share, { skipped })
        },
      }

  for (const name of ['leader crash', 'long outage'] as const)
    yield {
      name: `coord of ${lastRelease} | ${name} | after`,
      isSample: name === 'long outage',
      async run({ recipes }, { seed, load }) {
        await using deployment = await deploy(await load(lastRelease), seed, 'embedded')
        const disruption = disruptions[name]
        return await callAll(deployment, disruption, disruption.ms + 3000, {
          adapt: (client) => withRecipes(client, recipes),
        })
      },
    }
}
