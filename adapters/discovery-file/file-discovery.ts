/**
 * Implements the `Discovery` interface with a file that lists one address per line. Blank lines and `#` comments are
 * ignored.
 *
 * Every `find` rereads the file, so it may be replaced, relinked (as Kubernetes does with a ConfigMap) or temporarily
 * missing. Writers should replace the file atomically with a rename, because a partially written file lists only some
 * of the members.
 */

import { requireExact } from '../../lib/base/exact-text.ts'
import { textOfFile } from '../../lib/base/text-file.ts'
import type { Discovery } from '../../lib/ports/index.ts'
import { readFile } from '../../lib/system/disk.ts'

/**
 * Creates a `Discovery` that reads member addresses, one per line, from the file at `path`.
 * @throws `TypeError` if `path` is not a non-empty string.
 */
export function fileDiscovery(path: string): Discovery {
  if (typeof path !== 'string' || path === '')
    throw new TypeError('file must be the path of a file that lists peer addresses')
  requireExact('the file of peers', path)
  return {
    description: `file ${path}`,
    find: async (signal) => {
      const bytes = await readFile(path)
      signal.throwIfAborted()
      const text = textOfFile(bytes)
      const lines = text.split(/\r\n?|\n/).map((line) => line.replace(/#.*/, '').trim())
      return lines.filter((line) => line !== '')
    },
  }
}
