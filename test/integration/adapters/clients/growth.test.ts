import assert from 'node:assert/strict'
import { type JoinOptions, joinEnsemble } from 'embedded-coord'
import { serveClients } from '../../../../adapters/clients/serve.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { warningsDuring } from '../../../support/uncaught.ts'

describe('three members that replace a single process', () => {
  const folder = folderFor('each')
  const variants: Record<string, (peers: string[], index: number) => Pick<JoinOptions, 'peers' | 'share'>> = {
    'are shared': (peers, index) => ({ peers, share: folder.at(`${index}`) }),
    'have one founder': (peers) => ({ peers: peers.slice(0, 1) }),
  }

  for (const [name, optionsOf] of Object.entries(variants))
    it(`grant no lock that the old process holds, if they ${name}`, async () => {
      const ports = await freePorts(6)
      const port = (index: number): number => ports[index] as number
      const peers = [0, 1, 2].map((index) => `ws://127.0.0.1:${port(index)}`)
      await using old = await joinEnsemble()
      const server = await serveClients(old, { port: port(3) })
      const lock = await old.lock('/x')
      await server.close()
      const warnings = await warningsDuring(async () => {
        const joins = [0, 1, 2].map((index) =>
          joinEnsemble({
            storage: name === 'are shared' ? undefined : 'memory',
            ...optionsOf(peers, index),
            listen: { port: port(index) },
            serve: (coord) => serveClients(coord, { port: port(3 + index) }),
          }),
        )
        try {
          await (await joins[1])?.lock('/x')
          assert.equal(lock.held, false)
        } finally {
          await old.close()
          await Promise.all((await Promise.all(joins)).map((coord) => coord.close()))
        }
      })
      assert.doesNotMatch(warnings.join('\n'), /deleted or replaced/)
    })
})
