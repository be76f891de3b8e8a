/** The `why` command, which explains the state of one member. */
import { busyLeaderText, missingLinkText, slowLinkText } from '../../../lib/base/ensemble-text.ts'
import { diskWarnings, memoryWarnings } from '../../../lib/operator/memory-text.ts'
import type { EventView, Overview } from '../../../lib/operator/shapes.ts'
import type { Run } from '../command.ts'
import { exits } from '../exits.ts'
import { durationText, safe, timeText } from '../text.ts'
import { lagText, leaseFailureLines, slowStoreNotes, stallMs } from './member-notes.ts'

/** The maximum age and number of the warnings that `why` shows. */
const troubles = { withinMs: 600_000, max: 3 } as const

export const why: Run = async ({ args: [name], ensemble, json, print }) => {
  const about = name ?? (await ensemble.best()).name
  const address = await ensemble.addressOf(about)
  const own = await ensemble.request(address, 'overview').catch((error: Error) => error)
  if (!(own instanceof Error)) {
    const events = await ensemble.request(address, 'events').catch(() => [])
    const recent = events.filter(({ at }) => own.at - at < troubles.withinMs)
    print(json ? JSON.stringify({ ...own, troubles: troublesIn(recent) }) : explained(own, recent))
    return own.serving ? exits.ok : exits.noQuorum
  }
  // The member is not responding, so report its state as seen by another member.
  const other = await ensemble.best()
  const member = other.members.find((peer) => peer.address === address || peer.name === about)
  const missing = other.missing.find((peer) => peer.address === address)
  const lost = other.lostSessions.filter(({ text }) => text.includes(` of ${member?.name} `))
  if (json)
    print(
      JSON.stringify({ name: member?.name, address, answered: false, error: own.message, missing, lostSessions: lost }),
    )
  else {
    const seen =
      missing === undefined
        ? `${other.name} is still connected to it, so either it has a blocked event loop or is suspended, or only new connections from here fail.`
        : `${other.name} has no connection to it either${missing.failure === undefined ? '' : `: ${missing.failure}`}`
    print([`${about} is not responding: ${own.message}`, seen, ...lost.map(eventLine)].map(safe).join('\n'))
  }
  return exits.error
}

/**
 * Returns the member's recent warnings and storage failures. These events reveal intermittent problems, which the
 * member's current status may not show.
 */
function troublesIn(events: readonly EventView[]): readonly EventView[] {
  const recent = events.filter(({ kind, type }) => kind === 'warning' || (kind === 'storage' && type !== 'opened'))
  const last = new Map(recent.map((event) => [event.text, event]))
  return [...last.values()].sort((a, b) => a.at - b.at).slice(-troubles.max)
}

/** The reasons with which healthy members close a connection, as in a deployment. */
const orderly = /(closing|server is shutting down|replaced by a newer link|a connection to each other)$/

/** Counts the connections that keep closing, as on a lossy link or to a peer that keeps crashing. */
function brokenLinkLines(events: readonly EventView[]): readonly string[] {
  const closed = events.filter(({ type, text }) => type === 'unlinked' && !orderly.test(text))
  const last = new Map(closed.map(({ text }) => text.split(' closed: ') as [link: string, reason: string]))
  return [...last].flatMap(([link, reason]) => {
    const { length } = closed.filter(({ text }) => text.startsWith(`${link} closed: `))
    return length < 3 ? [] : `${link} closed ${length} times within the last 10 min, most recently: ${reason}`
  })
}

export function explained(own: Overview, recent: readonly EventView[]): string {
  const troubled = troublesIn(recent)
  const lines = [
    `${own.name} (pid ${own.pid}) is ${own.role}: ${own.reason}`,
    ...own.missing.map(
      ({ name, address, why: cause, failure }) =>
        `missing: ${name ?? address} (${cause})${failure === undefined ? '' : `: ${failure}`}`,
    ),
    ...own.lagging.map((lag) => `${lag.name}: ${lagText(lag)}`),
    ...(own.slowLinkMs === undefined ? [] : [slowLinkText(own.name, own.leader, own.slowLinkMs)]),
    ...(own.stalledMs >= stallMs
      ? [`its event loop was blocked for ${durationText(own.stalledMs)} within the last 10 min`]
      : []),
    ...(own.busyLeader === undefined || troubled.some(({ text }) => text === busyLeaderText(own.name))
      ? []
      : [busyLeaderText(own.busyLeader)]),
    ...(own.missingLinks ?? []).map(missingLinkText),
    ...brokenLinkLines(recent),
    ...slowStoreNotes(own.slowCommits).map((note) => `${own.name}: ${note}`),
    ...(own.damage === undefined ? [] : [`its store: ${own.damage}`]),
    ...(own.serving ? leaseFailureLines(own.bootstrapLease) : []),
    ...memoryWarnings(own.memory),
    ...diskWarnings(own.disk),
    ...troubled.map(eventLine),
    ...(own.lostSessions.length === 0 ? ['no session was lost recently'] : own.lostSessions.map(eventLine)),
  ]
  return lines.map(safe).join('\n')
}

const eventLine = ({ at, text }: Overview['lostSessions'][number]): string => `${timeText(at)}  ${text}`
