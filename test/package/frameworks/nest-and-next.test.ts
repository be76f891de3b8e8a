/** CI runs this only with `CI_FULL=1`, because both frameworks take minutes to install. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { installExample } from '../../support/install.ts'
import { runScript } from '../tarball/scripts.ts'
import { describeWebExample } from '../tarball/web-example.ts'
import { checkNextShutdown } from './next-shutdown.ts'

describeWebExample({ name: 'nest', builds: true, shares: false })

describeWebExample({
  name: 'next',
  builds: true,
  shares: false,
  path: '/api/coord',
  // The page and the route are in separate bundles, each with its own copy of the module that joins the ensemble.
  async check(server, { member }) {
    assert.ok(member !== undefined && (await server.get('/')).includes(member), 'the page has the member of the route')
  },
})

describe('a deploy of the next example', () => {
  it('builds without joining, finishes its requests and a job after SIGTERM, and ends its keep-alive connections', async () => {
    const folder = installExample('next')
    try {
      // Without COORD_PORT, a build that joins the ensemble fails.
      runScript(folder, 'build')
      await checkNextShutdown(folder)
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  })
})
