/** `import FILE` rejects a backup with higher fencing tokens, and names remedies that keep the target's data. */
import assert from 'node:assert/strict'
import { epochAt, epochOf, type Zxid } from '../../../../lib/base/zxid.ts'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'
import { runCli } from '../run-cli.ts'

/** Epochs count seconds, so a leader that is elected after this wait has a higher zxid. */
const untilEpochAfter = (zxid: bigint) =>
  until('the clock has passed the epoch', () => epochAt(Date.now()) > epochOf(zxid as Zxid))

describe('import FILE, from an ensemble with a more recent election', () => {
  const folder = folderFor('each')
  let coords: Coord<unknown>[] = []
  afterEach(() => Promise.all(coords.map((coord) => coord.close())))

  const production = () => coords[0] as Coord<unknown>
  const read = (path: string) => production().getData(path, { consistency: 'linearizable' })

  async function assertRemedy(flags: readonly string[], advice: RegExp, remedy: () => Promise<void>): Promise<void> {
    await production().create('/orders', 7)
    await untilEpochAfter((await read('/orders')).stat.czxid)
    await using staging = await joinEnsemble({ valueEncoding: 'json' })
    await staging.create('/config', 20)
    const { zxid } = await staging.exportSnapshot(folder.at('backup'))
    const attempt = () => runCli(['import', folder.at('backup'), '/config', ...flags], {})

    const rejected = await attempt()
    assert.notEqual(rejected.code, 0)
    assert.match(rejected.error, advice)

    await untilEpochAfter(zxid)
    await remedy()
    const imported = await attempt()
    assert.equal(imported.code, 0, imported.text)
    const [orders, config] = await Promise.all([read('/orders'), read('/config')])
    assert.deepEqual([orders.data, config.data], [7, 20])
    assert.ok(config.stat.czxid > zxid)
  }

  it('succeeds after `transfer`, which keeps data and locks', async () => {
    const ports = await freePorts(3)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    coords = await Promise.all(
      ports.map((port) =>
        joinEnsemble({ name: `m${port}`, listen: { port }, storage: 'memory', peers, valueEncoding: 'json' }),
      ),
    )
    const lock = await production().lock('/lock')
    const flags = ['--peers', peers.join(), '--timeout', '50']
    await assertRemedy(flags, /run `transfer`/, async () => {
      const { code, text } = await runCli(['transfer', ...flags], {})
      assert.equal(code, 0, text)
    })
    assert.ok(lock.held)
  })

  it('succeeds after a restart of the only voter', async () => {
    const share = folder.at('coord')
    coords = [await joinEnsemble({ share, valueEncoding: 'json' })]
    await assertRemedy(
      ['--share', share, '--timeout', '50'],
      /only one voter and it has a store, restart/,
      async () => {
        await production().close()
        coords = [await joinEnsemble({ share, valueEncoding: 'json' })]
      },
    )
  })
})
