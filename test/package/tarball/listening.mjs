// A module whose top-level `await` is pending while its member opens a port.
import { joinEnsemble } from 'embedded-coord'

const coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
await coord.close()
