/**
 * Runs third-party clients against three members with gateways: kazoo, zkCli.sh, Curator and two npm packages. Each
 * program checks its results, kills the member that it is connected to, and continues.
 */
import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { GatewayFleet } from './fleet.ts'
import { curatorClassPath } from './lock-peers.ts'

const run = promisify(execFile)

/** Throws an error that names the packages to install if a program is missing. */
function need(command: string, args: readonly string[], packages: string): void {
  const { status } = spawnSync(command, args)
  if (status !== 0) throw new Error(`this test needs: apt-get install -y ${packages}`)
}

/** Runs a program against a new fleet and asserts that it prints `done`. */
async function perform(command: string, args: readonly string[]): Promise<string> {
  await using fleet = await GatewayFleet.start()
  const options = { timeout: 240_000, killSignal: 'SIGKILL' as const }
  const { stdout } = await run(command, [...args, fleet.connectString, fleet.pids], options)
  assert.match(stdout, /^done$/m)
  return stdout
}

describe('third-party ZooKeeper clients', () => {
  it('kazoo works against the gateway and survives a member failure', async () => {
    need('/usr/bin/python3', ['-c', 'import kazoo'], 'python3-kazoo')
    await perform('/usr/bin/python3', ['test/interop/zookeeper-clients/kazoo-client.py'])
  })

  it('Curator works against the gateway and survives a member failure', async () => {
    const packages = 'default-jdk-headless libcurator-recipes-java libzookeeper-java'
    need('javac', ['-version'], packages)
    if (!existsSync('/usr/share/java/curator-recipes.jar'))
      throw new Error(`this test needs: apt-get install -y ${packages}`)
    await perform('java', ['-cp', curatorClassPath, 'test/interop/zookeeper-clients/CuratorClient.java'])
  })

  it('zkCli.sh commands work against the gateway', async () => {
    const cli = '/usr/share/zookeeper/bin/zkCli.sh'
    if (!existsSync(cli)) throw new Error('this test needs: apt-get install -y zookeeper')
    await using fleet = await GatewayFleet.start()
    const { stdout, stderr } = spawnSync(cli, ['-server', fleet.connectString], {
      input: readFileSync('test/interop/zookeeper-clients/zkcli.txt'),
      encoding: 'utf8',
      timeout: 240_000,
      killSignal: 'SIGKILL',
    })
    // zkCli.sh prints results to stdout, and status messages and errors to stderr.
    const found = (text: string): void => assert.ok(`${stdout}\n${stderr}`.includes(text), text)
    for (const path of ['/cli', '/cli/ephemeral', '/cli/seq-0000000002', '/cli/seq-0000000003', '/cli/eseq-0000000004'])
      found(`Created ${path}\n`)
    found('[child, container, ephemeral, eseq-0000000004, seq-0000000002, seq-0000000003, ttl]')
    found('[/cli/ephemeral, /cli/eseq-0000000004]')
    found('version No is not valid : /cli')
    found("'digest,'bob:fyVmFCwVbTJYrznoSu1koqYEYF0=\n: cdrwa")
    found('Insufficient permission : /cli/child')
    found('Sync is OK')
    found('ip: 127.0.0.1')
    found('digest: bob')
    assert.match(stdout, /^server\.\d+=127\.0\.0\.1:\d+:\d+:participant/m)
    const [, servers = ''] = /^[\da-f]+ (127\.0\.0\.1:\d+(?:,127\.0\.0\.1:\d+)*)$/m.exec(stdout) ?? []
    assert.deepEqual(servers.split(',').sort(), fleet.connectString.split(',').sort())
    found('type:PersistentWatchRemoved path:/cli')
    found('Output quota for /cli/container count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3')
    found('Quota has exceeded : /cli/container/c')
    found('Node not empty: /cli')
    assert.match(stdout, /^\[zookeeper\]$/m)
  })

  describe('ZooKeeper clients from npm', () => {
    let folder: string

    before(() => {
      folder = mkdtempSync(join(tmpdir(), 'zookeeper-clients-'))
      writeFileSync(join(folder, 'package.json'), '{"private":true}')
      // `zookeeper` compiles ZooKeeper's C client.
      const packages = ['node-zookeeper-client@1.1.3', 'zookeeper@7.3.0']
      // npm may be configured with the headers of another Node.js version, and this process could not load that build.
      const prefix = resolve(process.execPath, '../..')
      const headers = existsSync(join(prefix, 'include/node/node.h')) ? [`--nodedir=${prefix}`] : []
      const { status, stderr } = spawnSync('npm', ['install', '--no-fund', '--no-audit', ...headers, ...packages], {
        cwd: folder,
        encoding: 'utf8',
      })
      if (status !== 0)
        throw new Error(`npm install in ${folder} (a C++ compiler, make and cmake are needed): ${stderr}`)
    })

    after(() => rmSync(folder, { recursive: true, force: true }))

    for (const program of ['pure-client.mjs', 'native-client.cjs']) {
      it(program === 'pure-client.mjs' ? 'node-zookeeper-client' : 'zookeeper', async () => {
        copyFileSync(`test/interop/zookeeper-clients/${program}`, join(folder, program))
        await perform(process.execPath, [join(folder, program)])
      })
    }
  })
})
