import assert from 'node:assert/strict'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { rejectionOf } from '../../../../adapters/clients/origin.ts'
import { capturedWarnings } from '../../../support/system-faults.ts'

describe('the origins of apps and browser extensions', () => {
  const origins = ['capacitor://localhost', 'chrome-extension://abcdef', 'app://Shop:8080']
  const authenticate = () => ({})

  it('match by scheme, host and port', () => {
    const isAdmitted = (origin: string): boolean => {
      const headers = { origin, host: 'localhost', 'sec-websocket-protocol': 'p' }
      return rejectionOf({ headers, socket: {} }, 'p', true, origins) === undefined
    }
    const others = ['null', 'ionic://localhost', 'app://shop', 'chrome-extension://other', 'file://']
    assert.deepEqual([...origins, 'app://shop:8080', ...others].filter(isAdmitted), [...origins, 'app://shop:8080'])
  })

  it('connect if they are listed, and otherwise both ends name the origins option', async () => {
    using warnings = capturedWarnings()
    await using coord = await joinEnsemble()
    const { address } = await serveClients(coord, { port: 0, origins, authenticate })
    await (await connect(address, { headers: { origin: 'capacitor://localhost' } })).close()
    await assert.rejects(
      connect(address, { headers: { Origin: 'ionic://localhost' }, connectTimeoutMs: 3000 }),
      ({ message }: Error) => message.includes('origins option') && !message.includes('authenticate'),
    )
    assert.match(warnings.messages.join(), /a page from ionic:\/\/localhost: .*add it to the origins option/)
  })

  for (const [entry, message] of [
    ['https://app.example/', /"https:\/\/app.example\/".*write 'https:\/\/app.example'/],
    ['https://app.example:443', /write 'https:\/\/app.example'/],
    ['tauri://localhost/', /write 'tauri:\/\/localhost'/],
    ['https://app.example\r', /write 'https:\/\/app.example'/],
    ['https://*.app.example', /wildcards/],
    ['app.example', /"app.example".*needs a scheme/],
    ['null', /needs a scheme/],
    ['file://', /needs a scheme and a host/],
  ] as const)
    it(`reject the entry ${JSON.stringify(entry)} with its correction`, async () => {
      await using coord = await joinEnsemble()
      await assert.rejects(serveClients(coord, { port: 0, origins: [entry], authenticate }), {
        name: 'TypeError',
        message,
      })
    })
})
