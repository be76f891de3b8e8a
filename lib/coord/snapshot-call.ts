/** Argument validation and error handling shared by `exportSnapshot` and `verifySnapshot`. */

import { asListener } from '../api/events/emit.ts'
import { checkOptions, textOf } from '../api/options/checks.ts'
import { withJson } from '../api/results.ts'
import type { SnapshotFileOptions, SnapshotInfo } from '../runtime/store/snapshot-file.ts'
import { throwIfAborted } from '../system/aborts.ts'
import { rejectUrl } from '../system/store-paths.ts'
import { traced } from '../system/traced.ts'

export async function snapshotCall(
  call: string,
  file: string,
  options: SnapshotFileOptions,
  perform: (file: string, options: SnapshotFileOptions) => Promise<SnapshotInfo>,
): Promise<SnapshotInfo> {
  if (typeof file !== 'string' || file === '')
    throw new TypeError(`file must be the path of a snapshot file, not ${textOf(file)}`)
  rejectUrl('file', file)
  checkOptions(call, options, ['signal', 'onProgress'])
  const { signal, onProgress } = options
  if (onProgress !== undefined && typeof onProgress !== 'function') throw new TypeError('onProgress must be a function')
  throwIfAborted(signal)
  try {
    return withJson(await perform(file, { signal, onProgress: asListener(onProgress) }))
  } catch (error) {
    throwIfAborted(signal)
    throw traced(error)
  }
}
