/** Lets tests change the thresholds. Load this file with `--import`, after tsx and before the library. */
import Module, { register } from 'node:module'
import { isMainThread } from 'node:worker_threads'
import { initialize, withSetters } from './hooks.js'
import type { Thresholds } from './index.ts'
import { smallLimits, smallValues } from './table.ts'

const updates: (() => void)[] = []

const thresholds: Thresholds = {
  isSmall: (_, isLimit) => !isLimit && process.env['THRESHOLDS'] === 'small',
  connected: new Set(),
  connect(file, name, usual, set) {
    const limit = smallLimits[file]?.[name]
    const small = limit ?? smallValues[file]?.[name]
    const update = () => set(thresholds.isSmall(`${file} ${name}`, limit !== undefined) ? small : usual)
    thresholds.connected.add(`${file} ${name}`)
    updates.push(update)
    update()
  },
  update() {
    for (const update of updates) update()
  },
}

if (isMainThread) {
  Reflect.set(globalThis, Symbol.for('thresholds'), thresholds)
  const files = Object.keys({ ...smallValues, ...smallLimits })
  const data = Object.fromEntries(
    files.map((file) => [file, Object.keys({ ...smallValues[file], ...smallLimits[file] })]),
  )
  register('./hooks.js', import.meta.url, { data })
  // mocha loads tests with `require`, which bypasses those hooks.
  initialize(data)
  const compile = Reflect.get(Module.prototype, '_compile')
  Reflect.set(Module.prototype, '_compile', function (this: Module, source: string, path: string, ...rest: unknown[]) {
    return compile.call(this, withSetters(source, path), path, ...rest)
  })
}
