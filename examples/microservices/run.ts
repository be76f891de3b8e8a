/**
 * `npm start` starts the three services, kills the leader while customers order, and checks that every order was
 * billed. Each step is verified over HTTP before it is printed.
 */
import assert from 'node:assert/strict'
import { Customers } from '../fleet/runner/customers.ts'
import { Fleet, type FleetProcess } from '../fleet/runner/fleet.ts'
import { Observer } from '../fleet/runner/observer.ts'
import { Timeline } from '../fleet/runner/timeline.ts'

interface Member {
  readonly role: string
  readonly address: string
}

const timeline = new Timeline()
const ending = new AbortController()
const fleet = await Fleet.create(['gateway', 'orders', 'billing'], new URL('main.ts', import.meta.url))
fleet.onUnexpectedEnd = ({ name }, how) => ending.abort(new Error(`${name} exited unexpectedly: ${how}`))
const [gateway, orders, billing] = fleet.processes as [FleetProcess, FleetProcess, FleetProcess]
const observer = new Observer(ending.signal)
const customers = new Customers([gateway.url], ending.signal)
const { acknowledged } = customers

try {
  await start()
  await configure()
  const stopOrdering = customers.keepOrdering()
  await untilOrdered(20)
  timeline.add('order', `the gateway discovered orders, which passed ${acknowledged.size} jobs to billing`)
  await failOver()
  await untilOrdered(acknowledged.size + 20)
  await stopOrdering()
  await verify()
  console.log('\nThe code is in examples/microservices, and the guide is docs/guides/service-discovery.md.')
} catch (error) {
  console.error(error instanceof Error ? `\n${error.message}` : error)
  for (const { name, output } of fleet.processes) if (output !== '') console.error(`\n${name} wrote:\n${output}`)
  process.exitCode = 1
} finally {
  ending.abort()
  await fleet.stop()
}

async function start(): Promise<void> {
  fleet.start()
  timeline.add('start', 'gateway, orders and billing: three processes, each with an embedded member')
  const members = await membersOf(fleet.processes)
  const lines = members.map(({ role, address }, index) => `${fleet.names[index]?.padEnd(8)} ${address}  ${role}`)
  timeline.add('join', 'they form one ensemble over WebSocket', ...lines)
}

async function configure(): Promise<void> {
  await observer.send(orders, 'PUT', '/items-max', 2)
  await observer.until(
    'the new limit',
    () => observer.get(gateway, '/items-max'),
    (limit) => limit === 2,
  )
  assert.equal(await customers.order({ items: 3 }), undefined, 'the gateway accepted an order above the limit')
  timeline.add('configure', 'orders lowers the limit to 2 items, and the gateway rejects an order of 3')
}

async function failOver(): Promise<void> {
  const leader = await leaderOf(fleet.processes)
  await leader.kill()
  timeline.add('kill', `kill -9 of the leader, ${leader.name}, while customers keep ordering`)
  const successor = await leaderOf(fleet.processes.filter((service) => service !== leader))
  timeline.add('elect', `${successor.name} is the new leader`)
  leader.start()
  await membersOf(fleet.processes)
  timeline.add('restart', `${leader.name} restarts with empty memory, and receives the data from the ensemble`)
}

async function verify(): Promise<void> {
  const invoices = await observer.until(
    'an invoice for every order',
    () => observer.get<string[]>(billing, '/invoices'),
    (ids) => ids.length >= acknowledged.size,
  )
  assert.deepEqual(new Set(invoices), acknowledged)
  assert.equal(await observer.get(orders, '/sold'), acknowledged.size, 'orders lost an order, or counted it twice')
  timeline.add('verify', `${acknowledged.size} orders were acknowledged, and all ${invoices.length} were billed`)
}

/** Waits until one of the services leads and the others follow. */
function membersOf(services: readonly FleetProcess[]): Promise<Member[]> {
  const count = (members: Member[], role: string): number => members.filter((member) => member.role === role).length
  return observer.until(
    'a leader and its followers',
    () => Promise.all(services.map((service) => observer.get<Member>(service, '/member'))),
    (members) => count(members, 'leader') === 1 && count(members, 'follower') === services.length - 1,
  )
}

async function leaderOf(services: readonly FleetProcess[]): Promise<FleetProcess> {
  return services[(await membersOf(services)).findIndex(({ role }) => role === 'leader')] as FleetProcess
}

async function untilOrdered(count: number): Promise<void> {
  await observer.until(
    `${count} orders`,
    async () => acknowledged.size,
    (size) => size >= count,
  )
}
