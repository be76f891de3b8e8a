/** A member reuses the memory of large replies, but only after the client has received them. */
import assert from 'node:assert/strict'
import { VirtualFleet } from './fleet.ts'

it('sends each client its own large values, even if replies are resent', async () => {
  await using fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 1, max: 5 } })
  const processes = [1, 2, 3].map(() => fleet.connect<Uint8Array>({ valueEncoding: 'view' }))
  let reads = 0
  const readAll = Promise.all(
    processes.map(async ({ client }, index) => {
      const value = new Uint8Array(20_000).fill(index + 1)
      await client.create(`/${index}`, value)
      for (let round = 0; round < 20; round += 1) {
        for (const { data } of await Promise.all([1, 2, 3].map(() => client.getData(`/${index}`))))
          assert.equal(Buffer.compare(data as Uint8Array, value), 0)
        reads += 1
        if (reads % 7 === 0) for (const process of processes) fleet.cut(process)
      }
    }),
  )
  await fleet.until(readAll)
})
