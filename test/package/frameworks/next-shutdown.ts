/** Checks that a built copy of the Next.js example finishes its requests and a job after a repeated SIGTERM. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../support/free-ports.ts'
import { Server } from '../tarball/scripts.ts'
import { stopBehindProxy } from './keep-alive.ts'

export async function checkNextShutdown(folder: string): Promise<void> {
  const [port, coordPort] = (await freePorts(2)) as [number, number]
  const env = {
    COORD_PORT: coordPort,
    COORD_PEERS: `ws://127.0.0.1:${coordPort}`,
    COORD_SECRET: 'a secret that is only for this test',
  }
  // Behind a load balancer, the keep-alive timeout is longer than the platform's grace period.
  const manifest = join(folder, 'package.json')
  writeFileSync(manifest, readFileSync(manifest, 'utf8').replace('next start', 'next start --keepAliveTimeout 3600000'))
  const server = new Server(folder, port, { ...env, COORD_DIR: join(folder, `data-${port}`) })
  try {
    await server.get('/api/coord')
    await fetch(`${server.url}/api/mails`, { method: 'POST', body: '{"to":"ann"}' })
    while (!server.output.includes('sending to ann')) await sleep(10)
    let stoppedAgain: Promise<void> | undefined
    await stopBehindProxy(port, ['POST', '/api/mails', { to: 'bob' }], {
      stop: () => server.stop(),
      whileClosing: () => {
        stoppedAgain = server.stop()
      },
    })
    await stoppedAgain
    assert.match(server.output, /sent to ann/)
  } finally {
    server.kill()
  }
}
