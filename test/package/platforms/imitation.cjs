/**
 * Makes a Linux process, its threads and its child processes see the behaviour of macOS: `node --require
 * ./test/package/platforms/imitation.cjs`. It models only documented behaviour and does not replace testing on a Mac.
 */
const { ChildProcess } = require('node:child_process')
const fs = require('node:fs')
const { syncBuiltinESMExports } = require('node:module')
const net = require('node:net')
const nodePath = require('node:path')
const workerThreads = require('node:worker_threads')

const failure = (code, what) => Object.assign(new Error(`${code}: ${what}`), { code })

/** Wraps a method so that the wrapper can fail the call or change its arguments or result. */
function replace(object, name, make) {
  const original = object[name]
  if (typeof original === 'function') object[name] = Object.assign(make(original), original)
}

// --- Files

const hidden = /^\/(?:proc|dev\/shm)(?:\/|$)/
const isHidden = (path) => typeof path === 'string' && hidden.test(path)
const missing = (path) => failure('ENOENT', `no such file or directory '${path}'`)

for (const name of Object.keys(fs)) {
  if (/^[A-Z_]/.test(name) || ['existsSync', 'constants', 'promises'].includes(name)) continue
  replace(
    fs,
    name,
    (original) =>
      function (path, ...rest) {
        if (!isHidden(path)) return original.call(this, path, ...rest)
        if (name.endsWith('Sync') || name.startsWith('create')) throw missing(path)
        return process.nextTick(rest.at(-1), missing(path))
      },
  )
}
replace(fs, 'existsSync', (original) => (path) => !isHidden(path) && original(path))
for (const name of Object.keys(fs.promises)) {
  replace(fs.promises, name, (original) => async (path, ...rest) => {
    if (isHidden(path)) throw missing(path)
    return original(path, ...rest)
  })
}

// Emulates O_EXLOCK with flock(2) semantics: the lock lasts as long as the file is open.
const exclusive = 0x20
const locks = new Map()
const listen = Reflect.get(net.Server.prototype, 'listen')
replace(fs, 'openSync', (original) => (path, flags, mode) => {
  if (typeof flags !== 'number' || (flags & exclusive) === 0) return original(path, flags, mode)
  const file = original(path, flags & ~exclusive, mode)
  const lock = net.createServer().on('error', () => {})
  listen.call(lock, { path: `\0locked-${fs.fstatSync(file).ino}`, exclusive: true }).unref()
  if (lock.listening) locks.set(file, lock)
  else {
    fs.closeSync(file)
    throw failure('EAGAIN', `open '${path}'`)
  }
  return file
})
replace(fs, 'closeSync', (original) => (file) => {
  locks.get(file)?.close()
  locks.delete(file)
  original(file)
})

// --- Sockets

const socketPathBytesMax = 103

/** Throws unless macOS accepts the socket path. */
function imitatedPath(path) {
  if (path.startsWith('\0') || Buffer.byteLength(path) > socketPathBytesMax) throw failure('EINVAL', `connect ${path}`)
  return path
}

const withPath = (first) => (typeof first === 'string' && !/^\d+$/.test(first) ? { path: first } : first)

replace(
  net.Server.prototype,
  'listen',
  (original) =>
    function (first, ...rest) {
      const options = withPath(first)
      if (typeof options?.path !== 'string') return original.call(this, first, ...rest)
      try {
        return original.call(this, { ...options, path: imitatedPath(options.path) }, ...rest)
      } catch (error) {
        process.nextTick(() => this.emit('error', error))
        return this
      }
    },
)

function connect(original) {
  return (first, ...rest) => {
    const options = withPath(first)
    if (typeof options?.path !== 'string' || options.port !== undefined) return original(first, ...rest)
    let path
    try {
      path = imitatedPath(options.path)
    } catch (error) {
      const socket = new net.Socket()
      process.nextTick(() => socket.destroy(error))
      return socket
    }
    return original({ ...options, path }, ...rest)
  }
}
replace(net, 'connect', connect)
replace(net, 'createConnection', connect)

// --- Processes

const preload = `--require ${__filename}`

// Force the preload, because the library starts some processes and threads without preloaded modules.
replace(
  ChildProcess.prototype,
  'spawn',
  (original) =>
    function (options) {
      const pairs = (options.envPairs ?? []).filter((pair) => !pair.startsWith('NODE_OPTIONS='))
      const { NODE_OPTIONS = '' } = process.env
      const nodeOptions = NODE_OPTIONS.includes(preload) ? NODE_OPTIONS : `${NODE_OPTIONS} ${preload}`
      const envPairs = [...pairs, `NODE_OPTIONS=${nodeOptions}`]
      return original.call(this, { ...options, envPairs })
    },
)
const { Worker } = workerThreads
workerThreads.Worker = class extends Worker {
  constructor(program, options = {}) {
    const execArgv = [...(options.execArgv ?? process.execArgv), '--require', __filename]
    super(program, { ...options, execArgv })
  }
}

// Packages with platform-specific binaries must keep using those of the real platform.
process.env.npm_config_platform = process.platform
process.env.ESBUILD_BINARY_PATH ??= nodePath.resolve(
  `node_modules/@esbuild/${process.platform}-${process.arch}/bin/esbuild`,
)

Object.defineProperty(process, 'platform', { value: 'darwin' })
syncBuiltinESMExports()
