/** The dashboard's presentation logic: incidents, escaping, routing and problem lists. */
import assert from 'node:assert/strict'
import type { EventView, WorkList } from '../../../../adapters/operator/answers.ts'
import { addressOf, hrefIn, hrefOf } from '../../../../adapters/operator/browser/address.ts'
import { withoutGeneratedNames } from '../../../../adapters/operator/browser/format.ts'
import { incidentsOf } from '../../../../adapters/operator/browser/incidents.ts'
import { archiveLagText, leaseAgeText, leaseWarnings } from '../../../../adapters/operator/browser/lease.ts'
import { troublesOf } from '../../../../adapters/operator/browser/troubles.ts'
import { visible } from '../../../../adapters/operator/browser/visible.ts'

const event = (number: number, at: number, kind: EventView['kind'], type: string): EventView => ({
  number,
  at,
  kind,
  type,
  text: `${type} ${number}`,
})

describe('the dashboard', () => {
  it('groups the events caused by a process stall into one incident, and uses the lost session as the incident title', () => {
    const stall = [
      event(8, 33_261, 'warning', 'warning'),
      event(9, 33_291, 'session', 'lost'),
      event(10, 33_296, 'member', 'unlinked'),
      event(11, 33_297, 'election', 'began'),
      event(12, 33_333, 'member', 'linked'),
      event(13, 33_428, 'session', 'expired'),
    ]
    const [last, first, ...others] = incidentsOf([event(7, 1000, 'member', 'linked'), ...stall])
    assert.deepEqual([last?.lead.number, last?.state, last?.events], [9, 'bad', stall])
    assert.deepEqual([first?.lead.number, first?.state, others], [7, '', []])
  })

  it('shows a recurring warning as its own incident, separate from concurrent events', () => {
    const warn = (number: number) => ({ ...event(number, number * 5000, 'warning', 'warning'), text: 'another secret' })
    const loss = event(4, 16_000, 'session', 'lost')
    const incidents = incidentsOf([warn(1), warn(2), warn(3), loss, warn(5)])
    assert.deepEqual(
      incidents.map(({ events }) => events.map(({ number }) => number)),
      [[1, 2, 3, 5], [4]],
    )
  })

  it('shows lock paths without their generated sequential node names', () => {
    const node = '63ed2f3af5c05a50e75b92bf8fc709dc__lock__0000000012'
    assert.equal(withoutGeneratedNames(`deleted: /locks/a/${node}, /b/${node}`), 'deleted: /locks/a, /b')
    assert.equal(withoutGeneratedNames('/jobs/a/workers/63ed2f3af5c05a50e75b92bf8fc709dc'), '/jobs/a/workers')
    assert.equal(
      withoutGeneratedNames('/customers/63ed2f3af5c05a50e75b92bf8fc709dc'),
      '/customers/63ed2f3af5c05a50e75b92bf8fc709dc',
    )
    assert.equal(withoutGeneratedNames('/orders/order-0000000012'), '/orders/order-0000000012')
    assert.equal(withoutGeneratedNames(`/${node}`), `/${node}`)
  })

  const bootstrapLease = {
    ...{ description: 'a test lease', replaceAfterMs: 30_000, ageMs: 120_000 },
    ...{ failure: undefined, predecessor: undefined, replacedAt: 0 },
  }
  const leader = { bootstrapLease, serving: true, role: 'leader', at: 600_000 } as const

  it('shows when the bootstrap lease was last renewed, but only on the leader', () => {
    assert.equal(leaseAgeText(leader), 'renewed 2 min ago')
    assert.equal(leaseAgeText({ ...leader, role: 'observer' }), 'renewed by the leader')
    assert.equal(leaseAgeText({ ...leader, role: 'looking' }), 'no renewal seen for 2 min')
    assert.equal(leaseAgeText({ ...leader, bootstrapLease: undefined }), undefined)
  })

  it('shows a warning if a member is serving requests but cannot access the bootstrap lease', () => {
    const failing = { ...leader, bootstrapLease: { ...bootstrapLease, failure: 'HTTP 403' } }
    assert.deepEqual(leaseWarnings(failing), ['This member cannot access the bootstrap lease: HTTP 403'])
    assert.deepEqual([leaseWarnings(leader), leaseWarnings({ ...failing, serving: false })], [[], []])
  })

  it('shows how far the archive is behind, and why', () => {
    const withArchive = (failure: string | undefined) => {
      const archive = { description: 'a bucket', lagMs: 120_000, failure, isRestoring: false }
      return { ...leader, bootstrapLease: { ...bootstrapLease, archive } }
    }
    assert.deepEqual([archiveLagText(withArchive(undefined)), archiveLagText(leader)], ['2 min behind', undefined])
    assert.deepEqual(leaseWarnings(withArchive(undefined)), [])
    assert.deepEqual(leaseWarnings(withArchive('HTTP 403')), ['Writes may not reach the archive: HTTP 403'])
  })

  it('shows a data loss warning for one hour after a new ensemble replaces a lost ensemble', () => {
    const warningsAt = (at: number, keptZxid: string): readonly string[] => {
      const predecessor = { clusterId: 'old', ending: 'lost', keptZxid } as const
      return leaseWarnings({ ...leader, at, bootstrapLease: { ...bootstrapLease, predecessor } })
    }
    const replaced = 'This ensemble replaced a lost ensemble 10 min ago'
    assert.deepEqual(warningsAt(600_000, '0'), [`${replaced}. All previous data was lost`])
    assert.deepEqual(warningsAt(600_000, '17'), [`${replaced}. The last writes may be missing`])
    assert.deepEqual(warningsAt(3_600_000, '0'), [])
  })

  it('escapes invisible characters', () => {
    assert.equal(visible('a\nb\u202ec\u0000', false), 'a\\nb\\u202ec\\u0000')
    assert.equal(visible('a\n\tb\u202e', true), 'a\n\tb\\u202e')
    assert.equal(visible('Zoë 👩‍💻 مرحبا', false), 'Zoë 👩‍💻 مرحبا')
  })

  it('round-trips any node or queue name through the URL fragment', () => {
    for (const name of ['/a b/<i>#?%2F', 'ü\n', 'mails'])
      assert.deepEqual(addressOf(hrefIn('jobs', name)), { view: 'jobs', of: name })
    assert.deepEqual(addressOf(hrefOf('/config/50%')), { view: 'tree', of: '/config/50%' })
    assert.deepEqual(addressOf(hrefOf('/')), { view: 'tree', of: '/' })
    assert.deepEqual(addressOf(''), { view: '', of: undefined })
    assert.deepEqual(addressOf('#jobs/%'), { view: 'jobs', of: undefined })
  })

  it('lists errors before warnings, and then the troubles that affect most work', () => {
    const jobs = { waiting: 0, running: 0, failed: 0, workers: 1, oldestAt: undefined, paused: undefined }
    const troubled = (name: string, severity: 'error' | 'warning', count: number) => {
      return { ...jobs, name, troubles: [{ kind: 'failing', severity, text: 'text', count }] } as const
    }
    const work = {
      ...{ queues: [], schedules: [], workers: [], entities: [], services: [], configurations: [] },
      jobs: [
        { ...jobs, name: 'fine', troubles: [] },
        troubled('slow', 'warning', 9),
        troubled('broken', 'error', 2),
        troubled('forgotten', 'error', 3),
      ],
      unreadable: ['/damaged'],
      total: 5,
      stale: true,
    } satisfies WorkList
    assert.deepEqual(
      troublesOf(work).map(({ href }) => href),
      ['#jobs/forgotten', '#jobs/broken', '#/damaged', '#jobs/slow'],
    )
  })
})
