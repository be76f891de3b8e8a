/** `import` and `export` with restrictive ACLs. A gateway stands in for ZooKeeper. */
import assert from 'node:assert/strict'
import { serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { type Coord, joinEnsemble, READ_ACL } from '../../../lib/index.ts'
import { runCli } from '../adapters/run-cli.ts'

for (const direction of ['import', 'export'])
  describe(`the ${direction} command with read-only znodes`, () => {
    let source: Coord<string>
    let target: Coord<string>
    let copy: (...flags: string[]) => ReturnType<typeof runCli>

    beforeEach(async () => {
      const member = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', valueEncoding: 'utf8' })
      const zooKeeper = await joinEnsemble({ valueEncoding: 'utf8' })
      const { port } = await serveZooKeeper(zooKeeper, { port: 0 })
      source = direction === 'export' ? member : zooKeeper
      target = direction === 'export' ? zooKeeper : member
      copy = (...flags) =>
        runCli([direction, `zk://127.0.0.1:${port}/app`, ...flags], { COORD_PEERS: member.member.address })
      await source.create('/app/releases/v1', 'first', { parents: true })
    })
    afterEach(() => Promise.all([source.close(), target.close()]))

    it('preserves children, versions, sequence counters and ACLs', async () => {
      await source.setData('/app/releases/v1', 'changed')
      await source.delete(await source.create('/app/releases/n-', '', { mode: 'persistent-sequential' }))
      const paths = ['/app', '/app/releases', '/app/releases/v1']
      for (const path of paths) await source.setAcl(path, READ_ACL)
      for (const flags of [['--dry-run'], ['--verify'], ['--verify']]) {
        const { code, text } = await copy(...flags)
        assert.equal(code, 0, text)
      }
      const { data, stat } = await target.getData('/app/releases/v1')
      assert.deepEqual([data, stat.version], ['changed', 1])
      for (const path of paths) assert.deepEqual((await target.getAcl(path)).acl, READ_ACL)
    })

    if (direction === 'export')
      it('says that ZooKeeper will not keep the ids of jobs', async () => {
        assert.doesNotMatch((await copy('--dry-run')).error, /idKeptMs/)
        await source.namespace('/app').jobs('mails').submit('a', { id: 'a', idKeptMs: 60_000 })
        assert.match((await copy('--dry-run')).error, /\/app\/jobs\/mails\/taken\/@\w+ has ids that idKeptMs reserves/)
      })

    const changes = {
      'a new child': () => source.create('/app/releases/v2', ''),
      'new data': () => source.setData('/app/releases', 'changed'),
      'a deleted child': () => source.delete('/app/releases/v1'),
      'another ACL': () => Promise.resolve(),
    }
    // An import runs with an operator's rights, which no ACL restricts.
    for (const [name, change] of Object.entries(direction === 'export' ? changes : {}))
      it(`copies nothing if a read-only node at the target would reject ${name}`, async () => {
        assert.equal((await copy()).code, 0)
        await target.setAcl('/app/releases', READ_ACL)
        await source.create('/app/added', '')
        await change()
        if (name !== 'another ACL') await source.setAcl('/app/releases', READ_ACL)
        for (const flags of [['--dry-run'], []]) {
          const { code, text } = await copy('--delete', ...flags)
          assert.notEqual(code, 0)
          assert.match(text, /nothing was copied: \/app\/releases cannot be changed at the target/)
        }
        assert.equal(await target.exists('/app/added'), undefined)
      })
  })
