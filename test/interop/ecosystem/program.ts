/** Runs third-party programs, each with its own configuration and directory, and stops them when the test ends. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { until } from '../../integration/sockets/fixture.ts'
import { outputOf, stop } from '../../support/children.ts'

export interface NeighbourOptions {
  readonly program: string
  /**
   * The files to create in the program's directory, by name. `FOLDER` in their contents is replaced with the
   * directory's path.
   */
  readonly files: Readonly<Record<string, string>>
  readonly args: (folder: string) => readonly string[]
  /** The program is ready when this port accepts connections. */
  readonly port: number
}

export class Neighbour implements AsyncDisposable {
  readonly #folder: string
  readonly #child: ChildProcess

  private constructor(folder: string, child: ChildProcess) {
    this.#folder = folder
    this.#child = child
  }

  static async start({ program, files, args, port }: NeighbourOptions): Promise<Neighbour> {
    const folder = mkdtempSync(join(tmpdir(), `${program}-`))
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(folder, name), text.replaceAll('FOLDER', folder))
    const env = { ...process.env, HOME: folder }
    const child = spawn(program, args(folder), { stdio: ['ignore', 'pipe', 'pipe'], env })
    const neighbour = new Neighbour(folder, child)
    const said = outputOf(child)
    try {
      await until(`${program} listens`, async () => {
        assert.equal(child.exitCode, null, `${program} has ended: ${said()}`)
        return accepts(port)
      })
      return neighbour
    } catch (error) {
      await neighbour[Symbol.asyncDispose]()
      throw error
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await stop(this.#child, 'SIGTERM')
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

export function accepts(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1')
    const end = (isOpen: boolean): void => {
      socket.destroy()
      resolve(isOpen)
    }
    socket.once('connect', () => end(true))
    socket.once('error', () => end(false))
  })
}
