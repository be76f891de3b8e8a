/** A member with default options that writes continuously. Arguments: release, name, port, founders, directory. */
import { setTimeout as sleep } from 'node:timers/promises'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { joinEnsemble, type Placement } from '../../../lib/index.ts'
import { released } from '../../released/build.ts'

/** Sent for each acknowledged write. */
export interface Report {
  readonly path: string
  readonly session: string
  readonly voters: number
  /** Set only on the leader. */
  readonly placement: Placement | undefined
}

const [, , release = '', name, port, peers = '', folder = ''] = process.argv
const library = release === 'current' ? { FileStorage, joinEnsemble } : await released(release)
const coord = await library.joinEnsemble({
  name,
  listen: { port: Number(port) },
  peers: peers.split(','),
  storage: new library.FileStorage(folder),
})
process.once('SIGTERM', () => void coord.close().then(() => process.exit()))
for (;;) {
  const options = { mode: 'persistent-sequential', parents: true } as const
  const path = await coord.create(`/writes/${name}-${process.pid}-`, undefined, options).catch(() => undefined)
  const { members, role } = coord.member
  const placement = role === 'leader' ? coord.explain().placement : undefined
  const voters = members.filter(({ voter }) => voter).length
  if (path !== undefined) process.send?.({ path, session: `${coord.session.id}`, voters, placement } satisfies Report)
  await sleep(50)
}
