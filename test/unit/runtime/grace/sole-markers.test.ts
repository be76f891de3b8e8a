import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readdirSync, renameSync, writeFileSync } from 'node:fs'
import { SystemHolderFiles } from '../../../../lib/runtime/grace/system-holder-files.ts'
import { folderFor } from '../../../support/temp-folder.ts'

describe('the marker file of a member that alone forms a quorum', () => {
  const folder = folderFor('each')
  const files = (): SystemHolderFiles => new SystemHolderFiles([folder.at('missing'), folder.path])
  const deadPid = (): number => spawnSync(process.execPath, ['--version']).pid

  function leaveStaleMarker(): void {
    files().markSoleMember()
    const [name = ''] = readdirSync(folder.path)
    renameSync(folder.at(name), folder.at(name.replace(`-${process.pid}-`, `-${deadPid()}-`)))
  }

  it('counts until every member has removed its own', () => {
    for (const unmark of [files().markSoleMember(), files().markSoleMember()]) {
      assert.equal(files().hasSoleMember(), true)
      unmark()
    }
    assert.equal(files().hasSoleMember(), false)
  })

  it('does not count after its process has exited', () => {
    leaveStaleMarker()
    assert.equal(files().hasSoleMember(), false)
  })

  it('is deleted by the next such member after a crash', () => {
    leaveStaleMarker()
    files().markSoleMember()()
    assert.deepEqual(readdirSync(folder.path), [])
  })

  it('counts if its process is in another PID namespace', () => {
    writeFileSync(folder.at(`coord-sole-1-${deadPid()}-ab`), '')
    assert.equal(files().hasSoleMember(), true)
  })
})
