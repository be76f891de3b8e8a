/**
 * Ten incidents in real processes. One command leads to the cause of each, and so does one view of the operators' page. The alerts beside
 * them are proved on a virtual clock, by the scenes in test/monitoring.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import type { Said } from '../adapters/run-cli.ts'
import { runCli } from '../adapters/run-cli.ts'
import { Chromium, hasChromium } from '../browser/chromium.ts'
import { ask } from '../children.ts'
import { freePorts } from '../free-ports.ts'
import { incidents as scenes } from '../monitoring/scenes.ts'
import { TempFolder } from '../temp-folder.ts'

const app = fileURLToPath(new URL('./troubled-app.ts', import.meta.url))
const secret = 'of the test'
/** A host whose clock is a minute ahead. */
const clockAhead = ['--import', 'data:text/javascript,const now=Date.now;Date.now=()=>now()+60000']
/** Files may not grow beyond 1.5 MiB: to the store, the same as a full disk. */
const smallDisk = `trap '' XFSZ; ulimit -f 3000; exec "$@"`

interface Incident {
  readonly name: string
  readonly happens: () => Promise<unknown>
  /** The question that an operator begins with. */
  readonly command: readonly string[]
  readonly cause: RegExp
  /** The address of the view, and what it says. */
  readonly view: readonly [address: string, cause: RegExp]
  /** The number of the process whose page is looked at. Default: 1. */
  readonly pageOf?: number
  readonly alert: string
  /** What an operator does about it. */
  readonly ends?: () => Promise<unknown>
}

describe('an incident', () => {
  const processes: ChildProcess[] = []
  /** The addresses of their pages. */
  const pages: string[] = []
  let browser: Chromium
  let folder: TempFolder

  let ports: readonly number[] = []
  let environment: NodeJS.ProcessEnv = {}

  before(async function () {
    this.timeout(300_000)
    folder = new TempFolder()
    assert.ok(hasChromium(), 'this needs the Debian package chromium, or the program that CHROMIUM names')
    browser = await Chromium.start()
    ports = await freePorts(4)
    const PEERS = ports
      .slice(0, 3)
      .map((port) => `ws://127.0.0.1:${port}`)
      .join()
    environment = { ...process.env, PEERS, COORD_SECRET: secret }
    await Promise.all([start(1), start(2, { imports: clockAhead }), start(3, { isDiskSmall: true })])
    while ((await cli('status')).code !== 0);
  })

  after(async () => {
    await browser?.[Symbol.asyncDispose]()
    for (const child of processes) child.kill('SIGKILL')
    folder[Symbol.dispose]()
  })

  async function start(
    number: number,
    { imports = [], isDiskSmall = false, env = {} }: { imports?: string[]; isDiskSmall?: boolean; env?: object } = {},
  ): Promise<void> {
    const own = { NAME: `orders-${number}`, PORT: `${ports[number - 1]}` }
    const disk = isDiskSmall ? { DIRECTORY: folder.at(`${number}`) } : {}
    const command = [process.execPath, ...imports, '--import', 'tsx', app]
    const child = spawn('sh', ['-c', isDiskSmall ? smallDisk : 'exec "$@"', 'sh', ...command], {
      env: { ...environment, ...own, ...disk, ...env },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    })
    processes[number - 1] = child
    const [url] = (await once(child, 'message')) as [string]
    pages[number - 1] = url
  }

  const cli = (...words: readonly string[]): Promise<Said> => runCli(words, environment)

  const tell = (number: number, trouble: string): Promise<void> => ask(processes[number - 1] as ChildProcess, trouble)

  const incidents: readonly Incident[] = [
    {
      name: 'of a clock that is wrong',
      happens: async () => {},
      command: ['status'],
      cause: /its clock is (?:59\.\d s|1 min 0 s) (?:ahead|behind)/,
      view: ['', /clock is \d+ s ahead/],
      pageOf: 2,
      alert: 'CoordClocksDiffer',
    },
    {
      name: 'of a queue that grows',
      happens: () => tell(1, 'queue'),
      command: ['queues'],
      cause: /\/mails +3 .*\n\/mails: items wait, and no process takes them/,
      view: ['queues//mails', /Waiting\s+3\s[\s\S]*no process takes them/],
      alert: 'CoordWorkWaits',
    },
    {
      name: 'of a job that hangs',
      happens: () => tell(1, 'job'),
      command: ['jobs', 'reports'],
      cause: /RUNNING .*\nmay +\S+ m?s +1 +orders-1/,
      view: ['jobs/reports', /Running[\s\S]*may\s+\d+ m?s\s+1\s+orders-1/],
      alert: 'CoordWorkWaits',
    },
    {
      name: 'of a value that was changed by mistake',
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
      name: 'of sessions that leak',
      happens: () => tell(1, 'leak'),
      command: ['processes'],
      cause: /^PROCESS .*\norders-1 \(pid \d+\) +15\d /,
      view: ['sessions', /orders-1 pid \d+\s+15\d\s/],
      alert: 'CoordSessionsLeak',
    },
    {
      name: 'of a process that hangs',
      happens: async () => {
        await tell(2, 'lock')
        processes[1]?.kill('SIGSTOP')
      },
      command: ['why', 'orders-2'],
      cause: /its host is reachable, but the process hangs or is stopped/,
      view: ['', /orders-2 .*hang/],
      alert: 'CoordSessionsLost',
      ends: async () => {
        const { text } = await cli('free', '/locks/ledger', '--session')
        assert.match(text, /orders-2 .* does not release it: waiting until its timeout of 20\.0 s has passed/)
        assert.match(text, /the session of orders-2 .* has ended|orders-2 .* has released it/)
        processes[1]?.kill('SIGCONT')
        while (/orders-2 +unreachable/.test((await cli('status')).text));
      },
    },
    {
      name: 'of a wrong secret',
      happens: () => start(4, { env: { COORD_SECRET: 'another one' } }),
      command: ['events'],
      cause: /orders-4.*secret/,
      view: ['events', /orders-4.*secret/],
      alert: 'CoordNoLeader',
    },
    {
      name: 'of a full disk',
      happens: () => tell(1, 'fill'),
      command: ['why', 'orders-3'],
      cause: /store|disk/,
      view: ['', /orders-3 .*(?:store|disk)/],
      alert: 'CoordNoLeader',
    },
    {
      name: 'of a process that was killed',
      happens: async () => {
        processes[2]?.kill('SIGKILL')
      },
      command: ['status'],
      cause: /orders-3 +unreachable .*nothing listens/,
      view: ['', /orders-3 .*nothing listens/],
      alert: 'CoordVoterMissing',
    },
    {
      name: 'of a lost majority',
      happens: async () => {
        processes[1]?.kill('SIGKILL')
      },
      command: ['why', 'orders-1'],
      cause: /missing: orders-2[\s\S]*missing: orders-3|missing: orders-3[\s\S]*missing: orders-2/,
      view: ['', /Too few voters are reachable[\s\S]*orders-2[\s\S]*orders-3/],
      alert: 'CoordNoLeader',
    },
  ]

  for (const { name, happens, command, cause, view, pageOf = 1, alert, ends } of incidents)
    it(`${name} has its cause named by \`${command.join(' ')}\`, and on the page`, async () => {
      assert.ok(scenes.some(({ alerts }) => alerts.includes(alert)))
      await happens()
      let text = ''
      for (let tries = 0; tries < 60 && !cause.test(text); tries += 1) {
        if (tries > 0) await new Promise((resolve) => setTimeout(resolve, 500))
        text = (await cli(...command)).text
      }
      assert.match(text, cause)
      const [address, shown] = view
      text = ''
      const page = await browser.open(`${pages[pageOf - 1]}#${address}`)
      for (let tries = 0; tries < 60 && !shown.test(text); tries += 1) {
        if (tries > 0) await new Promise((resolve) => setTimeout(resolve, 500))
        text = await page.text('main')
      }
      assert.match(text, shown)
      await ends?.()
    }).timeout(120_000)
})
