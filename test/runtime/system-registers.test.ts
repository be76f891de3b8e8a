import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { zxidFrom } from '../../lib/core/zab/zxid.ts'
import type { Register } from '../../lib/runtime/machine/registers.ts'
import { SystemRegisters } from '../../lib/runtime/machine/system-registers.ts'
import { folderFor } from '../temp-folder.ts'

const holder = { session: '7', timeoutMs: 4000, owner: 'a', proof: 'b' }
const register: Register = { places: ['port 7400'], cluster: 'c', zxid: zxidFrom(5n), holders: [holder] }

describe('registers in files', () => {
  const folder = folderFor('each')
  let directories: string[]

  beforeEach(() => {
    directories = ['first', 'second'].map((name) => folder.at(name))
    for (const directory of directories) mkdirSync(directory)
  })

  it('tell the next process who holds something, since when, and by which entry', () => {
    const first = new SystemRegisters(directories)
    const own = first.begin()
    own.write({ ...register, holders: [] })
    own.write(register)
    assert.deepEqual(first.find(), [])
    const [found] = new SystemRegisters(directories).find()
    const { places, cluster, zxid, holders, ageMs = -1 } = found ?? {}
    assert.deepEqual({ places, cluster, zxid, holders }, register)
    assert.ok(ageMs >= 0)
    assert.equal(found?.isRenewed(), false)
    own.write(register)
    assert.equal(found?.isRenewed(), true)
    own.remove()
    assert.deepEqual(new SystemRegisters(directories).find(), [])
  })

  it('are removed by the next process that looks, when no process counts on them', async () => {
    new SystemRegisters(directories).begin().write({ ...register, holders: [{ ...holder, timeoutMs: 1 }] })
    await new Promise((resolve) => setTimeout(resolve, 100))
    assert.deepEqual(new SystemRegisters(directories).find(), [])
    assert.deepEqual(readdirSync(directories[0] ?? ''), [])
  })

  it('are in the next directory if the first one takes nothing, and wait for no pipe of another user', () => {
    const [first = '', second = ''] = directories
    const pipe = join(first, 'coord-holders-.0')
    execFileSync('mkfifo', [pipe])
    assert.deepEqual(new SystemRegisters(directories).find(), [])
    rmSync(first, { recursive: true })
    const registers = new SystemRegisters(directories)
    writeFileSync(first, '')
    registers.begin().write(register)
    assert.equal(readdirSync(second).length, 1)
  })

  it('count only when they are whole', () => {
    const broken = join(directories[0] ?? '', 'coord-holders-.1')
    for (const text of ['null', '{"places":["port 7400"],"clock":"","at":0}', '{"places":']) {
      writeFileSync(broken, text)
      assert.deepEqual(new SystemRegisters(directories).find(), [])
    }
    assert.equal(readdirSync(directories[0] ?? '').length, 1)
    utimesSync(broken, 1, 1)
    new SystemRegisters(directories).find()
    assert.equal(readdirSync(directories[0] ?? '').length, 0)
  })
})
