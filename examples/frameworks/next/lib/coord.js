// Next evaluates a module once per bundle, so keep the promise on globalThis to share one member.
import { joinEnsemble } from 'embedded-coord'

const key = Symbol.for('app.coord')

function join() {
  // `next dev` runs a single member in memory.
  if (process.env.NODE_ENV === 'development') return joinEnsemble({ valueEncoding: 'json' })
  return joinEnsemble({
    listen: { port: Number(process.env.COORD_PORT) },
    peers: process.env.COORD_PEERS?.split(','), // the founders: the same list in all processes
    secret: process.env.COORD_SECRET,
    storage: process.env.COORD_DIR, // an absolute directory for each process
    valueEncoding: 'json',
    waitFor: 'start', // the other processes may start later
  })
}

export const getCoord = () => (globalThis[key] ??= join())
