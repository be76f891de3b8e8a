/** A local client proves its account, so that connecting does not get slower with the number of sockets. */
import assert from 'node:assert/strict'
import fs from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { createServer, connect as dial, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { AccountKey, answerChallenge } from '../../../adapters/http-shared/account-proof.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { lastRelease, releasedWithClients } from '../../released/build.ts'
import { listenOn } from '../../support/loopback.ts'
import { replaced } from '../../support/system-faults.ts'

/** Returns the number of rows that this process reads from the table of sockets during `action`. */
async function rowsRead(action: () => Promise<unknown>): Promise<number> {
  let rows = 0
  using _ = replaced(fs, 'readSync', (original) => (file, buffer, ...rest) => {
    const bytes = Reflect.apply(original, fs, [file, buffer, ...rest]) as number
    if (fs.readlinkSync(`/proc/self/fd/${String(file)}`).includes('/net/tcp'))
      rows += (buffer as Buffer).toString('latin1', 0, bytes).split('\n').length - 1
    return bytes
  })
  await action()
  return rows
}

const keysOf = (address: string): string[] =>
  fs.readdirSync('/dev/shm').filter((name) => name.startsWith(`embedded-coord-local-key-${new URL(address).port}-`))

describe('the proof of an account', () => {
  for (const host of ['127.0.0.1', '::1'])
    it(`admits clients at ${host} without reading a row of the socket table`, async () => {
      await using coord = await joinEnsemble()
      const { address } = await serveClients(coord, { port: 0, host })
      const visit = async (): Promise<void> => {
        await using client = await connect(address)
        await Promise.all([client.openSession(), client.openSession()])
      }
      assert.equal(await rowsRead(() => Promise.all([visit(), visit(), visit()]).then(visit)), 0)
    })

  it('leaves a relayed client to the table', async () => {
    await using coord = await joinEnsemble()
    const { port } = new URL((await serveClients(coord, { port: 0 })).address)
    const relay = createServer((near) => pipeline(near, dial(Number(port), '127.0.0.1'), near, () => {}))
    const relayed = `ws://127.0.0.1:${await listenOn(relay)}`
    const rows = await rowsRead(async () => (await connect(relayed)).close()).finally(() => relay.close())
    assert.ok(rows > 0)
  })

  it('is not needed between this release and the last', async () => {
    const old = await releasedWithClients(lastRelease)
    await using coord = await joinEnsemble()
    await (await old.connect((await serveClients(coord, { port: 0 })).address)).close()
    await using oldCoord = await old.joinEnsemble()
    await (await connect((await old.serveClients(oldCoord, { port: 0 })).address)).close()
  })

  it('has a private key, and only while a server without authenticate listens', async () => {
    await using coord = await joinEnsemble()
    const server = await serveClients(coord, { port: 0 })
    const { address } = server
    assert.deepEqual(
      keysOf(address).map((name) => fs.statSync(`/dev/shm/${name}`).mode & 0o777),
      [0o400],
    )
    await server.close()
    assert.deepEqual(keysOf(address), [])
    assert.deepEqual(keysOf((await serveClients(coord, { port: 0, authenticate: () => ({}) })).address), [])
  })

  describe('on one connection', () => {
    const accepted = {
      localAddress: '::ffff:127.0.0.1',
      localPort: 1,
      remoteAddress: '::ffff:127.0.0.1',
      remotePort: 2,
    }
    const dialled = { localAddress: '127.0.0.1', localPort: 2, remoteAddress: '127.0.0.1', remotePort: 1 }
    let key: AccountKey
    beforeEach(() => {
      key = new AccountKey(1)
    })
    afterEach(() => key.withdraw())

    function challenged() {
      const [socket, headers] = [{ ...accepted } as Socket, [] as string[]]
      key.challenge(socket, headers)
      const [name = '', value = ''] = String(headers[0]).split(': ')
      const answer = (ends = {}, text = value) =>
        answerChallenge({ headers: { [name]: text }, socket: { ...dialled, ...ends } } as IncomingMessage)
      return { value, answer, accepts: (proof?: string) => key.isProven(socket, [proof ?? assert.fail('no proof')]) }
    }

    it('holds only for its ends, its nonce and its network namespace', async () => {
      const { answer, accepts } = challenged()
      assert.equal(accepts(await answer()), true)
      const others = [{ localPort: 3 }, { remotePort: 3 }, { localAddress: '127.0.0.2' }, { remoteAddress: '::1' }]
      for (const ends of others) assert.equal(accepts(await answer(ends)), false, JSON.stringify(ends))
      assert.equal(challenged().accepts(await answer()), false)
      using _ = replaced(fs, 'readlinkSync', () => () => 'net:[1]' as never)
      assert.equal(accepts(await answer()), false)
    })

    it('reads no file but a key', async () => {
      const { value, answer } = challenged()
      const [nonce, file = ''] = value.split(' ')
      const [copy, link] = [`/dev/shm/other-${process.pid}`, `${file}-1`]
      fs.copyFileSync(file, copy)
      fs.symlinkSync(copy, link)
      const answers = await Promise.all([copy, link].map((named) => answer({}, `${nonce} ${named}`)))
      for (const planted of [copy, link]) fs.rmSync(planted)
      assert.deepEqual(answers, [undefined, undefined])
    })
  })
})
