/**
 * Migrates a Curator queue from ZooKeeper to embedded-coord and back, and checks that each item is taken once, in FIFO
 * order.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { promisify } from 'node:util'
import { runCli } from '../../integration/adapters/run-cli.ts'
import { skipOrFail } from '../../support/requirements.ts'
import { Coordination } from './coordination.ts'

const jars = ['curator-recipes', 'curator-framework', 'curator-client', 'zookeeper', 'guava', 'slf4j-api']
const classPath = jars.map((jar) => `/usr/share/java/${jar}.jar`)

describe('a Curator queue', () => {
  before(function () {
    if (classPath.every(existsSync)) return
    skipOrFail(this, 'this test needs the packages libcurator-recipes-java, libzookeeper-java and default-jdk-headless')
  })

  it('keeps its items and their order when migrated from ZooKeeper to embedded-coord and back', async () => {
    await using zooKeeper = await Coordination.ofZooKeeper()
    await using members = await Coordination.ofMembers()
    const taken: number[] = []
    const use = async ({ addresses }: Coordination, first: number, count: number, takes: number): Promise<void> => {
      const words = [
        '-cp',
        classPath.join(':'),
        'test/interop/systems/CuratorQueue.java',
        addresses,
        first,
        count,
        takes,
      ]
      const { stdout } = await promisify(execFile)('java', words.map(String), { timeout: 60_000 })
      taken.push(...stdout.trim().split('\n').map(Number))
    }
    const copy = async (command: 'import' | 'export'): Promise<void> => {
      const words = [command, `zk://${zooKeeper.addresses}/queues`, '--delete', '--verify']
      const { code, text } = await runCli(words, { COORD_PEERS: members.peers }, false)
      assert.equal(code, 0, text)
    }
    await use(zooKeeper, 0, 30, 25)
    await copy('import')
    await use(members, 30, 30, 25)
    await copy('export')
    await use(zooKeeper, 60, 10, 20)
    assert.deepEqual(
      taken,
      Array.from({ length: 70 }, (_, index) => index),
    )
  })
})
