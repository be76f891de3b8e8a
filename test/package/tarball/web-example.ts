import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../support/free-ports.ts'
import { installExample } from '../../support/install.ts'
import { runScript, Server } from './scripts.ts'

/** The response body of an example server. */
interface Visit {
  readonly visits: number
  readonly member?: string
}

export interface WebExample {
  readonly name: string
  readonly builds?: boolean
  /** Whether members listen on the web server's port instead of a dedicated port. */
  readonly shares: boolean
  /** The path that returns the number of visits. */
  readonly path?: string
  /** Additional checks to run against each process. */
  readonly check?: (server: Server, answer: Visit) => Promise<void>
}

/** Tests that three processes of an example share one visit counter, even while they stop one after another. */
export function describeWebExample({ name, builds = false, shares, path = '/', check }: WebExample): void {
  describe(`the ${name} example`, () => {
    let folder = ''
    const servers: Server[] = []

    before(() => {
      folder = installExample(name)
    })

    after(() => {
      for (const server of servers) server.kill()
      rmSync(folder, { recursive: true, force: true })
    })

    if (builds) it('builds', () => void runScript(folder, 'build'))

    it('forms one ensemble from three processes, and keeps its shared counter working as they stop one by one', async () => {
      const ports = await freePorts(3)
      const coordPorts = shares ? ports : await freePorts(3)
      const peers = coordPorts.map((port) => `ws://127.0.0.1:${port}`).join()
      const secret = 'a secret that is only for this test'
      for (const [index, port] of ports.entries()) {
        const env = { PEERS: peers, COORD_PEERS: peers, COORD_PORT: coordPorts[index], COORD_SECRET: secret }
        servers.push(new Server(folder, port, { ...env, COORD_DIR: join(folder, `data-${index}`) }))
      }
      let visits = 0
      const visit = async (server: Server): Promise<Visit> => {
        const answer = JSON.parse(await server.get(path)) as Visit
        visits += 1
        assert.equal(answer.visits, visits)
        return answer
      }
      for (const server of servers) {
        const answer = await visit(server)
        await check?.(server, answer)
      }
      const [first, second, third] = servers as [Server, Server, Server]
      await first.stop()
      await visit(second)
      await visit(third)
      await second.stop()
      await third.stop()
    })
  })
}
