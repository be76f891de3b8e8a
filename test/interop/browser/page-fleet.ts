/** Starts three application processes, each serving the dashboard. */
import type { ChildProcess } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { ask, startProgram, stop } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import type { PageMember, Task } from './page-member.ts'

const script = fileURLToPath(new URL('./page-member.ts', import.meta.url))

type Served = Pick<PageProcess, 'url' | 'mountedPort'>

export class PageProcess {
  readonly name: string
  readonly url: string
  /** The port of the application's own server, in which the dashboard is mounted too. */
  readonly mountedPort: number
  readonly pid: number
  readonly #child: ChildProcess

  private constructor(name: string, { url, mountedPort }: Served, child: ChildProcess) {
    this.name = name
    this.url = url
    this.mountedPort = mountedPort
    this.pid = child.pid as number
    this.#child = child
  }

  static async start(member: PageMember): Promise<PageProcess> {
    const child = startProgram(script)
    const served = await ask<Served>(child, member)
    return new PageProcess(member.name, served, child)
  }

  /** Runs a task in the process and resolves when it has finished. */
  async run(task: Task): Promise<void> {
    await ask(this.#child, task)
  }

  async kill(): Promise<void> {
    await stop(this.#child)
  }
}

/** Starts the members `orders-1`, `orders-2` and `orders-3`. */
export async function startFleet(): Promise<[PageProcess, PageProcess, PageProcess]> {
  const ports = await freePorts(3)
  const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
  const start = (index: number): Promise<PageProcess> =>
    PageProcess.start({ name: `orders-${index + 1}`, port: ports[index] as number, peers })
  return Promise.all([start(0), start(1), start(2)])
}
