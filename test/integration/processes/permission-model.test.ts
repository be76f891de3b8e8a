import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { promisify } from 'node:util'
import { verifySnapshot } from '../../../lib/index.ts'
import { Bundle } from '../../support/bundle.ts'
import { freePorts } from '../../support/free-ports.ts'
import { folderFor } from '../../support/temp-folder.ts'

const source = 'test/integration/processes/permission-model-program.ts'
const hasFlag = (flag: string): boolean => process.allowedNodeEnvironmentFlags.has(flag)
const network = hasFlag('--allow-net') ? ['--allow-net'] : []

describe("a member under Node's permission model", () => {
  const folder = folderFor('each')
  let bundle: Bundle

  before(async () => {
    bundle = await Bundle.of([source])
  })
  after(() => bundle[Symbol.dispose]())

  /** The program may read only its own code, besides what `flags` allow. */
  function run(flags: readonly string[], ...args: string[]): Promise<{ stdout: string; stderr: string }> {
    const model = hasFlag('--permission') ? '--permission' : '--experimental-permission'
    const code = [bundle.folder, realpathSync('node_modules')].map((path) => `--allow-fs-read=${path}`)
    return promisify(execFile)(process.execPath, [model, ...code, ...flags, bundle.programOf(source), ...args])
  }

  const writable = (): string[] => [`--allow-fs-read=${folder.path}`, `--allow-fs-write=${folder.path}`, ...network]

  it('runs in memory without needing any permissions or emitting warnings', async () => {
    const { stdout, stderr } = await run([], 'memory')
    assert.equal(stdout, 'locked')
    assert.doesNotMatch(stderr, /EmbeddedCoordWarning/)
  })

  it("derives its budget from the container's limit, although it may not read /sys/fs/cgroup", async () => {
    const { stdout } = await run([], 'container')
    assert.match(stdout, /memoryBudget of member .* derived from the container's memory limit/)
  })

  it('starts with a warning if it may listen on a port but may not read /dev/shm', async () => {
    const { stdout, stderr } = await run(
      [...network, '--allow-fs-read=/proc/self/net/*'],
      'port',
      `${(await freePorts(1))[0]}`,
    )
    assert.equal(stdout, 'locked')
    assert.match(stderr, /cannot read the lock holder records in \/dev\/shm/)
  })

  it('names the file that it needs to listen without a secret', async () => {
    const { stdout } = await run(network, 'port', `${(await freePorts(1))[0]}`)
    assert.match(stdout, /allow this process to read \/proc\/self\/net\/\*, or set a secret/)
  })

  it('reports which file system permissions the `share` option requires', async function () {
    if (process.platform !== 'linux') this.skip()
    const { stdout } = await run(writable(), 'share', folder.at('coord'))
    assert.match(stdout, /allow reading and writing \S+coord and \/proc\/self\/fd/)
  })

  it('exports a snapshot, unless this Node.js release lets no program sync a file', async () => {
    const maySync = (await run(writable(), 'sync', folder.at('probe'))).stdout === 'locked'
    const { stdout } = await run(writable(), 'export', folder.at('backup'))
    if (!maySync) return assert.match(stdout, /could not be written.*fsync API is disabled/)
    assert.equal(stdout, 'locked')
    assert.ok((await verifySnapshot(folder.at('backup'))).nodes > 0)
  })

  it('opens a FileStorage, or explains that this Node.js release disables fsync', async () => {
    const { stdout } = await run(writable(), 'storage', folder.at('store'))
    assert.match(stdout, /^locked$|disables fsync/)
  })
})
