/** Replicas with a bootstrap lease and an in-memory archive, on a virtual clock and network. */
import assert from 'node:assert/strict'
import { runPage } from '../../lib/base/paged-call.ts'
import type { JoinOptions } from '../../lib/index.ts'
import type { Archive } from '../../lib/ports/index.ts'
import type { VirtualProcess } from '../../lib/testing/process.ts'
import type { WorldOptions } from '../../lib/testing/world.ts'
import { type Replica, Replicas } from './replicas.ts'
import type { LeaseCallFault } from './virtual-lease.ts'

export type ArchiveCall = 'put' | 'get' | 'list' | 'delete'

export class ArchivedReplicas extends Replicas {
  /** The store of the replicas that start from now on, or undefined to start them without the option. */
  objects: Map<string, Uint8Array> | undefined = new Map()
  faultOf: (process: string, call: ArchiveCall, name: string) => LeaseCallFault | undefined = () => undefined

  /** If set, a listing takes this many requests. */
  pages: number | undefined

  constructor(options: Partial<WorldOptions> = {}) {
    const self: { current?: ArchivedReplicas } = {}
    super({
      ...options,
      join: { replaceAfterMs: 6000, sessionTimeoutMs: 3000, ...options.join },
      optionsOf: (process) => (self.current as ArchivedReplicas).#optionsOf(process),
    })
    self.current = this
  }

  get names(): string[] {
    return [...(this.objects?.keys() ?? [])].filter((name) => !name.startsWith('probe'))
  }

  deleteObjects(matches: (name: string) => boolean): void {
    for (const name of this.names.filter(matches)) this.objects?.delete(name)
  }

  async close(...replicas: readonly Replica[]): Promise<void> {
    await this.until(Promise.all(replicas.map(({ coord }) => coord.close())))
  }

  #optionsOf(process: VirtualProcess): JoinOptions {
    const { objects } = this
    if (objects === undefined) return {}
    const call = <T>(kind: ArchiveCall, name: string, perform: () => T): Promise<T> => {
      const { requestMs = 10, replyMs = 10, failure } = this.faultOf(process.name, kind, name) ?? {}
      return new Promise((resolve, reject) => {
        if (failure === 'dropped') return
        this.world.scheduler.schedule(requestMs, () => {
          const result = failure === 'rejected' ? undefined : { value: perform() }
          const reply = (): void => (result === undefined ? reject(new Error('access denied')) : resolve(result.value))
          this.world.scheduler.schedule(replyMs, () => process.enter('input', reply))
        })
      })
    }
    const archive: Archive = {
      description: 'a virtual archive',
      put: (name, bytes) => call('put', name, () => void objects.set(name, Uint8Array.from(bytes))),
      get: (name) => call('get', name, () => objects.get(name)?.slice()),
      list: async (signal) => {
        const list = (): Promise<string[]> => call('list', '', () => [...objects.keys()])
        if (this.pages === undefined) return list()
        for (let page = 1; page < this.pages; page += 1) await runPage(signal, list)
        return runPage(signal, list)
      },
      delete: (name) => call('delete', name, () => void objects.delete(name)),
    }
    return { archive }
  }
}

export const confirm = (replicas: ArchivedReplicas, { coord }: Replica, path: string): Promise<unknown> =>
  replicas.until(coord.durably(() => coord.create(path, 1)))
export const has = async (replicas: ArchivedReplicas, { coord }: Replica, path: string): Promise<boolean> =>
  Boolean(await replicas.until(coord.exists(path)))
export const failPuts = (replicas: ArchivedReplicas, failure: 'rejected' | 'dropped' = 'rejected'): void => {
  replicas.faultOf = (_, call) => (call === 'put' ? { failure } : undefined)
}
export const heal = (replicas: ArchivedReplicas): void => {
  replicas.faultOf = () => undefined
}

/** Runs one replica that confirms a write and closes. Returns the lease record that it leaves. */
export async function writeAndClose(replicas: ArchivedReplicas, path: string): Promise<string | undefined> {
  const replica = await replicas.join()
  await confirm(replicas, replica, path)
  await replicas.close(replica)
  return replicas.lease.text
}

export async function expectRefusal(replicas: ArchivedReplicas, reason: RegExp, options = {}): Promise<Replica> {
  const replica = await replicas.start(options)
  await replicas.advance(20_000)
  assert.equal(replica.coord.member.role, 'looking')
  assert.match(replica.coord.explain().reason, reason)
  return replica
}
