/** Downloads a snapshot from a remote member, and writes it atomically to a local file. */
import type { FileHandle } from 'node:fs/promises'
import {
  type SnapshotFileOptions,
  type SnapshotInfo,
  snapshotFailure,
  verifySnapshotFile,
} from '../runtime/store/snapshot-file.ts'
import { writeOutputFile } from '../system/output-file.ts'
import type { TimedOperatorCall } from './server.ts'

/** The timeout for taking the snapshot, which allows for a large tree and a slow disk. */
const takeTimeoutMs = 600_000
const pieceTimeoutMs = 30_000

export async function fetchSnapshot(
  request: TimedOperatorCall,
  file: string,
  { signal, onProgress }: SnapshotFileOptions = {},
): Promise<SnapshotInfo> {
  await request(takeTimeoutMs, 'openSnapshot')
  signal?.throwIfAborted()
  const download = async (handle: FileHandle, path: string): Promise<SnapshotInfo> => {
    for (let offset = 0; ; ) {
      const piece = await request(pieceTimeoutMs, 'readSnapshot', offset)
      signal?.throwIfAborted()
      // An empty chunk marks the end of the download. Verify the downloaded file instead of trusting the snapshot
      // metadata that the member reported.
      if (piece.length === 0) return verifySnapshotFile(path, { signal, onProgress })
      await handle.writeFile(piece)
      offset += piece.length
    }
  }
  try {
    return await writeOutputFile(file, download, signal)
  } catch (error) {
    throw snapshotFailure(error, `the snapshot could not be written to ${file}`, signal)
  }
}
