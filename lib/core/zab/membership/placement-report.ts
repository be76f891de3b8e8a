/** Reports whether the ensemble would survive the loss of any one machine or zone, and if not, why. */
import { areSeatsFixed, type Configuration, type MemberId, type MemberRecord } from '../configuration.ts'
import { ConfigurationHistory } from '../configuration-history.ts'
import type { Place } from '../message.ts'
import { isQuorum } from '../quorum.ts'
import type { Zab } from '../zab.ts'
import { domainsMin, simulatedKernel } from './placement.ts'
import { isAvailable, isLinkedQuorum, votersOf } from './voter-links.ts'

/** Where the members run, and which losses would end the quorum. The leader's report is the most reliable. */
export interface Placement {
  /** One line that says whether the ensemble survives the loss of any one machine. */
  readonly summary: string
  /** The machines whose loss would end the quorum. Undefined if the machine of a running voter is unknown. */
  readonly criticalMachines: readonly string[] | undefined
  /** The zones whose loss would end the quorum. Undefined unless every voter has a zone. */
  readonly criticalZones: readonly string[] | undefined
  /** The cause and the remedy, if the members span at least three machines or zones and one of those is critical. */
  readonly risk: string | undefined
  /** The members whose machine is known. A machine is named after the address of its first member. */
  readonly members: readonly { readonly name: string; readonly machine: string; readonly zone: string | undefined }[]
}

interface PlacedMember extends MemberRecord, Place {
  readonly machine: string
}

/** A machine or a zone. */
interface Domain {
  readonly name: string
  readonly members: readonly PlacedMember[]
}

export function placementOf(zab: Zab): Placement | undefined {
  const configuration = zab.configurations.latest?.configuration
  if (configuration === undefined || zab.options.place === undefined) return undefined
  const placed = placedMembers(zab)
  const members = placed.map(({ name, machine, zone }) => ({ name, machine, zone }))
  const unknown = votersOf(zab).find(({ id }) => isAvailable(zab, id) && !zab.places.has(id))
  if (unknown !== undefined) {
    const summary = `Machines unknown: ${unknown.name} runs ${zab.links.get(unknown.id)?.version ?? 'another release'}`
    return { summary, criticalMachines: undefined, criticalZones: undefined, risk: undefined, members }
  }
  // Survivors may not have received the end of a change until it is committed, and would then need the old voters too.
  const active = [
    ...zab.configurations.active,
    ...new ConfigurationHistory(zab.configurations.at(zab.committed)).active,
  ]
  const isCritical = (domain: Domain): boolean =>
    domain.members.some(({ id }) => active.some(({ voters }) => voters.some((voter) => voter.id === id))) &&
    !isLinkedQuorum(zab, active, (id) => !includes(domain, id) && isAvailable(zab, id))
  const hasZones = placed.every(({ id, zone }) => zone !== undefined || !zab.configurations.isVoter(id))
  const [machines, zones] = [domainsOf(placed, 'machine'), hasZones ? domainsOf(placed, 'zone') : []]
  const [criticalMachines, criticalZones] = [machines.filter(isCritical), zones.filter(isCritical)]
  const isByAddress = labelOf(placed) === 'host'
  // An ordinary test ensemble has one member per address, and should not warn when a test stops one.
  const spansMachines = machines.length >= domainsMin && !(isByAddress && machines.length === placed.length)
  const [endangered] = [
    ...(spansMachines ? criticalMachines : []),
    ...(zones.length >= domainsMin ? criticalZones.map((zone) => ({ ...zone, name: `zone ${zone.name}` })) : []),
  ]
  const critical = {
    criticalMachines: criticalMachines.map(({ name }) => name),
    criticalZones: hasZones ? criticalZones.map(({ name }) => name) : undefined,
  }
  return {
    summary: summaryOf(critical.criticalMachines, critical.criticalZones, vacancyNotes(configuration, machines)),
    ...critical,
    risk:
      endangered &&
      `losing ${endangered.name} would stop the ensemble, because ${causeOf(zab, configuration, endangered)}`,
    members,
  }
}

/** Members that share a kernel fail together, whatever their addresses are. */
const labelOf = (places: readonly Place[]): 'host' | 'kernel' =>
  places.every(({ kernel }) => kernel === simulatedKernel) ? 'host' : 'kernel'

function placedMembers({ configurations, places }: Zab): readonly PlacedMember[] {
  const known = configurations.members().flatMap((member) => {
    const place = places.get(member.id)
    return place === undefined ? [] : [{ ...member, ...place }]
  })
  const label = labelOf(known)
  const names = new Map<string, string>()
  const hosts = new Set<string>()
  return known.map((member) => {
    // Behind a proxy, several machines have the same host in their addresses.
    const machine =
      names.get(member[label]) ?? (hosts.has(member.host) ? `${member.host} (${member.name})` : member.host)
    names.set(member[label], machine)
    hosts.add(machine)
    return { ...member, machine }
  })
}

function domainsOf(placed: readonly PlacedMember[], label: 'machine' | 'zone'): readonly Domain[] {
  const domains = new Map<string, PlacedMember[]>()
  for (const member of placed) {
    const name = member[label]
    if (name !== undefined) domains.set(name, [...(domains.get(name) ?? []), member])
  }
  return Array.from(domains, ([name, members]) => ({ name, members }))
}

const includes = ({ members }: Domain, id: MemberId): boolean => members.some((member) => member.id === id)

function summaryOf(
  machines: readonly string[],
  zones: readonly string[] | undefined,
  notes: readonly string[],
): string {
  if (machines.length > 0) return `Does not survive the loss of ${machines.join(' or ')}`
  const ofZones = zones === undefined ? '' : zones.length === 0 ? ' or zone' : `, but not of zone ${zones.join(' or ')}`
  return `Survives the loss of any one machine${ofZones}${notes.length === 0 ? '' : ` (${notes.join('; ')})`}`
}

/** Explains seats that are vacant although there are enough members. */
function vacancyNotes({ voters, seats }: Configuration, machines: readonly Domain[]): readonly string[] {
  const size = voters.length + 2
  const total = machines.reduce((sum, { members }) => sum + members.length, 0)
  const crowded = machines.find(({ members }) => (total - members.length) * 2 < size)
  if (size > Math.min(seats, total) || crowded === undefined) return []
  return [`${voters.length} of ${seats} seats: more would give ${crowded.name} a majority`]
}

function causeOf(zab: Zab, configuration: Configuration, domain: Domain): string {
  const { voters, observers, founders, pinned, chosen = [] } = configuration
  const remains = (id: MemberId): boolean => !includes(domain, id)
  const others = voters.filter(({ id }) => remains(id))
  if (isQuorum([configuration], remains)) {
    const absent = others.filter(({ id }) => !isAvailable(zab, id)).map(({ name }) => name)
    if (absent.length > 0) return `other voters are unavailable: restart or replace ${absent.join(', ')}`
    return 'the other voters are not all connected to each other: check the network between them'
  }
  const share = `it runs ${voters.length - others.length} of the ${voters.length} voters`
  const demoted = observers.filter(({ id, name }) => remains(id) && pinned.includes(name)).map(({ name }) => name)
  if (demoted.length > 0) return `${share}, and an operator demoted ${demoted.join(', ')}: promote a member elsewhere`
  if (founders.length > 0 && !others.some(({ address }) => founders.includes(address)))
    return 'it runs every founder that votes: restart the other founders, or list founders on three machines in peers'
  const promoted = domain.members.filter(({ name }) => chosen.includes(name)).map(({ name }) => name)
  if (promoted.length > 0) return `${share}, and an operator promoted ${promoted.join(', ')}: demote a voter there`
  if (areSeatsFixed(configuration) && voters.length !== domainsMin)
    return `${share}, and an operator set their number: set it to 3, or start more members elsewhere`
  return `${share}: start members elsewhere that may vote and have the same release, and a store and a zone if the voters do`
}
