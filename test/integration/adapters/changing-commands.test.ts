/**
 * Runs every mutating command through the CLI and the dashboard with an unknown target, an extra argument, and a target
 * in the wrong state. Each request must report its outcome accurately, and leave both the tree and the audit log
 * unchanged.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { commands } from '../../../adapters/cli/commands.ts'
import { usageOf } from '../../../adapters/cli/help.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { serveOperatorPage } from '../../../adapters/operator/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { until } from '../sockets/fixture.ts'
import { runCli } from './run-cli.ts'

/** The expected exit code of the CLI, and the expected HTTP status of the page. */
const outcomes = {
  notFound: [3, 404],
  unknownMember: [1, 400],
  usage: [64, 400],
  rejected: [1, 409],
  badVersion: [4, 409],
  alreadyApplied: [0, 200],
} as const

/** `<name>` in a command line stands for an id that the fixture generates. */
type Case = readonly [line: string, outcome: keyof typeof outcomes, message: RegExp]

interface Row {
  /** Undefined if the command has no target. */
  readonly unknown: Case | undefined
  /** A valid command line, to which the test adds an argument. */
  readonly valid: string
  readonly wrongState: Case
}

const inNamespace = /did you mean "\/shop\/jobs\/invoices"/

const table: Readonly<Record<string, Row>> = {
  'set PATH VALUE': {
    unknown: ['set /price 1', 'notFound', /did you mean "\/shop\/price"/],
    valid: 'set /settings/limit 1',
    wrongState: ['set /settings/limit 1 --version 7', 'badVersion', /has version 1/],
  },
  'create PATH [VALUE]': {
    unknown: ['create /setings/new 1', 'notFound', /did you mean "\/settings"/],
    valid: 'create /settings/new 1',
    wrongState: ['create /settings/limit 1', 'rejected', /exists/],
  },
  'rm PATH': {
    unknown: ['rm /setings/limit', 'notFound', /did you mean "\/settings\/limit"/],
    valid: 'rm /settings/limit',
    wrongState: ['rm /settings --recursive --version 7', 'badVersion', /version/],
  },
  'revert PATH [NUMBER]': {
    unknown: ['revert /settings/limti 1', 'notFound', /did you mean "\/settings\/limit"/],
    valid: 'revert /settings/limit 1',
    wrongState: ['revert /settings/limit 9', 'notFound', /no change 9/],
  },
  'inherit-acl PATH': {
    unknown: ['inherit-acl /setings', 'notFound', /setings/],
    valid: 'inherit-acl /settings',
    wrongState: ['inherit-acl /settings', 'rejected', /open to everyone/],
  },
  'jobs NAME retry': {
    unknown: ['jobs invoices retry', 'notFound', inNamespace],
    valid: 'jobs mails retry broken',
    wrongState: ['jobs paused retry', 'alreadyApplied', /resubmitted: 0|"changed":0/],
  },
  'jobs NAME retry ID': {
    unknown: ['jobs mails retry brokne', 'notFound', /no job brokne of mails; did you mean "broken"/],
    valid: 'jobs mails retry broken',
    wrongState: ['jobs mails retry later', 'rejected', /job later is waiting/],
  },
  'jobs NAME cancel': {
    unknown: ['jobs mails cancel --group bnak', 'notFound', /no jobs of the group bnak/],
    valid: 'jobs mails cancel later',
    wrongState: ['jobs mails cancel --group idle', 'notFound', /no jobs of the group idle/],
  },
  'jobs NAME cancel ID': {
    unknown: ['jobs mails cancel latre', 'notFound', /did you mean "later"/],
    valid: 'jobs mails cancel later',
    wrongState: ['jobs mails cancel sent', 'rejected', /job sent is already done/],
  },
  'jobs NAME send ID EVENT [VALUE]': {
    unknown: ['jobs mails send latre approval', 'notFound', /did you mean "later"/],
    valid: 'jobs mails send later approval 1',
    wrongState: ['jobs mails send sent approval', 'rejected', /job sent is done, and only a waiting or running job/],
  },
  'jobs NAME pause': {
    unknown: ['jobs invoices pause', 'notFound', inNamespace],
    valid: 'jobs mails pause',
    wrongState: ['jobs paused pause', 'alreadyApplied', /already paused/],
  },
  'jobs NAME resume': {
    unknown: ['jobs puased resume', 'notFound', /did you mean "paused"/],
    valid: 'jobs paused resume',
    wrongState: ['jobs mails resume', 'alreadyApplied', /not paused/],
  },
  'jobs NAME limit': {
    unknown: ['jobs invoices limit --rate 5/1s', 'notFound', inNamespace],
    valid: 'jobs mails limit --rate 5/1s',
    wrongState: ['jobs mails limit --rate none', 'alreadyApplied', /no limits/],
  },
  'queues PATH remove ID': {
    unknown: ['queues /orders remove <waiting>', 'notFound', /did you mean "\/shop\/orders"/],
    valid: 'queues /shop/orders remove <waiting>',
    wrongState: ['queues /shop/orders remove <taken>', 'rejected', /a consumer has taken/],
  },
  'keys NAME delete KEY': {
    unknown: ['keys codes delete bob', 'notFound', /codes\/bob/],
    valid: 'keys codes delete a/b',
    wrongState: ['keys codes delete parent', 'rejected', /children/],
  },
  'schedules NAME run': {
    unknown: ['schedules /schedule/stock run', 'notFound', /did you mean "\/shop\/schedule\/stock"/],
    valid: 'schedules /schedule/report run',
    wrongState: ['schedules /schedule/orphan run', 'alreadyApplied', /already requested; no process is running/],
  },
  'schedules NAME pause': {
    unknown: ['schedules /schedule/reprot pause', 'notFound', /did you mean "\/schedule\/report"/],
    valid: 'schedules /schedule/report pause',
    wrongState: ['schedules /shop/schedule/stock pause', 'alreadyApplied', /already paused/],
  },
  'schedules NAME resume': {
    unknown: ['schedules /schedule/stock resume', 'notFound', /did you mean "\/shop\/schedule\/stock"/],
    valid: 'schedules /shop/schedule/stock resume',
    wrongState: ['schedules /schedule/report resume', 'alreadyApplied', /not paused/],
  },
  'workers PATH retry [TASK]': {
    // A job queue has the same child names as a task list.
    unknown: ['workers /jobs/mails retry', 'notFound', /no task list at \/jobs\/mails/],
    valid: 'workers /pictures retry <task>',
    wrongState: ['workers /pictures retry <task>', 'rejected', /has not failed/],
  },
  'workers PATH cancel TASK': {
    unknown: ['workers /picturse cancel <task>', 'notFound', /did you mean "\/pictures"/],
    valid: 'workers /pictures cancel <task>',
    wrongState: ['workers /pictures cancel <finished>', 'notFound', /it has finished/],
  },
  'workers PATH drain WORKER': {
    unknown: ['workers /pictures drain <worker>x', 'notFound', /no worker .*did you mean/],
    valid: 'workers /pictures drain <worker>',
    wrongState: ['workers /pictures drain <worker>', 'alreadyApplied', /already draining/],
  },
  'entities PATH drain OWNER': {
    unknown: ['entities /rooms drain <owner>x', 'notFound', /no worker .*did you mean/],
    valid: 'entities /rooms drain <owner>',
    wrongState: ['entities /rooms drain <owner>', 'alreadyApplied', /already draining/],
  },
  'services NAME drain ID': {
    unknown: ['services /services/biling drain <instance>', 'notFound', /did you mean "\/services\/billing"/],
    valid: 'services /services/billing drain <instance>',
    wrongState: ['services /services/billing drain <instance>', 'alreadyApplied', /already draining/],
  },
  'services NAME resume ID': {
    unknown: ['services /services/billing resume <instance>x', 'notFound', /no instance .*did you mean/],
    valid: 'services /services/billing resume <instance>',
    wrongState: ['services /services/billing resume <unhealthy>', 'rejected', /until its application calls resume/],
  },
  'config PATH rollback REVISION': {
    unknown: ['config /flags rollback 0', 'notFound', /did you mean "\/shop\/flags"/],
    valid: 'config /shop/flags rollback 0',
    wrongState: ['config /shop/flags rollback 1', 'alreadyApplied', /already at revision 1/],
  },
  'import SOURCE [PATH] [TARGET]': {
    // cli/restore.test.ts has the cases that need a backup.
    unknown: undefined,
    valid: 'import backup /shop /copy',
    wrongState: ['import backup', 'usage', /the PATH to restore/],
  },
  'free PATH': {
    unknown: ['free /locks/ledger', 'notFound', /did you mean "\/shop\/locks\/ledger"/],
    valid: 'free /shop/locks/ledger',
    wrongState: ['free /settings', 'alreadyApplied', /nothing holds|"freed":\[\]/],
  },
  'transfer [MEMBER]': {
    unknown: ['transfer orders-2', 'unknownMember', /known members: orders-1/],
    valid: 'transfer orders-1',
    wrongState: ['transfer orders-1', 'alreadyApplied', /orders-1 is already the leader/],
  },
  'voters COUNT': {
    unknown: undefined,
    valid: 'voters 1',
    wrongState: ['voters 2', 'usage', /odd/],
  },
  'voters promote MEMBER': {
    unknown: ['voters promote orders-2', 'unknownMember', /no member named 'orders-2'/],
    valid: 'voters promote orders-1',
    wrongState: ['voters promote', 'usage', /missing MEMBER/],
  },
  'voters demote MEMBER': {
    unknown: ['voters demote orders-2', 'unknownMember', /no member named 'orders-2'/],
    valid: 'voters demote orders-1',
    wrongState: ['voters demote orders-1', 'rejected', /must remain a voter/],
  },
  'voters remove MEMBER': {
    unknown: ['voters remove orders-2', 'unknownMember', /known members: orders-1/],
    valid: 'voters remove orders-1',
    wrongState: ['voters remove orders-1', 'rejected', /must remain a voter/],
  },
}

const workActions: Readonly<Record<string, string>> = {
  'queues remove': 'removeItem',
  'schedules run': 'runSchedule',
  'schedules pause': 'pauseSchedule',
  'schedules resume': 'resumeSchedule',
  'workers retry': 'retryTask',
  'workers cancel': 'cancelTask',
  'workers drain': 'drainWorker',
  'entities drain': 'drainWorker',
  'services drain': 'drainInstance',
  'services resume': 'resumeInstance',
  'config rollback': 'rollBack',
}

/** Returns the dashboard request that is equivalent to a command line, or undefined if there is none. */
function pageRequestOf([command, target, word, last, fifth]: readonly string[]): readonly [string, object] | undefined {
  if (command === 'set') return ['set', { path: target, text: word, version: Number(fifth ?? 1) }]
  if (command === 'revert') return ['revert', { path: target, number: Number(word) }]
  if (command === 'free') return ['free', { path: target }]
  if (command === 'transfer') return ['transfer', { name: target }]
  if (command === 'jobs' && word === 'retry' && last === undefined) return ['retry', { name: target }]
  if (command === 'jobs' && word === 'limit') return undefined
  if (command === 'jobs' && last === '--group') return ['jobs', { name: target, action: `${word}Group`, id: fifth }]
  if (command === 'jobs' && word === 'send') return ['send', { name: target, id: last, event: fifth }]
  if (command === 'jobs') return ['jobs', { name: target, action: word, id: last }]
  const action = workActions[`${command} ${word}`]
  return action === undefined ? undefined : ['work', { path: target, action, id: last }]
}

describe('a mutating CLI command', () => {
  let coord: Coord<unknown>
  let page: Awaited<ReturnType<typeof serveOperatorPage>>
  let clients: Awaited<ReturnType<typeof serveClients>>
  const ids = new Map<string, string>()

  const wordsOf = (line: string): readonly string[] =>
    line.replace(/<(\w+)>/g, (_, name: string) => ids.get(name) ?? assert.fail(name)).split(' ')

  const cli = (words: readonly string[]) => runCli(words, { COORD_PEERS: coord.member.address })

  async function post(change: string, body: object): Promise<{ readonly status: number; readonly text: string }> {
    const headers = {
      'x-embedded-coord': 'change',
      'sec-fetch-site': 'same-origin',
      'content-type': 'application/json',
    }
    const response = await fetch(`${page.url}?do=${change}`, { method: 'POST', headers, body: JSON.stringify(body) })
    return { status: response.status, text: (await response.text()).replaceAll('\\"', '"') }
  }

  /**
   * The last modification of every node that has data. Empty parent nodes are excluded, because they are removed in the
   * background.
   */
  async function treeState(path = '/'): Promise<readonly string[]> {
    const stat = await coord.exists(path)
    const { children } = await coord.getChildren(path).catch(() => ({ children: [] }))
    const below = await Promise.all(children.map((name) => treeState(`${path === '/' ? '' : path}/${name}`)))
    return [...(stat !== undefined && stat.dataLength > 0 ? [`${path} ${stat.mzxid}`] : []), ...below.flat()].sort()
  }

  async function assertNoChange(request: () => Promise<void>): Promise<void> {
    const before = await treeState()
    await request()
    await coord.sync()
    assert.deepEqual(await treeState(), before)
  }

  /** Runs a command that must have an effect. */
  async function apply(line: string): Promise<void> {
    const { code, out, text } = await cli([...wordsOf(line), '--json'])
    assert.deepEqual([code, JSON.parse(out).changed], [0, 1], text)
  }

  before(async () => {
    coord = await joinEnsemble({
      name: 'orders-1',
      listen: { port: 0 },
      storage: 'memory',
      valueEncoding: 'json',
      sessionTimeoutMs: 600_000,
    })
    page = await serveOperatorPage(coord, { port: 0, authorize: () => 'change' })
    clients = await serveClients(coord, { port: 0, authenticate: () => ({ root: '/', access: 'write' }) })
    const shop = coord.namespace('/shop')
    await coord.create('/settings/limit', 100, { parents: true })
    await cli(['set', '/settings/limit', '200'])
    await coord.create('/shop/price', 5, { parents: true })
    await shop.lock('/locks/ledger')
    await (await shop.cache('/flags', { default: 1 })).set(2)

    const mails = coord.jobs<string>('mails')
    const mailer = await mails.work((value) => assert.notEqual(value, 'broken'), { attempts: 1 })
    mailer.on('failed', () => {})
    await (await mails.submit('sent', { id: 'sent' })).result()
    await assert.rejects((await mails.submit('broken', { id: 'broken' })).result())
    await mails.submit('later', { id: 'later', delayMs: 3_600_000 })
    await mailer.close()
    await mails.group('idle').pause()
    await shop.jobs('invoices').submit(1)
    await coord.jobs('paused').submit(1)
    await apply('jobs paused pause')

    await coord.keyValue('codes').set('a/b', 1)
    await coord.create('/key-value/codes/parent/child', 1, { parents: true })

    const orders = shop.queue('/orders')
    ids.set('taken', await orders.put(1)).set('waiting', await orders.put(2))
    await orders.take()

    const yearly = { everyMs: 31_536_000_000 }
    const [orphan] = [
      coord.schedule('orphan', yearly, () => {}),
      coord.schedule('report', yearly, () => {}),
      shop.schedule('stock', yearly, () => {}),
    ]
    for (const path of ['/schedule/orphan', '/schedule/report', '/shop/schedule/stock'])
      await until(`${path} is stored`, async () => (await coord.exists(`${path}/record`)) !== undefined)
    await orphan.close()
    await apply('schedules orphan run')
    await apply('schedules /shop/schedule/stock pause')

    const pictures = coord.workers<string>('/pictures')
    let isRunning = false
    const worker = await pictures.work(async (value, { signal }) => {
      isRunning = value === 'slow'
      if (isRunning) await once(signal, 'abort')
    })
    const finished = await pictures.submit('quick')
    await finished.finished()
    ids
      .set('finished', finished.id)
      .set('worker', worker.id)
      .set('task', (await pictures.submit('slow')).id)
    await until('the task runs', () => isRunning)
    await apply('workers /pictures drain <worker>')

    await coord.entities('/rooms', { address: 'here', load: () => ({}), unload: () => {} })
    const [owner = ''] = (await coord.getChildren('/rooms/workers')).children
    ids.set('owner', owner)
    await apply('entities /rooms drain <owner>')

    const unhealthy = await coord.services.register('billing', { address: 'unhealthy', port: 1 })
    await unhealthy.drain()
    ids.set('unhealthy', unhealthy.id)
    ids.set('instance', (await coord.services.register('billing', { address: '127.0.0.1', port: 1 })).id)
    await apply('services billing drain <instance>')
  })

  after(async () => {
    await apply('workers /pictures cancel <task>')
    await Promise.all([page.close(), clients.close()])
    await coord.close()
  })

  it('is covered by the table-driven tests in this file', () => {
    const changing = Object.entries(commands).flatMap(([name, { forms }]) =>
      forms.filter(({ flags }) => flags?.['reason'] !== undefined).map((form) => usageOf(name, form)),
    )
    assert.deepEqual(Object.keys(table), changing)
  })

  async function assertOutcome([line, outcome, message]: Case): Promise<void> {
    const words = wordsOf(line)
    const [exitCode, httpStatus] = outcomes[outcome]
    const overUrl = commands[words[0] ?? '']?.isForClients === true ? [['--url', clients.address]] : []
    for (const connection of [[], ...overUrl]) {
      const { code, text } = await cli([...words, ...connection])
      assert.equal(code, exitCode, text)
      // The tree's own version error does not name the current version.
      if (connection.length === 0 || outcome !== 'badVersion') assert.match(text, message)
    }
    const request = pageRequestOf(words)
    if (request === undefined) return
    const { status, text } = await post(...request)
    assert.equal(status, httpStatus, text)
    assert.match(text, message)
  }

  for (const [usage, { unknown, valid, wrongState }] of Object.entries(table))
    describe(usage, () => {
      if (unknown !== undefined)
        it('reports an error and changes nothing if the target does not exist', () =>
          assertNoChange(() => assertOutcome(unknown)))

      it('rejects an extra argument', () =>
        assertNoChange(async () => {
          const words = wordsOf(valid)
          const { code, error } = await cli([...words, 'extra'])
          assert.deepEqual([code, /unexpected argument "extra"/.test(error)], [64, true], error)
          const [change, body] = pageRequestOf(words) ?? []
          if (change === undefined || body === undefined) return
          // A request without an id must not ignore one, whether or not other actions of the route take an id.
          const extras = 'id' in body && body.id !== undefined ? [{ extra: 'x' }] : [{ extra: 'x' }, { id: 'later' }]
          for (const extra of extras) assert.equal((await post(change, { ...body, ...extra })).status, 400)
        }))

      it('reports an error and changes nothing if the target is in the wrong state', () =>
        assertNoChange(() => assertOutcome(wrongState)))
    })

  it('deletes a key from a namespaced key-value store by the name that `keys` prints, with or without --url', async () => {
    const [codes, path] = [coord.namespace('/shop').keyValue('codes'), '/shop/key-value/codes']
    for (const connection of [[], ['--url', clients.address]]) {
      await Promise.all([codes.set('', 1), codes.set('a/ü', 22, { ttlMs: 3_600_000 })])
      const listed: { key: string; expires: boolean }[] = JSON.parse(
        (await cli(['keys', path, '--json', ...connection])).out,
      )
      assert.deepEqual(Object.fromEntries(listed.map(({ key, expires }) => [key, expires])), { '': false, 'a/ü': true })
      for (const { key } of listed) assert.equal((await cli(['keys', path, 'delete', key, ...connection])).code, 0)
      assert.deepEqual(await codes.keys(), [])
      assert.match((await cli(['keys', ...connection])).out, /^codes +2$/m)
    }
  })

  it('does not suggest --peers, --share or COORD_SECRET in its hints when run with --url', async () => {
    await using guarded = await serveClients(coord, { port: 0, authenticate: () => undefined })
    const denied = await runCli(['ls', '--url', guarded.address], { COORD_TOKEN: 'wrong' })
    assert.match(denied.error, /COORD_TOKEN/)
    assert.doesNotMatch(denied.error, /--peers|--share|COORD_SECRET/)
    const { out } = await runCli(['jobs', 'paused', 'pause', '--url', clients.address], {})
    assert.ok(out.endsWith(`embedded-coord jobs paused resume --url ${clients.address}\n`), out)
  })
})
