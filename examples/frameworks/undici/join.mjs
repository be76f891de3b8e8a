import { joinEnsemble } from 'embedded-coord'

/** Joins the ensemble. The three servers are its founders, and the caller is an observer on any other port. */
export function join(role) {
  const port = Number(process.env.COORD_PORT)
  return joinEnsemble({
    name: `member-${port}`,
    listen: { port },
    peers: process.env.PEERS?.split(','),
    storage: `${import.meta.dirname}/data-${port}`,
    role,
  })
}
