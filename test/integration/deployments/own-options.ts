/** The join options of a process started by orders.ts. */
import type { JoinOptions } from '../../../lib/index.ts'

const { NAME, PORT, PEERS, COORD_SECRET } = process.env

export const ownOptions: Pick<JoinOptions, 'name' | 'listen' | 'peers' | 'secret' | 'storage'> = {
  name: NAME,
  listen: { port: Number(PORT) },
  peers: PEERS?.split(','),
  secret: COORD_SECRET,
  storage: 'memory',
}
