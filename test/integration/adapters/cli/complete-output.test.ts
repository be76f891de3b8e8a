/** A command that reports success has saved everything. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { FileStorage } from '../../../../adapters/storage-file/index.ts'
import { type JoinOptions, joinEnsemble } from '../../../../lib/index.ts'
import { built } from '../../../support/bundle.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'
import { runCli } from '../run-cli.ts'

describe('the output of a command', () => {
  const folder = folderFor('each')

  it('makes the command fail if its file accepts only a part', async function () {
    if (process.platform === 'win32') this.skip()
    const words = [process.execPath, await built('adapters/cli/main.ts'), folder.at('output')]
    const { status, stderr } = spawnSync('sh', ['-c', 'ulimit -f 1; "$0" "$1" help > "$2"', ...words])
    assert.match(stderr.toString(), /^embedded-coord: the output is incomplete: EFBIG.*\n$/)
    assert.equal(status, 1)
  })

  it('is the backup of the member with the longest log if there is no leader', async () => {
    const ports = await freePorts(3)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const join = (index: number, options?: JoinOptions) =>
      joinEnsemble({
        storage: new FileStorage(folder.at(`${index}`)),
        listen: { port: ports[index] as number },
        peers: peers.slice(0, 1),
        ...(index > 0 && { role: 'observer' }),
        ...options,
      })
    await using voter = await join(0)
    await using behind = await join(1)
    await using current = await join(2)
    await current.create('/early')
    await behind.sync()
    await behind.close()
    await current.create('/late')
    await current.close()
    await voter.close()
    await using first = await join(1, { waitFor: 'start' })
    await using second = await join(2, { waitFor: 'start' })
    await until('both have read their stores', () =>
      [first, second].every((coord) => coord.explain().missing.length > 0),
    )
    const { code, text } = await runCli(['snapshot', folder.at('backup'), '--peers', peers.slice(1).join()], {})
    assert.equal(code, 0, text)
    await using restored = await joinEnsemble({ restoreFrom: folder.at('backup') })
    assert.ok(await restored.exists('/late'))
  })
})
