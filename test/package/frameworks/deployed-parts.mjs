// Uses each part of the package that loads further files at run time. A bundle has no script for `thread`.
import assert from 'node:assert/strict'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { serveOperatorPage } from 'embedded-coord/adapters/operator'
import { FileStorage } from 'embedded-coord/adapters/storage-file'
import { connect } from 'embedded-coord/client'

const listen = { host: '127.0.0.1', port: 0 }

async function useEveryPart() {
  const coord = await joinEnsemble({ name: 'a', listen, storage: new FileStorage('store'), valueEncoding: 'cbor' })
  await coord.create('/date', new Date(5))
  assert.deepEqual((await coord.getData('/date')).data, new Date(5))
  const client = await connect((await serveClients(coord, { port: 0 })).address)
  assert.equal(await client.counter('/visits').add(), 1)
  const peer = await joinEnsemble({
    name: 'b',
    listen,
    storage: 'memory',
    peers: [coord.member.address],
    thread: !process.env.IS_BUNDLE,
  })
  assert.equal(await peer.counter('/visits').add(), 2)
  for (const visits of [1, 2])
    assert.equal(await (await joinEnsemble({ share: `${process.cwd()}/shared` })).counter('/visits').add(), visits)
  await new Promise((resolve) => coord.schedule('report', '* * * * * *', resolve))
  const { url } = await serveOperatorPage(coord, { port: 0 })
  assert.ok((await (await fetch(`${url}?file=page.js`)).text()).length > 10_000)
}

void useEveryPart()
  .then(() => console.log('every part works'), console.log)
  .finally(() => process.exit())
