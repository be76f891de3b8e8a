/** Tests the browser bundle of `embedded-coord/client`. */

import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { gzipSync } from 'node:zlib'
import { bundleClient } from '../../../../adapters/clients/browser/bundle.ts'
import { base64Of, bytesOfBase64 } from '../../../../adapters/clients/browser/bytes.ts'
import { EventEmitter as PageEmitter } from '../../../../adapters/clients/browser/events.ts'

const KiB = 1024

describe('the browser client', () => {
  it('has no Node.js dependencies, and loads CBOR lazily', async () => {
    // esbuild's `define` renames only references to these globals, not properties or strings.
    const globals = ['process', 'Buffer', 'setImmediate', 'global', 'require', '__dirname']
    const define = Object.fromEntries(globals.map((name) => [name, `ofNode_${name}`]))
    const { metafile, outputFiles = [] } = await bundleClient({ outdir: 'dist/browser', write: false, define })
    const loaded = new Set<string>()
    const load = (path: string): void => {
      loaded.add(path)
      const imports = metafile.outputs[path]?.imports ?? []
      for (const { path: next, kind } of imports) if (kind === 'import-statement' && !loaded.has(next)) load(next)
    }
    load('dist/browser/client.js')
    const files = outputFiles.filter(({ path }) => [...loaded].some((one) => basename(one) === basename(path)))
    assert.equal(files.length, loaded.size)
    assert.deepEqual(
      files.flatMap(({ text }) => text.match(/ofNode_\w+/g) ?? []),
      [],
    )
    const inputs = [...loaded].flatMap((path) => Object.keys(metafile.outputs[path]?.inputs ?? {}))
    assert.deepEqual(
      inputs.filter((input) => /cbor-x/.test(input)),
      [],
    )
    const bytes = files.reduce((sum, { contents }) => sum + gzipSync(contents).length, 0)
    const [, documented] =
      /roughly (\d+) KiB with gzip/.exec(readFileSync('docs/guides/remote-clients.md', 'utf8')) ?? []
    assert.ok(
      Math.abs(bytes / KiB / Number(documented) - 1) < 0.05,
      `the manual is out of date: ${bytes} bytes with gzip`,
    )
  })

  it('provides an event emitter that behaves like Node’s EventEmitter', () => {
    const log = (emitter: Pick<EventEmitter, 'on' | 'once' | 'off' | 'emit' | 'listenerCount' | 'eventNames'>) => {
      const heard: unknown[] = []
      const hear = (value: unknown): void => void heard.push(value)
      emitter.on('a', hear).on('a', hear).once('a', hear)
      emitter.once('a', () => emitter.off('a', hear))
      heard.push(emitter.listenerCount('a'), emitter.emit('a', 1), emitter.listenerCount('a'))
      heard.push(emitter.emit('a', 2), emitter.emit('b'), emitter.eventNames())
      emitter.once('b', hear).off('b', hear)
      heard.push(emitter.emit('b', 3), emitter.eventNames())
      assert.throws(() => emitter.emit('error', new Error('none hears it')), /none hears it/)
      return heard
    }
    assert.deepEqual(log(new PageEmitter() as unknown as EventEmitter), log(new EventEmitter()))
  })

  it('encodes and decodes base64 like Node.js', () => {
    const bytes = new Uint8Array(100_000).map((_, index) => index * 7)
    assert.equal(base64Of(bytes), Buffer.from(bytes).toString('base64'))
    assert.deepEqual(bytesOfBase64(base64Of(bytes)), bytes)
  })
})
