/** A member of the last release stops while a client holds a lock, and this release starts at its port. */
import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { lastRelease, releasedWithClients } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'

describe('a lock holder record written by the previous release', () => {
  for (const [title, directory, keepsLock] of [
    ['lets a client keep its lock if the member starts from the same store', 'store', true],
    ['does not let a client keep its lock if the member starts from a backup', 'backup', false],
  ] as const)
    it(title, async () => {
      using folder = new TempFolder()
      const [port = 0] = await freePorts(1)
      const previous = await releasedWithClients(lastRelease)
      const startPrevious = () => previous.joinEnsemble({ storage: new previous.FileStorage(folder.at('store')) })
      await (await startPrevious()).close()
      cpSync(folder.at('store'), folder.at('backup'), { recursive: true })
      await using old = await startPrevious()
      const { address } = await previous.serveClients(old, { port })
      await using client = await connect(address, { sessionTimeoutMs: 60_000 })
      const lock = await client.lock('/x')
      await old.close()

      await using coord = await joinEnsemble({
        storage: new FileStorage(folder.at(directory)),
        serve: (serving) => serveClients(serving, { port }),
      })
      const second = await coord.tryLock('/x')
      assert.deepEqual({ first: lock.held, second: second !== undefined }, { first: keepsLock, second: !keepsLock })
      await client.close()
    })
})
