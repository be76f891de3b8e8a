/** Founders in processes of their own, with stores in folders that the tests move away or fill (moved-app.ts). */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const app = fileURLToPath(new URL('./moved-app.ts', import.meta.url))

/** Its folder is a small disk of its own, which only this process sees. */
const onDisk = (size: string): readonly string[] => [
  '--mount',
  'sh',
  '-c',
  `mount -t tmpfs -o size=${size} tmpfs "$DIRECTORY" && exec ${process.execPath} --import tsx "$0"`,
]

interface Told {
  readonly warning?: string
  readonly read?: string
  readonly joined?: string
}

export class Founder {
  readonly child: ChildProcess
  readonly warnings: string[] = []

  /** `diskSize`: that of a disk of its own, for example 24m. Mounting needs a privileged user. */
  constructor(folder: string, ports: readonly number[], index: number, diskSize?: string) {
    const PEERS = ports.map((port) => `ws://127.0.0.1:${port}`).join()
    const own = { NAME: `orders-${index}`, PORT: `${ports[index]}`, DIRECTORY: join(folder, `orders-${index}`) }
    const env = { ...process.env, PEERS, COORD_SECRET: 'of the test', ...own }
    const started =
      diskSize === undefined
        ? { execArgv: ['--import', 'tsx'] }
        : { execPath: 'unshare', execArgv: [...onDisk(diskSize)] }
    this.child = fork(app, { env, ...started })
    this.child.on('message', ({ warning }: Told) => {
      if (warning !== undefined) this.warnings.push(warning)
    })
  }

  async told(what: keyof Told): Promise<string> {
    for (;;) {
      const [message] = (await once(this.child, 'message')) as [Told]
      if (message[what] !== undefined) return message[what]
    }
  }

  /** Writes a value, or reads after all writes if it is empty. */
  async ask(value: string): Promise<string> {
    this.child.send(value)
    return this.told('read')
  }
}
