/** The store that the arguments of a test program name. */
import { ClassicLevel } from 'classic-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { levelStorage } from '../../../adapters/storage-level/index.ts'
import type { Storage } from '../../../lib/ports/index.ts'

export const volume = process.argv[2] as string
export const kind = process.argv[3] as string

export function createStorage(): Storage {
  const directory = `${volume}/coord`
  return kind === 'FileStorage' ? new FileStorage(directory) : levelStorage(new ClassicLevel(directory))
}
