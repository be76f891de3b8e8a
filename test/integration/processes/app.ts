/**
 * An application process for the kill tests: a member on a real socket, controlled by its parent over IPC. The `write`
 * command makes numbered writes and reports each acknowledgement until the `stop` command arrives.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { ClassicLevel } from 'classic-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type Coord, type JoinOptions, joinEnsemble } from '../../../lib/index.ts'

type Command =
  | {
      readonly type: 'join'
      readonly name: string
      readonly port: number
      readonly peers: string[]
      readonly dir?: string
      readonly store?: 'level' | 'file'
    }
  | { readonly type: 'write'; readonly paceMs?: number }
  | { readonly type: 'stop' | 'role' | 'list' | 'close' }

let coord: Coord<string> | undefined
let writing = false
/** The write loop. It resolves once its last in-flight write has settled. */
let writer: Promise<void> = Promise.resolve()

const tell = (message: object): void => {
  process.send?.(message)
}

async function write(member: Coord<string>, paceMs: number): Promise<void> {
  for (let number = 0; writing && member.state !== 'closed'; number++) {
    const value = `${member.member.name}-${process.pid}-${number}`
    try {
      const path = await member.create('/log/n-', value, { mode: 'persistent-sequential', parents: true })
      tell({ acknowledged: value, path })
    } catch {
      // The write was not acknowledged, but it may still have been applied.
    }
    if (paceMs > 0) await sleep(paceMs)
  }
}

process.on('message', (command: Command) => {
  void perform(command).then(tell, (error: unknown) => tell({ done: command.type, error: String(error) }))
})
process.on('disconnect', () => process.exit())

async function perform(command: Command): Promise<object> {
  if (command.type === 'join') {
    const { name, port, peers, dir, store } = command
    // Small log segments, so that the test spans several segments.
    const opened = (path: string): JoinOptions['storage'] =>
      store === 'file' ? new FileStorage(path, { segmentBytes: 0x1_0000 }) : new ClassicLevel(path)
    const storage = dir === undefined ? 'memory' : opened(dir)
    coord = await joinEnsemble({
      name,
      listen: { port },
      peers,
      valueEncoding: 'utf8',
      requestTimeoutMs: 3000,
      // Shorter than the parent's timeout, because the join error explains the cause.
      joinTimeoutMs: 50_000,
      storage,
    })
    const { member } = coord
    const tellLeading = (): void => {
      if (member.role === 'leader') tell({ leads: { id: member.id, epoch: member.epoch } })
    }
    member.on('role', tellLeading)
    tellLeading()
    return { done: 'join' }
  }
  const member = coord as Coord<string>
  switch (command.type) {
    case 'write':
      writing = true
      writer = write(member, command.paceMs ?? 0)
      return { done: 'write' }
    case 'stop':
      writing = false
      // The parent must have received every acknowledgement before it compares the data.
      await writer
      return { done: 'stop' }
    case 'role':
      return { done: 'role', role: member.member.role, state: member.state }
    case 'list': {
      await member.sync()
      const { children } = await member.getChildren('/log')
      const data = await Promise.all(children.map(async (child) => (await member.getData(`/log/${child}`)).data))
      return { done: 'list', entries: children.map((child, index) => [`/log/${child}`, data[index]]) }
    }
    case 'close':
      await member.close()
      return { done: 'close' }
  }
}
