/** The program of a real shop process. It appends its facts to a file that all processes share. */
import { existsSync, openSync, readdirSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClassicLevel } from 'classic-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { memoryHeld } from '../../../benchmarks/growth/memory.ts'
import { type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import type { Fact } from './book.ts'
import { faultyWarning, Shop, type ShopSettings } from './shop.ts'
import type { ShopCalls } from './site.ts'

export interface ProcessSettings extends ShopSettings {
  readonly store: 'files' | 'level' | 'share'
  readonly folder: string
  readonly ports: readonly number[]
  readonly index: number
  readonly name: string
}

export type Request = readonly [method: keyof ShopCalls | 'backUp' | 'measure', argument: string]

const settings: ProcessSettings = JSON.parse(process.argv[2] as string)
const { store, folder, ports, index, name } = settings
const facts = openSync(join(folder, 'facts'), 'a')
const note = (...fact: Fact): void => void writeSync(facts, `${JSON.stringify([name, fact])}\n`)

process.on('disconnect', () => process.exit())
process.removeAllListeners('warning').on('warning', (warning: NodeJS.ErrnoException) => {
  if (faultyWarning.test(`${warning.code} ${warning.name}`)) note('fault', warning.message)
})

function placeOf(directory: string): JoinOptions {
  if (store === 'share') return { share: join(folder, 'stores', 'shared') }
  return {
    name: `m${index}`,
    listen: { host: '127.0.0.1', port: ports[index] as number },
    peers: ports.map((port) => `ws://127.0.0.1:${port}`),
    storage: store === 'files' ? new FileStorage(directory) : new ClassicLevel(directory),
  }
}

async function measure(): Promise<object> {
  return { ...(await memoryHeld()), descriptors: existsSync('/dev/fd') ? readdirSync('/dev/fd').length : 0 }
}

const coord = await joinEnsemble({
  ...placeOf(join(folder, 'stores', `m${index}`)),
  valueEncoding: 'json',
  onWaiting: () => {},
})
const shop = new Shop(coord, name, settings, { note, sleep, now: Date.now })
await shop.start()
// A rejection ends the process, and with it the run.
process.on('message', ([method, argument]: Request) => {
  void (method === 'measure' ? measure() : shop[method](argument)).then((result) => process.send?.({ result }))
})
process.send?.('ready')
