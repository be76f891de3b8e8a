/**
 * Machine-wide socket names that only one process can bind at a time. The kernel releases them when the process exits,
 * even after `kill -9`: abstract sockets on Linux and named pipes on Windows. Other platforms use socket files, which a
 * dead process leaves behind.
 *
 * No single form of an abstract address works on every runtime, so a process binds every form that its runtime
 * supports:
 *
 * | runtime                                          | padded with `_` | padded with NUL | unpadded                |
 * | ------------------------------------------------ | --------------- | --------------- | ----------------------- |
 * | Node.js 20                                       | yes             | yes             | no: it pads with NUL    |
 * | libuv 1.48 to 1.50 (Node.js 22.16, 24.0)         | yes             | no: EINVAL      | yes                     |
 * | later Node.js releases, Deno                     | yes             | yes             | yes                     |
 * | Bun, which accepts at most 107 bytes             | no: EINVAL      | no: EINVAL      | yes                     |
 *
 * These names lock stores, so no two runtimes may miss each other. Two processes without a common form, such as Node.js
 * 20 and Bun, can only detect each other in the kernel's socket table: see `hasUnreachableListener`.
 */
import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { commonFolder, isLinux, isWindows } from './platform.ts'

/** The size of `sun_path`: the maximum length of an abstract address, including its leading NUL. */
const abstractBytesMax = 108

type AddressForm = (name: string) => string

const unpadded: AddressForm = (name) => `\0embedded-coord/${name}`

/**
 * The padding variants of a Linux abstract socket address. Every process binds the variants in this order, so that a
 * race for a name has a single winner: the process that first binds the earliest variant that both processes support.
 */
const allForms: readonly AddressForm[] = [
  (name) => unpadded(name).padEnd(abstractBytesMax, '_'),
  (name) => unpadded(name).padEnd(abstractBytesMax, '\0'),
  unpadded,
]

let detectedForms: readonly AddressForm[] | undefined

/**
 * Returns the abstract address forms that this runtime can bind. If detection is inconclusive, returns all forms, so
 * that the caller's `listen` reports the underlying error.
 */
function supportedForms(): readonly AddressForm[] {
  detectedForms ??= detectForms()
  return detectedForms ?? allForms
}

/**
 * Detects the supported address forms by binding a random name in every form. A form is unsupported if the runtime
 * rejects it or normalizes it to a form that is already bound. Checking version numbers would not work: distributions
 * link Node.js against other libuv versions, and Bun and Deno report a libuv version that they do not use.
 */
function detectForms(): readonly AddressForm[] | undefined {
  const servers: Server[] = []
  const binds = (path: string): boolean => {
    const server = createServer().on('error', () => {})
    servers.push(server)
    return server.listen({ path, exclusive: true }).listening
  }
  const name = `probe-${randomUUID()}`
  try {
    const forms = allForms.filter((form) => binds(form(name)))
    // As a sanity check, bind one more socket using an address format that just worked. If even this bind fails, the
    // process has an unrelated problem such as EMFILE, so the detected list of formats is unreliable.
    return forms[0] !== undefined && binds(forms[0](`${name}-control`)) ? forms : undefined
  } catch {
    // The runtime's permission model denies sockets. The caller's `listen` will report the same error.
    return undefined
  } finally {
    for (const server of servers) server.close()
  }
}

/** The addresses that a process must bind, in this order, to own `name`. Only Linux has more than one. */
export function localAddresses(name: string): readonly string[] {
  return isLinux() ? supportedForms().map((form) => form(name)) : [localAddress(name)]
}

/**
 * Returns the address for `name` on platforms other than Linux: a named pipe on Windows, and a socket file elsewhere.
 * Socket files are placed in `commonFolder()`, whose path is short enough for the 103-byte socket path limit of macOS.
 */
export function localAddress(name: string): string {
  return isWindows() ? `\\\\.\\pipe\\embedded-coord-${name}` : join(commonFolder(), `embedded-coord-${name}`)
}

/** The `Flags` column of a listening socket in the kernel's socket table (`__SO_ACCEPTCON`). */
const listeningFlags = '00010000'

/**
 * Whether another process listens on `name` in an address form that this runtime can neither bind nor dial. Returns
 * undefined if the kernel's socket table is unreadable. Call this after binding `localAddresses(name)`, so that if two
 * processes race for the name, at least one detects the other.
 */
export function hasUnreachableListener(name: string): boolean | undefined {
  if (!isLinux()) return false
  const supported = supportedForms()
  // /proc/net/unix prints NUL bytes as `@`.
  const unreachable = allForms
    .filter((form) => !supported.includes(form))
    .map((form) => form(name).replaceAll('\0', '@'))
  if (unreachable.length === 0) return false
  let table: string
  try {
    table = readFileSync('/proc/self/net/unix', 'latin1')
  } catch {
    return undefined
  }
  return table.split('\n').some((row) => {
    if (!row.includes(name)) return false
    const [, , , flags, , , , address = ''] = row.trim().split(/ +/)
    return flags === listeningFlags && unreachable.includes(address)
  })
}

/** Connects to a local socket. Resolves to the connection, or to the error code if connecting fails. */
export function dial(path: string): Promise<Socket | string> {
  return new Promise((resolve) => {
    const connection = connect({ path })
    connection.once('connect', () => resolve(connection))
    // Keep this error listener after connecting, because the socket can still emit errors when it closes.
    connection.on('error', ({ code = 'unknown' }: NodeJS.ErrnoException) => resolve(code))
  })
}
