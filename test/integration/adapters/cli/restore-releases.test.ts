/** `import FILE` restores the backups that earlier releases wrote. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { joinEnsemble } from '../../../../lib/index.ts'
import { releases, releasesSince } from '../../../released/build.ts'
import { text } from '../../../released/later-recipes.ts'
import { readTree } from '../../../released/tree.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'
import { runCli } from '../run-cli.ts'

/** Omits the stats, which a restore renews, and the topics and system nodes, which it skips. */
const contentOf = (tree: unknown): unknown =>
  JSON.parse(
    JSON.stringify(tree, (key, value: unknown) => (/^(?:stat$|\/topics|\/zookeeper)/.test(key) ? undefined : value)),
  )

describe('import FILE with a backup of an earlier release', () => {
  const folder = folderFor('each')

  for (const release of releases)
    it(`restores the data and the recipes of ${release}`, async () => {
      const file = folder.at('backup')
      writeFileSync(
        file,
        gunzipSync(readFileSync(new URL(`../../../released/${release}/ensemble.snapshot.gz`, import.meta.url))),
      )
      await using offline = await joinEnsemble({ restoreFrom: file })
      const expected = contentOf(await readTree(offline))
      const excluded: string[] = []
      for (const name of (await offline.exists('/jobs')) ? (await offline.getChildren('/jobs')).children : [])
        if (await offline.exists(`/jobs/${name}/steps`)) excluded.push('--exclude', `/jobs/${name}`)
      await using coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
      const said = await runCli(['import', file, '/', '--verify', ...excluded], { COORD_PEERS: coord.member.address })
      assert.equal(said.code, 0, said.text)
      assert.deepEqual(contentOf(await readTree(coord)), expected)
      assert.equal(text((await coord.queue('/mails').take()).value), 'first')
      assert.equal(text(await new Promise((resolve) => void coord.workers('/tasks').work(resolve))), 'resize')
      if (!releasesSince('0.2.0-alpha.2').includes(release)) return
      const jobs = coord.jobs<Uint8Array, Uint8Array | undefined>('early')
      assert.equal(text(await jobs.job('done').result()), 'sent')
      await jobs.job('failed').retry()
      const ran: string[] = []
      await jobs.work((value) => void ran.push(text(value)))
      await until('the due jobs have run', () => ran.length === 4)
      assert.deepEqual(ran.sort(), ['fails', 'runs', 'waits 1', 'waits 2'])
      assert.equal((await jobs.job('delayed').status())?.state, 'waiting')
    })
})
