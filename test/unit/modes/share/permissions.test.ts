/** A shared directory whose mode was widened, as the kubelet does at each mount of a volume with `fsGroup`. */
import assert from 'node:assert/strict'
import {
  chmodSync,
  chownSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  promises,
  readdirSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { joinEnsemble } from '../../../../lib/index.ts'
import { SharedDirectory } from '../../../../lib/modes/share/directory.ts'
import { isShared } from '../../../../lib/modes/share/operator-dial.ts'
import { failing, replaced } from '../../../support/system-faults.ts'
import { folderFor } from '../../../support/temp-folder.ts'

const modeOf = (path: string): number => lstatSync(path).mode & 0o7777
const otherUser = 4321

function mountWithFsGroup(path: string): void {
  const found = lstatSync(path)
  if (found.isSymbolicLink()) return
  chmodSync(path, modeOf(path) | (found.isDirectory() ? 0o2770 : 0o660))
  if (found.isDirectory()) for (const name of readdirSync(path)) mountWithFsGroup(join(path, name))
}

async function open(path: string): Promise<void> {
  await (await SharedDirectory.open(path))[Symbol.asyncDispose]()
}

describe('a shared directory with overly broad permissions', () => {
  const folder = folderFor('each')
  let share = ''

  beforeEach(function () {
    if (process.platform === 'win32') this.skip()
    share = folder.at('coord')
    mkdirSync(share, { mode: 0o700 })
  })

  function addData(): void {
    mkdirSync(join(share, 'store'), { mode: 0o700 })
    for (const name of ['host-1', 'store/journal-1']) writeFileSync(join(share, name), '', { mode: 0o600 })
  }

  it('is reopened with its data intact, and the directory and all its files are made private @slow', async () => {
    const first = await joinEnsemble({ share })
    await first.create('/order')
    await first.close()
    mountWithFsGroup(folder.path)
    await using second = await joinEnsemble({ share })
    assert.ok(await second.exists('/order'))
    const stored = readdirSync(join(share, 'store')).map((name) => join('store', name))
    assert.ok(stored.length > 0)
    for (const name of ['.', 'host-1', 'store', ...stored])
      assert.equal(lstatSync(join(share, name)).mode & 0o077, 0, name)
  })

  it('is accepted and made private if it is an empty Kubernetes volume mounted with fsGroup', async () => {
    mountWithFsGroup(share)
    await open(share)
    assert.equal(modeOf(share), 0o700)
  })

  it('is found and opened by the CLI', async () => {
    addData()
    mountWithFsGroup(share)
    assert.equal(isShared(share, true), true)
    await (await SharedDirectory.openForOperator(share))[Symbol.asyncDispose]()
    assert.equal(modeOf(share), 0o700)
  })

  it('is left unchanged if it contains unrelated files', async () => {
    writeFileSync(join(share, 'report.csv'), '')
    mountWithFsGroup(share)
    await assert.rejects(open(share), { code: 'COORD_STORE_FAILED', message: /use a subdirectory/ })
    assert.equal(modeOf(share), 0o2770)
  })

  it('is rejected if it is world-writable, with advice to run chmod rather than discard the data', async () => {
    addData()
    chmodSync(share, 0o777)
    await assert.rejects(open(share), { code: 'COORD_STORE_FAILED', message: /then run: chmod 700 \S+coord$/ })
  })

  it('is made private without changing the permissions of symbolic link targets', async () => {
    addData()
    writeFileSync(folder.at('outside'), '')
    chmodSync(folder.at('outside'), 0o644)
    symlinkSync(folder.at('outside'), join(share, 'store', 'link'))
    mountWithFsGroup(share)
    await open(share)
    assert.equal(modeOf(folder.at('outside')), 0o644)
  })

  it('is rejected if the owner of a file cannot be checked', async () => {
    addData()
    mountWithFsGroup(share)
    using _ = failing(promises, 'lstat', 'EIO', 'journal-1')
    await assert.rejects(open(share), { code: 'COORD_STORE_FAILED', message: /EIO/ })
    assert.equal(modeOf(share), 0o2770)
  })

  describe("a shared directory containing another user's files", () => {
    const planted = { code: 'COORD_STORE_FAILED', message: /store\/journal-1 belongs to user 4321/ }

    beforeEach(function () {
      if (process.getuid?.() !== 0) this.skip()
      addData()
      mountWithFsGroup(share)
    })

    it('is rejected on every attempt to open it', async () => {
      lchownSync(join(share, 'store/journal-1'), otherUser, otherUser)
      await assert.rejects(open(share), planted)
      await assert.rejects(open(share), planted)
    })

    it("is rejected even if the other user's file appears just before the permissions are reset", async () => {
      using _ = replaced(promises, 'chmod', (chmod) => (...args) => {
        lchownSync(join(share, 'store/journal-1'), otherUser, otherUser)
        return chmod(...args)
      })
      await assert.rejects(open(share), planted)
      await assert.rejects(open(share), planted)
    })

    it('is rejected with advice to run chown if another user owns the directory itself', async () => {
      chownSync(share, otherUser, otherUser)
      await assert.rejects(open(share), { code: 'COORD_STORE_FAILED', message: /chown -R 0 \S+coord$/ })
      assert.equal(modeOf(share), 0o2770)
    })
  })
})
