/**
 * Upgrades examples of the last release to the tarball (rehearsal.ts). Each rehearsal runs in a network namespace of its
 * own, in which members can listen beyond loopback although no other machine can reach them.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { lastRelease } from '../../released/build.ts'
import { stop } from '../../support/children.ts'
import { installPacked } from '../../support/install.ts'
import { requireNamespaces, requireProgram } from '../../support/requirements.ts'
import { examples, subnet } from './deployments.ts'

const inNamespace = ['--net', 'sh', '-ec', `ip link set lo up; ip addr add ${subnet}.1/24 dev lo; exec "$@"`, 'sh']
const rehearsal = [process.execPath, '--import', 'tsx', join(import.meta.dirname, 'rehearsal.ts')]

describe(`an upgrade from ${lastRelease} by the changelog, with a rollback`, function () {
  // Every wait of a rehearsal has a limit of its own.
  this.timeout(3_600_000)
  let project = ''
  let child: ChildProcess | undefined
  before(function () {
    requireNamespaces(this)
    requireProgram(this, 'ip', 'iproute2')
    requireProgram(this, 'openssl')
    project = installPacked()
  })
  afterEach(() => stop(child))
  after(() => project !== '' && rmSync(project, { recursive: true }))

  for (const { title, program } of examples)
    it(`loses nothing, repeats nothing and gives each lock one holder: ${title}`, async () => {
      const library = join(project, 'node_modules/embedded-coord')
      child = spawn('unshare', [...inNamespace, ...rehearsal, program, library], { stdio: 'inherit' })
      assert.deepEqual(await once(child, 'exit'), [0, null], 'the rehearsal has failed with the error above')
    })
})
