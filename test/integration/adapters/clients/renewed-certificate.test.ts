/** Tests certificate rotation: the server for remote clients is closed and restarted with a new certificate. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { ask, Children, startProgram } from '../../../support/children.ts'
import { TempFolder } from '../../../support/temp-folder.ts'
import { memberTls, renewedTls } from '../certificates.ts'

const program = fileURLToPath(new URL('./tls-client.ts', import.meta.url))

describe('a client whose server restarts with a new certificate', () => {
  it('keeps its session and its lock', async () => {
    using folder = new TempFolder()
    const trusted = folder.at('ca.pem')
    writeFileSync(trusted, renewedTls.ca as string)
    await using coord = await joinEnsemble()
    const serve = (port: number, { key, cert }: typeof memberTls): ReturnType<typeof serveClients> =>
      serveClients(coord, { port, tls: { key, cert }, authenticate: () => ({ access: 'write' }) })
    const first = await serve(0, memberTls)
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: trusted }
    await using children = new Children()
    const child = children.add(startProgram(program, [first.address], { env }))
    const [before] = await once(child, 'message')
    assert.equal(before.held, true)
    const port = Number(new URL(first.address).port)
    await first.close()
    // On a fixed port, this resolves only after the wait of a new ensemble, when the client has long returned.
    const second = serve(port, renewedTls)
    const states: string[] = []
    while (states.at(-1) !== 'connected') states.push((await once(child, 'message'))[0].state)
    assert.deepEqual(await ask(child, 'tell'), before)
    assert.deepEqual(states, ['suspended', 'connected'])
    await (await second).close()
  })
})
