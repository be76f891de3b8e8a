/** Runs ClickHouse's replicated tables on embedded-coord and on ZooKeeper, and migrates them in both directions. */
import assert from 'node:assert/strict'
import { runCli } from '../../integration/adapters/run-cli.ts'
import { skipOrFail } from '../../support/requirements.ts'
import { ClickHouse, hasClickHouse } from './click-house.ts'
import { Coordination, coordinations, longestPause } from './coordination.ts'

const table = `CREATE TABLE log (id UInt32) ENGINE = ReplicatedMergeTree('/clickhouse/log', '{replica}') ORDER BY id`
const summary = 'SELECT count(), sum(id) FROM log'

describe('ClickHouse with two replicas', () => {
  before(function () {
    if (hasClickHouse()) return
    skipOrFail(this, 'this test needs the package clickhouse-server')
  })

  const inserted = async (replicas: readonly ClickHouse[], from: number, count: number): Promise<void> => {
    for (let id = from; id < from + count; id += 1)
      await (replicas[id % replicas.length] as ClickHouse).query(`INSERT INTO log VALUES (${id})`)
    const last = from + count - 1
    for (const replica of replicas) await replica.until(summary, `${last + 1}\t${(last * (last + 1)) / 2}`)
  }

  for (const [name, start] of coordinations) {
    it(`loses no acknowledged row when the leader is killed: ${name}`, async () => {
      await using servers = await start()
      await using one = await ClickHouse.create('one')
      await using two = await ClickHouse.create('two')
      const replicas = [one, two]
      await Promise.all(replicas.map((replica) => replica.start(servers.addresses)))
      for (const replica of replicas) await replica.query(table)
      await inserted(replicas, 0, 30)
      let id = 100
      const acknowledged: number[] = []
      const insert = async (): Promise<void> => {
        id += 1
        const own = id
        await one.query(`INSERT INTO log VALUES (${own})`)
        acknowledged.push(own)
      }
      const pause = await longestPause(insert, () => servers.killLeader())
      console.log(`      ${servers.name}: inserts paused for ${pause} ms, ${servers.memory} MiB`)
      for (const replica of replicas)
        await replica.until(
          `SELECT countDistinct(id) FROM log WHERE id IN (${acknowledged.join()})`,
          `${acknowledged.length}`,
        )
    })
  }

  it('migrates from ZooKeeper to embedded-coord and back while its tables stay readable', async () => {
    await using zooKeeper = await Coordination.ofZooKeeper()
    await using members = await Coordination.ofMembers()
    await using one = await ClickHouse.create('one')
    await using two = await ClickHouse.create('two')
    const replicas = [one, two]
    await Promise.all(replicas.map((replica) => replica.start(zooKeeper.addresses)))
    for (const replica of replicas) await replica.query(table)
    await inserted(replicas, 0, 30)

    const move = async (command: 'import' | 'export', target: Coordination): Promise<void> => {
      const words = [command, `zk://${zooKeeper.addresses}/clickhouse`, '--delete', '--verify']
      const { code, text } = await runCli(words, { COORD_PEERS: members.peers }, false)
      assert.equal(code, 0, text)
      // Restart the replicas one at a time, so that the other replica stays readable.
      const rows = await one.query(summary)
      for (const [index, replica] of replicas.entries()) {
        await replica.stop()
        assert.equal(await replicas[1 - index]?.query(summary), rows)
        await replica.start(target.addresses)
      }
    }
    await move('import', members)
    await inserted(replicas, 30, 10)
    await move('export', zooKeeper)
    await inserted(replicas, 40, 10)
  })
})
