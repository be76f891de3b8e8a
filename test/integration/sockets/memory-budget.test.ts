/** The memory budget's errors and readings reach the application in each deployment mode. */
import assert from 'node:assert/strict'
import { connect } from 'embedded-coord/client'
import { serveClients } from '../../../adapters/clients/index.ts'
import { withReserve } from '../../../lib/api/reserve.ts'
import { isBudgetError } from '../../../lib/base/budget-error.ts'
import { type Client, joinEnsemble } from '../../../lib/index.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'

const memoryBudget = 2 ** 17

describe('the memory budget', () => {
  for (const mode of ['thread', 'share', 'remote', 'confined'])
    it(`rejects and resumes the writes of a ${mode} client`, async () => {
      using folder = new TempFolder()
      await using coord = await joinEnsemble({
        memoryBudget,
        ...(mode === 'thread' && { thread: true }),
        ...(mode === 'share' && { share: folder.at('share') }),
      })
      const warnings = new Set<string>()
      coord.member.on('warning', (_, code) => warnings.add(code))
      const grant = { access: 'write', ...(mode === 'confined' && { root: '/tenant' }) } as const
      await using server =
        mode === 'remote' || mode === 'confined'
          ? await serveClients(coord, { port: 0, authenticate: () => grant })
          : undefined
      await using remote = server && (await connect([server.address]))
      const client: Client = remote ?? coord
      await client.create('/ballast', new Uint8Array(memoryBudget))
      const writes = [
        () => client.create('/a/b', undefined, { parents: true }),
        () => client.jobs('mails').submit(new Uint8Array(1)),
      ]
      for (const write of writes) await assert.rejects(write, (error) => isBudgetError(error))
      for (const write of [
        () => client.create('/c/d', undefined, { parents: true }),
        () => client.setData('/c', new Uint8Array(600)),
        () => client.jobs('mails').submit(new Uint8Array(1)),
      ])
        await withReserve<unknown>(write)
      await client.withLock('/lock', () => {})
      await until(
        'the usage is reported',
        () => coord.measurements.read().memory?.rejects === 'growth' && warnings.has('COORD_WARN_MEMORY'),
      )
      await client.delete('/ballast')
      for (const write of writes) await write()
    })
})
