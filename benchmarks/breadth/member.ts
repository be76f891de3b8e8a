/** Starts the durable member of a measurement. */
import { join } from 'node:path'
import type { Coord } from 'embedded-coord'

/** The timeouts outlast the preparation of a large input on a busy machine. */
export const clientOptions = { valueEncoding: 'json', sessionTimeoutMs: 120_000, requestTimeoutMs: 120_000 } as const

export const shareIn = (folder: string): string => join(folder, 'share')

export const storeIn = (folder: string): string => join(folder, 'store')

/** The first process that calls this hosts the shared member. */
export async function joinShared(folder: string): Promise<Coord<unknown>> {
  const { joinEnsemble } = await import('embedded-coord')
  return joinEnsemble({ share: shareIn(folder), ...clientOptions })
}

export async function embedMember(folder: string): Promise<Coord<unknown>> {
  const { joinEnsemble } = await import('embedded-coord')
  const { FileStorage } = await import('embedded-coord/adapters/storage-file')
  return joinEnsemble({ name: 'one', storage: new FileStorage(storeIn(folder)), ...clientOptions })
}
