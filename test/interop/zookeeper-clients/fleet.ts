/** Runs three members in separate processes, each with a gateway for third-party clients. */
import type { ChildProcess } from 'node:child_process'
import { ask, startProgram, stop } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { superDigest } from '../zookeeper/server.ts'

export interface GatewayProcess {
  readonly port: number
  readonly pid: number
}

export class GatewayFleet implements AsyncDisposable {
  readonly members: readonly GatewayProcess[]
  /** The members' peer addresses. */
  readonly peers: readonly string[]
  readonly #children: readonly ChildProcess[]

  private constructor(children: readonly ChildProcess[], gatewayPorts: readonly number[], peers: readonly string[]) {
    this.peers = peers
    this.#children = children
    this.members = children.map((child, index) => ({ port: gatewayPorts[index] as number, pid: child.pid as number }))
  }

  /** Starts `size` members. `built` is an alternative member program that needs no TypeScript loader. */
  static async start(size = 3, built?: string): Promise<GatewayFleet> {
    const ports = await freePorts(size * 2)
    const peers = ports.slice(0, size).map((port) => `ws://127.0.0.1:${port}`)
    const gatewayPorts = ports.slice(size)
    const children = peers.map(() => startProgram(built ?? 'test/interop/zookeeper-clients/member.ts'))
    const fleet = new GatewayFleet(children, gatewayPorts, peers)
    await Promise.all(
      children.map(async (child, index) => {
        const answer = await ask(child, { port: ports[index], peers, gatewayPort: gatewayPorts[index], superDigest })
        if (answer !== 'serves') throw new Error(String(answer))
      }),
    )
    return fleet
  }

  /** The ZooKeeper connect string of the gateways. */
  get connectString(): string {
    return this.members.map(({ port }) => `127.0.0.1:${port}`).join(',')
  }

  /** A list of `port=pid` pairs, so that a client program can kill the member that it is connected to. */
  get pids(): string {
    return this.members.map(({ port, pid }) => `${port}=${pid}`).join(',')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((child) => stop(child)))
  }
}
