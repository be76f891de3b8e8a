import { createServer } from 'node:http'
import type { JoinOptions } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { addressAt, until, World } from './fixture.ts'

describe("the startup warning with waitFor: 'start'", () => {
  const warnings: string[] = []
  const onWarning = ({ message }: Error): void => void warnings.push(message)
  before(() => process.on('warning', onWarning))
  after(() => process.off('warning', onWarning))

  const cases: Record<string, [options: (ports: readonly number[]) => JoinOptions[], told: (port: number) => RegExp]> =
    {
      'names the missing founder': [
        ([own, other]) => [
          { listen: { port: own as number }, peers: [own, other].map((port) => addressAt(port as number)) },
        ],
        (port) => new RegExp(`nothing listens at ws://127.0.0.1:${port}/.*start the missing processes`),
      ],
      'reports that the secrets differ': [
        (ports) =>
          ports.map((port) => ({ listen: { port }, peers: ports.map(addressAt), secret: `the secret of ${port}` })),
        (port) => new RegExp(`different secret.*ws://127.0.0.1:${port}/`),
      ],
      'reports duplicate member names and that the member has stopped': [
        (ports) => ports.map((port) => ({ listen: { port }, peers: ports.map(addressAt), name: `orders ${ports[1]}` })),
        (port) => new RegExp(`has stopped.*have the same name, "orders ${port}"`),
      ],
      "reports that the application's server is not listening": [
        ([own, other]) => [
          {
            listen: { server: createServer() },
            advertise: addressAt(own as number),
            peers: [addressAt(other as number)],
            secret: 'a secret that is only for this test',
          },
        ],
        () => /your server is not listening yet: call its listen\(\) before you await a lock/,
      ],
    }
  for (const [what, [optionsOf, told]] of Object.entries(cases)) {
    it(what, async () => {
      await using world = new World()
      const ports = await freePorts(2)
      await Promise.all(optionsOf(ports).map((options) => world.join({ waitFor: 'start', ...options })))
      await until(`${told(ports[1] as number)} in ${warnings.join('\n')}`, () =>
        warnings.some((text) => told(ports[1] as number).test(text)),
      )
    })
  }
})
