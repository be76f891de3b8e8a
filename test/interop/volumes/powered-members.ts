/**
 * Runs one member on each given volume. `write` reports each acknowledged write until the process is killed, `export`
 * reports one write once its backup is complete, and `read` reports the last write that the members have.
 */
import { ClassicLevel } from 'classic-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { MemoryNetwork } from '../../../adapters/transport-memory/index.ts'
import { type Coord, type JoinOptions, joinEnsemble, setWarningHandler } from '../../../lib/index.ts'

const [action, kind, ...volumes] = process.argv.slice(2)
const network = new MemoryNetwork()
const peers = volumes.map((_, index) => `memory://m${index}`)

function storeAt(path: string): JoinOptions {
  if (kind === 'share') return { share: path }
  if (kind === 'backup') return action === 'read' ? { restoreFrom: path } : {}
  return { storage: kind === 'FileStorage' ? new FileStorage(path) : new ClassicLevel(path) }
}

function join(volume: string, index: number): Promise<unknown> {
  const links = volumes.length > 1 && { name: `m${index}`, transport: network.transport(peers[index] as string), peers }
  const patience = { sessionTimeoutMs: 60_000, requestTimeoutMs: 60_000 }
  return joinEnsemble({ ...storeAt(`${volume}/coord`), ...links, ...patience, valueEncoding: 'json' })
}

process.on('disconnect', () => process.exit())
setWarningHandler(() => {})
const [coord] = (await Promise.all(volumes.map(join))) as [Coord<{ count: number; padding?: string }>]
if (action === 'read') process.send?.((await coord.getData('/last', { consistency: 'linearizable' })).data?.count)
else {
  await coord.create('/last', { count: 1 })
  if (action === 'export') await coord.exportSnapshot(`${volumes[0]}/coord`)
  process.send?.(1)
  for (let count = 2; action === 'write'; count++) {
    // The large values cause new log segments and checkpoints.
    await coord.setData('/last', { count, padding: 'x'.repeat(count % 4 === 0 ? 400_000 : 100) })
    process.send?.(count)
  }
}
