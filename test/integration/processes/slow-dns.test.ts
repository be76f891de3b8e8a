/**
 * Slow DNS lookups on libuv's real thread pool. A preloaded getaddrinfo hangs for `slow-*` and resolves all other names
 * to loopback.
 */
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { freePorts } from '../../support/free-ports.ts'
import { requireProgram } from '../../support/requirements.ts'
import { folderFor } from '../../support/temp-folder.ts'

const getaddrinfo = `
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
  if (strncmp(name, "slow-", 5) == 0) { sleep(600); return EAI_AGAIN; }
  struct addrinfo numeric = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM };
  return ((typeof(&getaddrinfo))dlsym(RTLD_NEXT, "getaddrinfo"))("127.0.0.1", service, &numeric, found);
}`

/**
 * A client, a ZooKeeper client and DNS discovery each look up a slow name. Then a client reconnects to a name that it
 * has used before, and the application looks up a new name.
 */
const program = `
import { lookup } from 'node:dns/promises'
import { connect } from './adapters/clients/client.ts'
import { serveClients } from './adapters/clients/index.ts'
import { connectZooKeeper } from './adapters/zookeeper/index.ts'
import { joinEnsemble } from './lib/index.ts'
const [unused, port] = JSON.parse(process.env.PORTS)
await serveClients(await joinEnsemble(), { port })
const connectByName = () => connect('ws://orders-0:' + port)
await (await connectByName()).close()
connect('ws://slow-1:' + unused).catch(() => {})
connectZooKeeper('slow-2:' + unused).catch(() => {})
await joinEnsemble({ listen: { port: 0 }, storage: 'memory', peers: { dns: 'slow-3', port: unused }, waitFor: 'start' })
await connectByName()
console.log((await lookup('database')).address)
`

describe('DNS lookups that hang', () => {
  const folder = folderFor('all')

  it('block neither the application nor the connections to known hosts', async function () {
    if (process.platform !== 'linux') this.skip()
    requireProgram(this, 'cc', 'gcc')
    const library = folder.at('getaddrinfo.so')
    execFileSync('cc', ['-shared', '-fPIC', '-xc', '-', '-o', library], { input: getaddrinfo })
    const child = spawn(process.execPath, ['--import=tsx', '--input-type=module', '--eval', program], {
      env: { ...process.env, LD_PRELOAD: library, PORTS: JSON.stringify(await freePorts(2)) },
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    try {
      const [output] = await once(child.stdout, 'data', { signal: AbortSignal.timeout(60_000) })
      assert.equal(String(output).trim(), '127.0.0.1')
    } finally {
      // A normal exit would wait for the lookup.
      child.kill('SIGKILL')
    }
  })
})
