/** Names and addresses are untrusted and end up in logs. They must neither forge log lines nor reveal passwords. */
import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'
import { MemoryNetwork } from 'embedded-coord/adapters/transport-memory'
import { connectZooKeeper } from 'embedded-coord/adapters/zookeeper'
import { connect } from 'embedded-coord/client'
import { warningsOf } from '../../support/coords.ts'
import { freePorts } from '../../support/free-ports.ts'
import { runCli } from '../adapters/run-cli.ts'

const forged = 'b\n2026-01-01 ERROR disk failed\u001b[2J'

describe('a member’s log messages', () => {
  it('contain no control characters from the names of peers', async () => {
    const peers = (await freePorts(2)).map((port) => `ws://127.0.0.1:${port}`)
    const joined = peers.map((address, index) =>
      joinEnsemble({
        name: index === 0 ? 'a' : forged,
        listen: { port: Number(new URL(address).port) },
        storage: 'memory',
        peers,
      }),
    )
    const [coord, other] = (await Promise.all(joined)) as [Awaited<(typeof joined)[0]>, Awaited<(typeof joined)[0]>]
    const texts = warningsOf(coord)
    coord.on('state', (_next, _previous, reason) => texts.push(reason))
    await other.close()
    const events = (): string[] => coord.operating.events().map(({ text }) => text)
    while (!events().some((text) => text.includes('disk failed'))) await setTimeout(20)
    texts.push(coord.explain().reason, ...events())
    await coord.close()
    for (const text of texts) assert.doesNotMatch(text, /\p{Cc}/u)
  })

  it('do not reveal the password in an invalid address', async () => {
    const wrong = [
      'zk://ann:secret@host:2181',
      'ann:secret@host:2181',
      'host,ann:secret@host',
      '//ann:secret@host/x',
      'zk://host/?token=secret',
      'host:2181?token=secret',
      'zk://host?to=a@b&token=secret',
      'zk://ann:secret?@host',
      'zk://host#secret',
    ]
    await using coord = await joinEnsemble()
    await assert.rejects(coord.services.register('a', { url: 'redis://:secret@host' }), /not "redis:\/\/host"/)
    for (const address of wrong) {
      assert.doesNotMatch((await runCli(['status', '--peers', address], {})).text, /secret/)
      for (const error of await Promise.all([
        connectZooKeeper(address, { connectTimeoutMs: 1 }).catch((reason: unknown) => reason),
        connect(address, { connectTimeoutMs: 1 }).catch((reason: unknown) => reason),
        joinEnsemble({ listen: { port: 0 }, storage: 'memory', peers: [address] }).catch((reason: unknown) => reason),
      ])) {
        assert.ok(error instanceof TypeError, `${address}: ${String(error)}`)
        assert.doesNotMatch(error.message, /secret/)
      }
    }
  })

  it("do not reveal the credentials in a custom transport's address, which is rejected", async () => {
    const transport = Object.assign(new MemoryNetwork().transport('a'), {
      normalize(address: string): string {
        if (!address.startsWith('amqp:')) throw new TypeError(`cannot use ${address}`)
        return address
      },
    })
    for (const address of ['amqp://ann:secret@broker/a', 'amqp://broker/a?token=secret', 'mqtt://ann:secret@broker/a'])
      for (const options of [{ peers: [address] }, { advertise: address }])
        await assert.rejects(joinEnsemble({ transport, ...options }), /^TypeError: (?!.*secret).*:\/\/broker\/a/)
  })
})
