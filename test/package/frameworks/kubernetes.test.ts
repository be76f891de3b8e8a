import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { freePorts } from '../../support/free-ports.ts'
import { installExample } from '../../support/install.ts'
import { Server } from '../tarball/scripts.ts'

/** Requires Linux, where all of 127.0.0.0/8 is loopback, so that each pod can have its own address. */
describe('the Kubernetes example', () => {
  let folder = ''
  const pods: Server[] = []

  before(() => {
    folder = installExample('kubernetes')
  })

  after(() => {
    for (const pod of pods) pod.kill()
    rmSync(folder, { recursive: true, force: true })
  })

  it('forms one ensemble from the pods in its manifest, passes its probes, and keeps its data', async () => {
    const manifest = readFileSync(join(folder, 'orders.yaml'), 'utf8')
    assert.doesNotMatch(manifest, /^kind: Secret$/m, 'a placeholder would work as a secret')
    const given = manifest.matchAll(/^ +- name: (?<name>COORD_\w+)\n +value: "?(?<value>[^"\n]+)"?$/gm)
    const variables = Object.fromEntries([...given].map(({ groups }) => [groups?.['name'], groups?.['value']]))
    const probes = [...manifest.matchAll(/^ +\w+Probe:\n +httpGet: \{ path: (\/\w+),/gm)].map(
      ([, path]) => path as string,
    )
    assert.deepEqual([Object.keys(variables), probes.length], [['COORD_SERVICE', 'COORD_REPLICAS', 'COORD_DIR'], 3])

    const [port = 0, coordPort] = await freePorts(2)
    const program = join(folder, 'server.mjs')
    writeFileSync(program, readFileSync(program, 'utf8').replaceAll('7400', `${coordPort}`))
    const start = (index: number): Server => {
      const host = `127.0.0.1${index}`
      const env = {
        ...variables,
        COORD_DIR: join(folder, `data-${index}`),
        COORD_SECRET: 'a secret that is only for this test',
        HOST: host,
        HOSTNAME: `orders-${index}`,
        NODE_OPTIONS: `--import=${resolve('test/package/frameworks/pod-names.mjs')}`,
      }
      return new Server(folder, port, env, host)
    }
    const visit = async (pod: Server | undefined): Promise<number> => Number(await pod?.get())

    const replicas = Number(variables['COORD_REPLICAS'])
    for (let index = 0; index < replicas; index += 1) pods.push(start(index))
    for (const pod of pods) for (const path of probes) await pod.get(path)
    for (const [index, pod] of pods.entries()) assert.equal(await visit(pod), index + 1)
    for (const pod of pods.splice(0)) await pod.stop()
    for (let index = 0; index < replicas; index += 1) pods.push(start(index))
    assert.equal(await visit(pods[0]), replicas + 1)
  })
})
