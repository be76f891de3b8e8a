import assert from 'node:assert/strict'
import { maskingFor } from '../../../../adapters/clients/masking.ts'

describe("the mask of a remote client's frames", () => {
  it('is zero only where no transparent proxy can read the connection', () => {
    for (const address of ['wss://a.example/coord', 'ws://127.0.0.1:1/', 'ws://[::1]/', 'ws://localhost/']) {
      const mask = Buffer.from('mask')
      maskingFor(address).generateMask?.(mask)
      assert.deepEqual(mask, Buffer.alloc(4), address)
    }
    for (const address of ['ws://a.example/coord', 'ws://10.0.0.5/', 'ws://127.0.0.1.example/'])
      assert.deepEqual(maskingFor(address), {}, address)
  })
})
