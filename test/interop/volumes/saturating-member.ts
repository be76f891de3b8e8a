/**
 * A member that overwrites its values as fast as it can, and submits jobs beyond the disk budget. Each value starts with a
 * counter. The member reports the counters that it finds, each acknowledged write, and each failure.
 */
import { randomBytes } from 'node:crypto'
import { subscribe } from 'node:diagnostics_channel'
import { hasCode } from '../../../lib/base/errors.ts'
import { type JoinOptions, joinEnsemble, setWarningHandler } from '../../../lib/index.ts'
import { until } from '../../support/until.ts'
import { createStorage } from './storage.ts'

export interface Saturation {
  readonly options: JoinOptions
  readonly paths: readonly string[]
  readonly valueBytes: number
  /** The number of values of all members. */
  readonly valueCount: number
}

export type Report =
  | { readonly kind: 'found' | 'written'; readonly path: string; readonly counter: number }
  | { readonly kind: 'rejected' }
  | { readonly kind: 'failed'; readonly reason: string }

const { options, paths, valueBytes, valueCount } = JSON.parse(process.argv[4] as string) as Saturation
const report = (message: Report): unknown => process.send?.(message)
process.on('disconnect', () => process.exit())
setWarningHandler(() => {})
subscribe('embedded-coord:storage', (event) => {
  const { type, reason } = event as { type: string; reason: string }
  if (type === 'failed' || type === 'repairing') report({ kind: 'failed', reason })
})
const patience = { sessionTimeoutMs: 120_000, requestTimeoutMs: 120_000, joinTimeoutMs: 120_000 }
const coord = await joinEnsemble({ ...options, ...patience, storage: createStorage(), valueEncoding: 'view' })

function valueWith(counter: number): Buffer {
  const value = randomBytes(valueBytes)
  value.writeUInt32BE(counter)
  return value
}

async function overwrite(path: string): Promise<never> {
  let counter = Buffer.from((await coord.getData(path)).data ?? []).readUInt32BE()
  report({ kind: 'found', path, counter })
  for (;;) {
    await coord.setData(path, valueWith(++counter))
    report({ kind: 'written', path, counter })
  }
}

async function submit(): Promise<never> {
  for (;;) {
    try {
      await coord.jobs('mails').submit(randomBytes(100_000))
    } catch (error) {
      if (!hasCode(error, 'COORD_QUOTA_EXCEEDED')) throw error
      report({ kind: 'rejected' })
    }
  }
}

for (const path of paths) if ((await coord.exists(path)) === undefined) await coord.create(path, valueWith(0))
const countValues = async (): Promise<number> =>
  (await coord.getChildren('/')).children.filter((name) => name.startsWith('value-')).length
await until('all members have created their values', async () => (await countValues()) === valueCount)
await Promise.all([...paths.map(overwrite), ...Array.from({ length: 10 }, submit)])
