/** Three processes rotate their secret, certificates and CA under write load. */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { renameSync, writeFileSync } from 'node:fs'
import { connect } from 'node:tls'
import type { TlsOptions } from '../../../adapters/transport-websocket/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { built } from '../../support/bundle.ts'
import { Children, startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { memberTls, renewedTls } from '../adapters/certificates.ts'
import type { RotatingOptions, RotatingResult, RotatingStatus } from '../processes/rotating-member.ts'
import { until } from '../sockets/fixture.ts'

const script = await built('test/integration/processes/rotating-member.ts')

class RotatingMember {
  /** The results of all runs of this member. */
  readonly #results: RotatingResult[] = []
  readonly #children: Children
  readonly #given: Omit<RotatingOptions, 'secret'>
  #process: ChildProcess | undefined

  constructor(children: Children, given: Omit<RotatingOptions, 'secret'>) {
    this.#children = children
    this.#given = given
  }

  async start(secret: RotatingOptions['secret']): Promise<void> {
    this.#process = this.#children.add(startProgram(script, [JSON.stringify({ ...this.#given, secret })]))
    assert.equal(await this.#next(), 'ready')
  }

  async stop(): Promise<void> {
    const exit = once(this.#process as ChildProcess, 'exit')
    this.#results.push(await this.#ask<RotatingResult>('stop'))
    assert.deepEqual(await exit, [0, null])
  }

  status(): Promise<RotatingStatus> {
    return this.#ask('status')
  }

  async results(): Promise<readonly RotatingResult[]> {
    return [...this.#results, await this.#ask<RotatingResult>('result')]
  }

  #ask<T>(command: 'status' | 'result' | 'stop'): Promise<T> {
    this.#process?.send(command)
    return this.#next() as Promise<T>
  }

  #next(): Promise<unknown> {
    const process = this.#process as ChildProcess
    return new Promise((resolve, reject) => {
      const onExit = (code: number | null, signal: string | null): void =>
        reject(new Error(`the process ended with ${code ?? signal}`))
      process.once('exit', onExit)
      process.once('message', (message) => {
        process.off('exit', onExit)
        resolve(message)
      })
    })
  }
}

/** Returns the certificate that the member at `port` presents. */
function shownAt(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, ...renewedTls }, () => {
      resolve(String(socket.getPeerCertificate().subject.CN))
      socket.destroy()
    })
    socket.once('error', reject)
  })
}

describe('credential rotation in three processes under load', () => {
  it('rotates the secret and the certificates without rejecting a connection or losing a write', async () => {
    using folder = new TempFolder()
    await using processes = new Children()
    const tlsFile = folder.at('tls.json')
    /** Replaces the certificate file atomically, as renewal tools do. */
    const give = (tls: TlsOptions): void => {
      writeFileSync(`${tlsFile}.next`, JSON.stringify(tls))
      renameSync(`${tlsFile}.next`, tlsFile)
    }
    const ports = await freePorts(4)
    const own = ports.pop() as number
    const peers = ports.map((port) => `wss://127.0.0.1:${port}`)
    const members = ports.map((port, index) => {
      const name = `member-${index + 1}`
      return new RotatingMember(processes, { name, port, peers, folder: folder.at(name), tlsFile })
    })
    /** Waits until all members are linked to each other and their writes succeed. */
    const allWrite = async (): Promise<void> => {
      const before = await Promise.all(members.map((member) => member.status()))
      const isGoingOn = async (): Promise<boolean> => {
        const now = await Promise.all(members.map((member) => member.status()))
        return now.every(({ missing, count }, index) => missing.length === 0 && count > (before[index]?.count ?? 0))
      }
      await until('all are linked, and write', isGoingOn, 120_000)
    }
    give({ ...memberTls, ca: renewedTls.ca })
    await Promise.all(members.map((member) => member.start('current')))
    await allWrite()
    // Certificates are reloaded without a restart, either before the new member is dialled or within a minute.
    give(renewedTls)
    const observer = { name: 'observer', listen: { port: own }, peers, role: 'observer' } as const
    await using first = await joinEnsemble({ ...observer, secret: 'current', tls: renewedTls })
    await until(
      'all show the renewed certificate',
      async () => (await Promise.all(ports.map(shownAt))).every((name) => name === 'renewed member'),
      90_000,
    )
    await allWrite()
    await first.leave()
    // Stop trusting the old CA, and change the secret.
    const ca = String(renewedTls.ca).slice(String(memberTls.ca).length + 1)
    give({ ...renewedTls, ca })
    for (const secret of [['next', 'current'], 'next']) {
      for (const member of members) {
        await member.stop()
        await member.start(secret)
        await allWrite()
      }
    }

    const results = (await Promise.all(members.map((member) => member.results()))).flat()
    await using coord = await joinEnsemble({ ...observer, secret: 'next', tls: { ...renewedTls, ca } })
    const { children } = await coord.getChildren('/written', { consistency: 'linearizable' })
    const found = new Set(children.map((name) => `/written/${name}`))
    const written = results.flatMap((result) => result.written)
    assert.ok(written.length > 100, `${written.length} writes`)
    assert.deepEqual(
      written.filter((path) => !found.has(path)),
      [],
    )
    assert.deepEqual(
      results.flatMap(({ failures }) => failures),
      [],
    )
    const warnings = results.flatMap((result) => result.warnings)
    assert.deepEqual(
      warnings.filter((text) => /rejected|certificate|tls/.test(text)),
      [],
    )
  })
})
