/** Runs the shop in real processes, with stores on disk, and ends them with `kill -9`. */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, lstatSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { verifySnapshot } from '../../../lib/index.ts'
import { built } from '../../support/bundle.ts'
import { ask, Children, kill, startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import type { Book, Fact } from './book.ts'
import type { ProcessSettings, Request } from './process.ts'
import type { ShopSettings } from './shop.ts'
import type { Site } from './site.ts'

type Usage = Record<'heap' | 'buffers' | 'descriptors', number>

const call = async <T>(child: ChildProcess, method: Request[0], argument = ''): Promise<T> =>
  (await ask<{ result: T }>(child, [method, argument])).result

export async function openRealSite(book: Book, shop: ShopSettings, store: ProcessSettings['store']): Promise<Site> {
  const [program, ports] = [await built('test/simulation/shop/process.ts'), await freePorts(3)]
  const folder = new TempFolder()
  const children = new Children()
  const processes: { readonly name: string; readonly child: ChildProcess }[] = []
  const processAt = (index: number) => processes[index] as (typeof processes)[number]
  let onExit = (_error: Error): void => {}
  const exited = new Promise<never>((_, reject) => {
    onExit = reject
  })
  exited.catch(() => {})
  mkdirSync(folder.at('stores'))

  let position = 0
  const readFacts = (): void => {
    const bytes = readFileSync(folder.at('facts'))
    const end = bytes.lastIndexOf('\n') + 1
    for (const line of bytes.toString('utf8', position, end).split('\n').slice(0, -1))
      book.note(...(JSON.parse(line) as [string, Fact]))
    position = end
  }

  return {
    async start(index, name) {
      const settings: ProcessSettings = { ...shop, store, folder: folder.path, ports, index, name }
      const child = children.add(startProgram(program, [JSON.stringify(settings)]))
      processes[index] = { name, child }
      child.on('error', onExit).on('exit', (code) => child.killed || onExit(new Error(`${name} exited with ${code}`)))
      await once(child, 'message')
      return {
        populate: () => call(child, 'populate'),
        work: () => call(child, 'work'),
        rest: () => call(child, 'rest'),
        close: () => call(child, 'close'),
        audit: () => call(child, 'audit'),
      }
    },
    async kill(index) {
      const { name, child } = processAt(index)
      appendFileSync(folder.at('facts'), `${JSON.stringify([name, ['died']])}\n`)
      await kill(child)
    },
    now: Date.now,
    wait: sleep,
    skip: sleep,
    until: (promise) => Promise.race([promise, exited]),
    async measure() {
      readFacts()
      await Promise.race([call(processAt(0).child, 'backUp', folder.at('backup')), exited])
      await verifySnapshot(folder.at('backup'))
      const usages = await Promise.all(processes.map(({ child }) => call<Usage>(child, 'measure')))
      const total = (key: keyof Usage): number => usages.reduce((sum, usage) => sum + usage[key], 0)
      const sizes = readdirSync(folder.at('stores'), { recursive: true, encoding: 'utf8' }).map(
        (name) => lstatSync(folder.at('stores', name), { throwIfNoEntry: false })?.size ?? 0,
      )
      const storesMiB = sizes.reduce((sum, size) => sum + size, 0) / 2 ** 20
      return {
        heapMiB: total('heap'),
        buffersMiB: total('buffers'),
        descriptors: total('descriptors'),
        files: sizes.length,
        storesMiB,
      }
    },
    async [Symbol.asyncDispose]() {
      await children[Symbol.asyncDispose]()
      folder[Symbol.dispose]()
    },
  }
}
