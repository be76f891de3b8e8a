/**
 * Runs members in containers built from kernel namespaces. Each has its own network, PID, mount and UTS namespaces, a
 * read-only root and an unprivileged user. All containers share one volume.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { chmodSync, chownSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { until } from '../../integration/sockets/fixture.ts'
import { Bundle } from '../../support/bundle.ts'
import { stop } from '../../support/children.ts'
import { requireNamespaces, requireProgram } from '../../support/requirements.ts'

const source = 'test/interop/ecosystem/contained.ts'
const ip = (...args: string[]): void => void execFileSync('ip', args, { stdio: 'pipe' })

class Containers implements AsyncDisposable {
  readonly volume = mkdtempSync(join(tmpdir(), 'volume-'))
  readonly #bundle: Bundle
  readonly #hub = `coord-hub-${process.pid}`
  readonly #networks: string[] = []
  readonly #children: ChildProcess[] = []
  readonly #user: number

  private constructor(bundle: Bundle) {
    this.#bundle = bundle
    const program = bundle.programOf(source)
    chmodSync(join(dirname(program), relative(dirname(source), '.')), 0o755)
    // The checkout may be in a directory that only its owner can read.
    const canRead = spawnSync('setpriv', [
      '--reuid=12345',
      '--clear-groups',
      'test',
      '-r',
      'node_modules/ws/package.json',
    ])
    this.#user = canRead.status === 0 ? 12_345 : 0
    chownSync(this.volume, this.#user, this.#user)
    this.#addNetwork(this.#hub)
    ip('-n', this.#hub, 'link', 'add', 'bridge', 'type', 'bridge')
    ip('-n', this.#hub, 'link', 'set', 'bridge', 'up')
  }

  static async open(): Promise<Containers> {
    return new Containers(await Bundle.of([source]))
  }

  #addNetwork(name: string): void {
    ip('netns', 'add', name)
    this.#networks.push(name)
    ip('-n', name, 'link', 'set', 'lo', 'up')
  }

  /** Starts a process in a new container and collects its output lines. */
  start(what: string, number: number): { readonly child: ChildProcess; readonly lines: readonly string[] } {
    const [network, address] = [`coord-${number}-${process.pid}`, `10.99.0.${number}`]
    this.#addNetwork(network)
    ip('-n', this.#hub, 'link', 'add', `to${number}`, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', network)
    ip('-n', this.#hub, 'link', 'set', `to${number}`, 'master', 'bridge', 'up')
    ip('-n', network, 'address', 'add', `${address}/24`, 'dev', 'eth0')
    ip('-n', network, 'link', 'set', 'eth0', 'up')
    const setUp = `
      hostname orders-${number} &&
      mount --bind ${this.volume} ${this.volume} &&
      mount -t tmpfs -o size=64m,mode=1777 tmpfs /dev/shm &&
      mount -o remount,bind,ro / && ! touch ${tmpdir()}/x 2>/dev/null &&
      exec setpriv --reuid=${this.#user} --regid=${this.#user} --clear-groups --pdeathsig=KILL "$@"`
    const program = [process.execPath, this.#bundle.programOf(source), what, address, this.volume]
    const namespaces = ['--mount', '--uts', '--ipc', '--pid', '--fork', '--kill-child', '--mount-proc']
    const args = ['netns', 'exec', network, 'unshare', ...namespaces, 'sh', '-c', setUp, 'sh', ...program]
    const child = spawn('ip', args, { stdio: ['ignore', 'pipe', 'inherit'] })
    this.#children.push(child)
    const lines: string[] = []
    child.stdout.on('data', (text: Buffer) => lines.push(...text.toString().trim().split('\n')))
    return { child, lines }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children) await stop(child)
    for (const network of this.#networks) ip('netns', 'delete', network)
    rmSync(this.volume, { recursive: true, force: true })
    this.#bundle[Symbol.dispose]()
  }
}

describe('deployment in containers', () => {
  before(function () {
    if (process.platform !== 'linux') this.skip()
    requireProgram(this, 'ip', 'iproute2')
    requireProgram(this, 'setpriv', 'util-linux')
    requireNamespaces(this)
  })

  it('members find each other, serve local clients, save snapshots, and replace a killed member', async () => {
    await using containers = await Containers.open()
    const members = [1, 2, 3].map((number) => containers.start('member', number))
    for (const { lines } of members)
      await until(`snapshot: ${lines.join()}`, () => lines.includes('snapshot: 0'), 40_000)
    for (const number of [1, 2, 3]) assert.ok(existsSync(join(containers.volume, `10.99.0.${number}.snapshot`)))
    const runs = ({ lines }: (typeof members)[0]): boolean => lines.includes('runs the singleton')
    const first = await until('one runs the singleton', () => members.find(runs))
    await stop(first.child)
    await until('another one runs it', () => members.filter(runs).length === 2, 40_000)
  })

  it('processes share a member through a volume and fail over when the host container is killed', async () => {
    await using containers = await Containers.open()
    const host = containers.start('sharer', 1)
    await until('the first has the lock', () => host.lines.includes('has the lock'), 40_000)
    const guest = containers.start('sharer', 2)
    await until('the second has joined', () => guest.lines.includes('joined'), 40_000)
    assert.equal(guest.lines.includes('has the lock'), false)
    await stop(host.child)
    await until('the second has the lock', () => guest.lines.includes('has the lock'), 40_000)
  })
})
