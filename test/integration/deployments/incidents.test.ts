/**
 * Ten incidents in real processes. A single CLI command and a single dashboard view must each reveal the cause. The
 * matching alerts are tested on a virtual clock by the scenes in test/repo/monitoring.
 */
import assert from 'node:assert/strict'
import { Chromium, hasChromium } from '../../interop/browser/chromium.ts'
import { incidents as scenes } from '../../repo/monitoring/scenes.ts'
import { ask, stop } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import type { Said } from '../adapters/run-cli.ts'
import { Orders, untilMatches } from './orders.ts'

const program = ['--import', 'tsx', 'test/integration/deployments/troubled-app.ts']
/** The environment of a process whose wall clock is a minute ahead. */
const clockAhead = { NODE_OPTIONS: '--import "data:text/javascript,const now=Date.now;Date.now=()=>now()+60000"' }
/** A command prefix that limits files to 1.5 MiB, which the store treats like a full disk. */
const smallDisk = ['sh', '-c', `trap '' XFSZ; ulimit -f 3000; exec "$@"`, 'sh']

interface Incident {
  readonly name: string
  readonly happens: () => Promise<unknown>
  /** The CLI command that an operator would run first. */
  readonly command: readonly string[]
  readonly cause: RegExp
  /** The address of the dashboard view, and the text that the view must show. */
  readonly view: readonly [address: string, cause: RegExp]
  /** The number of the process whose dashboard is opened. Defaults to 1. */
  readonly pageOf?: number
  readonly alert: string
  /** The operator's action that resolves the incident. */
  readonly ends?: () => Promise<unknown>
}

describe('incident diagnosis', () => {
  let orders: Orders
  /** The dashboard URL of each process. */
  let pages: readonly string[]
  let browser: Chromium

  before(async () => {
    assert.ok(hasChromium(), 'this needs the Debian package chromium, or the program that CHROMIUM names')
    browser = await Chromium.start()
    orders = new Orders(program, await freePorts(4), 'ignore')
    const starts = [{}, { env: clockAhead }, { isDurable: true, before: smallDisk }]
    pages = await Promise.all(starts.map((start, index) => orders.start(index + 1, start)))
    while ((await cli('status')).code !== 0);
  })

  after(async () => {
    await browser?.[Symbol.asyncDispose]()
    await orders?.[Symbol.asyncDispose]()
  })

  const cli = (...words: readonly string[]): Promise<Said> => orders.cli(...words)

  const tell = (number: number, trouble: string): Promise<void> => ask(orders.process(number), trouble)

  const incidents: readonly Incident[] = [
    {
      name: 'caused by clock skew',
      happens: async () => {},
      command: ['status'],
      cause: /its clock is (?:59\.\d s|1 min 0 s) (?:ahead|behind)/,
      view: ['', /clock is \d+ s ahead/],
      pageOf: 2,
      alert: 'CoordClocksDiffer',
    },
    {
      name: 'caused by a growing queue',
      happens: () => tell(1, 'queue'),
      command: ['queues'],
      cause: /\/mails +3 .*\n\/mails: 3 items are waiting, but there are no consumers/,
      view: ['queues//mails', /Waiting\s+3\s[\s\S]*no consumers/],
      alert: 'CoordWorkWaits',
    },
    {
      name: 'caused by a hung job',
      happens: () => tell(1, 'job'),
      command: ['jobs', 'reports'],
      cause: /RUNNING .*\nmay +\S+ m?s +1 +orders-1/,
      view: ['jobs/reports', /Running[\s\S]*may\s+\d+ m?s\s+1\s+orders-1/],
      alert: 'CoordWorkWaits',
    },
    {
      name: 'caused by an accidental value change',
      happens: async () => {
        await cli('create', '/limit', '100')
        await cli('set', '/limit', '0', '--reason', 'a test')
      },
      command: ['history', '/limit'],
      cause: /operator .+ on .+ +100 +a test\n/,
      view: ['/limit', /History[\s\S]*operator [\s\S]*a test\s+100/],
      alert: 'CoordValueChanged',
    },
    {
      name: 'caused by a session leak',
      happens: () => tell(1, 'leak'),
      command: ['processes'],
      cause: /^PROCESS .*\norders-1 \(pid \d+\) +15\d /,
      view: ['sessions', /orders-1 pid \d+\s+15\d\s/],
      alert: 'CoordSessionsLeak',
    },
    {
      name: 'caused by a hung process',
      happens: async () => {
        await tell(2, 'lock')
        orders.process(2).kill('SIGSTOP')
      },
      command: ['why', 'orders-2'],
      cause: /its host is reachable, but the process is hung or suspended/,
      view: ['', /orders-2 .*hung/],
      alert: 'CoordSessionsLost',
      ends: async () => {
        const { text } = await cli('free', '/locks/ledger', '--session')
        assert.match(text, /orders-2 .* has not released the lock: waiting for its timeout of 20\.0 s to pass/)
        assert.match(text, /the session of orders-2 .* has ended|orders-2 .* has released it/)
        orders.process(2).kill('SIGCONT')
        while (/orders-2 +unreachable/.test((await cli('status')).text));
      },
    },
    {
      name: 'caused by a wrong secret',
      happens: () => orders.start(4, { env: { COORD_SECRET: 'another one' } }),
      command: ['events'],
      cause: /orders-4.*secret/,
      view: ['events', /orders-4.*secret/],
      alert: 'CoordNoLeader',
    },
    {
      name: 'caused by a full disk',
      happens: () => tell(1, 'fill'),
      command: ['why', 'orders-3'],
      cause: /store|disk/,
      view: ['', /orders-3 .*(?:store|disk)/],
      alert: 'CoordNoLeader',
    },
    {
      name: 'caused by a killed process',
      happens: () => stop(orders.process(3)),
      command: ['status'],
      cause: /orders-3 +unreachable .*nothing listens/,
      view: ['', /orders-3 .*nothing listens/],
      alert: 'CoordVoterMissing',
    },
    {
      name: 'caused by quorum loss',
      happens: () => stop(orders.process(2)),
      command: ['why', 'orders-1'],
      cause: /missing: orders-2[\s\S]*missing: orders-3|missing: orders-3[\s\S]*missing: orders-2/,
      view: ['', /Too few voters are reachable[\s\S]*orders-2[\s\S]*orders-3/],
      alert: 'CoordNoLeader',
    },
  ]

  for (const { name, happens, command, cause, view, pageOf = 1, alert, ends } of incidents)
    it(`${name}: the cause appears in \`${command.join(' ')}\` and on the dashboard`, async () => {
      assert.ok(scenes.some(({ alerts }) => alerts.includes(alert)))
      await happens()
      await orders.until(cause, ...command)
      const [address, shown] = view
      const page = await browser.open(`${pages[pageOf - 1]}#${address}`)
      await untilMatches(shown, () => page.text('main'))
      await ends?.()
    })
})
