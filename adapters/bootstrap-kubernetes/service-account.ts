/** Reads the service account credentials that the kubelet mounts into a pod. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf } from '../../lib/base/errors.ts'
import { textOfFile } from '../../lib/base/text-file.ts'

export const podAccountDirectory = '/var/run/secrets/kubernetes.io/serviceaccount'

/**
 * Reads one file of a service account. The read is synchronous, because an application that saturates libuv's thread
 * pool must not delay lease renewals. The files are small, and the kubelet keeps them on a tmpfs.
 */
export function readAccountFile(directory: string, file: 'token' | 'ca.crt' | 'namespace'): string {
  const path = join(directory, file)
  try {
    const text = textOfFile(readFileSync(path)).trim()
    if (text === '') throw new Error('the file is empty')
    return text
  } catch (cause) {
    throw new Error(
      `cannot read the service account file ${path} (${messageOf(cause)}): set automountServiceAccountToken: true in the pod spec`,
      { cause },
    )
  }
}
