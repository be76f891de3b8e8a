import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import fs, { mkdirSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { zxidFrom } from '../../../../lib/base/zxid.ts'
import type { HolderFile } from '../../../../lib/runtime/grace/holder-files.ts'
import { SystemHolderFiles } from '../../../../lib/runtime/grace/system-holder-files.ts'
import { until } from '../../../integration/sockets/fixture.ts'
import { capturedWarnings, failing } from '../../../support/system-faults.ts'
import { folderFor } from '../../../support/temp-folder.ts'

const holder = { session: '7', timeoutMs: 600_000, owner: 'a', proof: 'b' }
const register: HolderFile = { places: ['port 7400'], cluster: 'c', zxid: zxidFrom(5n), holders: [holder] }

describe('the files that record lock holders across restarts (SystemHolderFiles)', () => {
  const folder = folderFor('each')
  let directories: string[]

  beforeEach(() => {
    directories = ['first', 'second'].map((name) => folder.at(name))
    for (const directory of directories) mkdirSync(directory)
  })

  it("pass the lock holders, the file's age and the last zxid to the next process", () => {
    const first = new SystemHolderFiles(directories)
    const own = first.begin()
    own.write({ ...register, holders: [] })
    own.write(register)
    assert.deepEqual(first.find(), [])
    const [found] = new SystemHolderFiles(directories).find()
    const { places, cluster, zxid, holders, ageMs = -1 } = found ?? {}
    assert.deepEqual({ places, cluster, zxid, holders }, register)
    assert.ok(ageMs >= 0)
    assert.equal(found?.isRenewed(), false)
    own.write(register)
    assert.equal(found?.isRenewed(), true)
    own.remove()
    assert.deepEqual(new SystemHolderFiles(directories).find(), [])
  })

  it('are deleted during the next scan once all their lock holders have timed out', async () => {
    new SystemHolderFiles(directories).begin().write({ ...register, holders: [{ ...holder, timeoutMs: 1 }] })
    await until('the file has expired', () => new SystemHolderFiles(directories).find().length === 0)
    assert.deepEqual(readdirSync(directories[0] ?? ''), [])
  })

  it('are written to a fallback directory if the first directory is unwritable', () => {
    const [first = '', second = ''] = directories
    const pipe = join(first, 'coord-holders-.0')
    if (process.platform !== 'win32') execFileSync('mkfifo', [pipe])
    assert.deepEqual(new SystemHolderFiles(directories).find(), [])
    rmSync(first, { recursive: true })
    const holderFiles = new SystemHolderFiles(directories)
    writeFileSync(first, '')
    holderFiles.begin().write(register)
    assert.equal(readdirSync(second).length, 1)
  })

  /** Writes a holder file and returns its path. */
  function written(): string {
    const [first = ''] = directories
    new SystemHolderFiles(directories).begin().write(register)
    return join(first, readdirSync(first)[0] ?? '')
  }

  it('cause an error when they cannot be read, instead of being skipped or deleted', () => {
    utimesSync(written(), 1, 1)
    for (const name of ['readdirSync', 'lstatSync', 'openSync'] as const) {
      using _ = failing(fs, name, 'EMFILE', folder.path)
      assert.throws(() => new SystemHolderFiles(directories).find(), { code: 'EMFILE' }, name)
    }
    const [found] = new SystemHolderFiles(directories).find()
    using _ = failing(fs, 'openSync', 'EIO', folder.path)
    assert.equal(found?.isRenewed(), false)
  })

  it('are still found if a sandbox denies access to one of the search directories, and a warning is logged once', () => {
    written()
    using warnings = capturedWarnings()
    using _ = failing(fs, 'readdirSync', 'ERR_ACCESS_DENIED', directories[1] ?? '')
    for (const _attempt of [1, 2]) assert.equal(new SystemHolderFiles(directories).find().length, 1)
    assert.equal(warnings.messages.length, 1)
  })

  it('cause a warning if no directory is writable', () => {
    using warnings = capturedWarnings()
    using _ = failing(fs, 'writeFileSync', 'EROFS', folder.path)
    new SystemHolderFiles(directories).begin().write(register)
    assert.match(warnings.messages.join(), /cannot record lock holders.*EROFS/)
  })

  it('cause an error when a write fails transiently, for example with ENOSPC', () => {
    using _ = failing(fs, 'writeFileSync', 'ENOSPC', folder.path)
    assert.throws(() => new SystemHolderFiles(directories).begin().write(register), {
      code: 'ENOSPC',
      message: `cannot record lock holders in ${directories.join(' or ')}: ENOSPC: injected`,
    })
  })

  it('are recognized as updated even if they are rewritten within one clock tick', () => {
    const path = written()
    const [found] = new SystemHolderFiles(directories).find()
    const holders = [holder, { ...holder, session: '8' }]
    writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), holders }))
    assert.equal(found?.isRenewed(), true)
  })

  it('are discarded after a reboot, unless their writer could not read the boot id', function () {
    if (process.platform !== 'linux') this.skip()
    const path = written()
    const countWith = (clock: string): number => {
      writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), clock }))
      return new SystemHolderFiles(directories).find().length
    }
    assert.equal(countWith('orders-1 '), 1)
    assert.equal(countWith('00000000-0000-4000-8000-000000000000 '), 0)
  })

  it('are ignored if they are incomplete or malformed', () => {
    const broken = join(directories[0] ?? '', 'coord-holders-.1')
    for (const text of ['null', '{"places":["port 7400"],"clock":"","at":0}', '{"places":']) {
      writeFileSync(broken, text)
      assert.deepEqual(new SystemHolderFiles(directories).find(), [])
    }
    assert.equal(readdirSync(directories[0] ?? '').length, 1)
    utimesSync(broken, 1, 1)
    new SystemHolderFiles(directories).find()
    assert.equal(readdirSync(directories[0] ?? '').length, 0)
  })
})
