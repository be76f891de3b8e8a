/** Two pipelines restart different voters at the same moment, under the manual's maintenance lock. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { snippetOf } from '../../repo/docs/pages.ts'
import { freePorts } from '../../support/free-ports.ts'
import { listenOn } from '../../support/loopback.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import { runCli } from '../adapters/run-cli.ts'
import { addressAt } from '../sockets/fixture.ts'

describe('the maintenance lock of the manual', () => {
  it('lets two competing pipelines restart their voters, and a bystander keeps its lock', async () => {
    using folder = new TempFolder()
    const ports = await freePorts(3)
    const peers = ports.map(addressAt)
    const cli = (...words: string[]) => runCli(words, { ...process.env, COORD_PEERS: peers.join() })
    const join = (index: number) => {
      const name = `orders-${index + 1}`
      return joinEnsemble({
        name,
        peers,
        listen: { port: ports[index] as number },
        storage: new FileStorage(folder.at(name)),
      })
    }
    const coords = await Promise.all([join(0), join(1), join(2)])
    const steps: string[] = []
    let arrivals = 0

    async function checkAndRestart(name: string): Promise<void> {
      const index = coords.findIndex(({ member }) => member.name === name)
      arrivals += 1
      await until(`${name} can stop`, async () => (await cli('can-stop', name)).code === 0)
      // Without the lock, the other pipeline would now get a yes too.
      const isOtherWaiting = async () => /waits/.test((await cli('who', '/locks/maintenance')).out)
      await until('both pipelines have begun', async () => arrivals === 2 || (await isOtherWaiting()))
      steps.push('stop')
      await coords[index]?.close()
      coords[index] = await join(index)
      steps.push('ready')
    }

    // The members run in this process, so the script only requests the restart.
    const server = createServer(({ url = '' }, response) => {
      checkAndRestart(url.slice(1)).then(
        () => response.end(),
        (error: Error) => response.writeHead(500).end(error.stack),
      )
    })
    const script = folder.at('check-and-restart.mjs')
    const url = `http://127.0.0.1:${await listenOn(server)}/`
    writeFileSync(
      script,
      `const answer = await fetch('${url}' + process.argv[2])\nif (!answer.ok) throw await answer.text()`,
    )
    try {
      const bystander = await coords[2].lock('/locks/ledger')
      const words = snippetOf('docs/operations/deploying.md', 'Restarting several members').trim().split(' ').slice(3)
      const pipeline = (name: string) =>
        cli(
          ...words.flatMap(
            (word) => ({ './check-and-restart.sh': [process.execPath, script], 'orders-1': name })[word] ?? word,
          ),
        )
      for (const { code, text } of await Promise.all([pipeline('orders-1'), pipeline('orders-2')]))
        assert.equal(code, 0, text)
      assert.deepEqual(steps, ['stop', 'ready', 'stop', 'ready'])
      assert.equal(bystander.held, true)
    } finally {
      server.close()
      await Promise.all(coords.map((coord) => coord.close()))
    }
  })
})
