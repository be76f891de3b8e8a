/** PID-based liveness detection for systems with a single process table, such as macOS and Windows. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { copyFileSync, existsSync, readFileSync, renameSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  createLivenessFile,
  type LivenessFile,
  livenessFileOf,
  removeLivenessFile,
  watchLivenessFile,
} from '../../../../lib/runtime/liveness/liveness-file.ts'
import { SystemClock } from '../../../../lib/runtime/time/system-clock.ts'
import { until } from '../../../integration/sockets/fixture.ts'
import { Children } from '../../../support/children.ts'
import { folderFor } from '../../../support/temp-folder.ts'

describe('PID-file liveness detection', () => {
  const clock = new SystemClock()
  const directory = folderFor('each')

  /** Creates a liveness file for this process and overrides some of its fields. */
  function lifeWith(changes: object = {}): LivenessFile {
    const file = livenessFileOf(createLivenessFile(directory.path) ?? '', directory.path)
    assert.ok(file !== undefined)
    const content = JSON.parse(readFileSync(file.path, 'utf8')) as object
    writeFileSync(file.path, JSON.stringify({ ...content, ...changes }))
    return file
  }

  const firstState = (file: LivenessFile): Promise<string> =>
    new Promise((resolve) => {
      const stop = watchLivenessFile(file, clock, (state) => {
        stop()
        resolve(state)
      })
    })

  it('reports a process as dead only after it has exited @slow', async () => {
    await using children = new Children()
    const child = children.add(spawn(process.execPath, ['--eval', 'setInterval(() => {}, 1000)']))
    const found: string[] = []
    watchLivenessFile(lifeWith({ pid: child.pid }), clock, (state) => found.push(state))
    await until('it is seen', () => found.length > 0)
    if (process.platform !== 'win32') child.kill('SIGSTOP')
    assert.deepEqual(found, ['alive'])
    child.kill('SIGKILL')
    await until('the death is proven', () => found.length > 1)
    assert.deepEqual(found, ['alive', 'dead'])
  })

  it('does not trust a file that was copied, written on another machine or written before a reboot', async () => {
    const { startedAt } = JSON.parse(readFileSync(lifeWith().path, 'utf8')) as { startedAt: number }
    // No process has this PID.
    const pid = 2 ** 30
    assert.equal(await firstState(lifeWith({ pid })), 'dead')
    assert.equal(await firstState(lifeWith({ pid, host: 'another' })), 'unseen')
    assert.equal(await firstState(lifeWith({ pid, startedAt: startedAt - 60_000 })), 'unseen')
    const copied = lifeWith({ pid })
    copyFileSync(copied.path, `${copied.path}-copy`)
    renameSync(`${copied.path}-copy`, copied.path)
    assert.equal(await firstState(copied), 'unseen')
    const removed = lifeWith({ pid })
    removeLivenessFile(removed)
    assert.equal(await firstState(removed), 'unseen')
  })

  it('keeps the file of a crashed process when the next process starts, however long the first had run', () => {
    const dead = lifeWith({ pid: 2 ** 30 })
    utimesSync(dead.path, 0, 0)
    lifeWith()
    assert.ok(existsSync(dead.path))
  })

  it('rejects malformed process identifiers, including path traversal attempts', () => {
    const name = '0'.repeat(32)
    assert.equal(livenessFileOf(`file-${name}:1.a`, '/tmp')?.path, join('/tmp', `coord-process-${name}`))
    for (const text of ['', name, `file-${name}`, `file-../${name}:1.a`, `file-${name}:/`, `file-${name}:1.a\n`])
      assert.equal(livenessFileOf(text, '/tmp'), undefined)
    assert.equal(createLivenessFile(directory.at('missing')), undefined)
  })
})
