/** Runs examples/rooms in real processes, with real y-websocket clients, through a rolling deploy and crashes. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { memoryStorage } from 'embedded-coord/testing'
import { WebSocket } from 'ws'
import { kill, outputOf, stop } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installExample, npm } from '../../support/install.ts'
import { retryAfterStall } from '../../support/stalls.ts'
import { until } from '../../support/until.ts'

const idsOf = (prefix: string, length: number) => Array.from({ length }, (_, index) => `${prefix}-${index}`)
const editsIn = (text: string) => text.split(';').filter(Boolean).sort()

const observe = (peers: string[]) =>
  joinEnsemble({ peers, listen: { port: 0 }, role: 'observer', storage: memoryStorage() })
const untilBalanced = (coord: Coord) =>
  until('every process has its share', async () =>
    (await coord.workers('/rooms').status()).workers.every(({ tasks }) => tasks === 32),
  )

describe('the example rooms', () => {
  let folder = ''
  before(() => {
    process.setMaxListeners(0) // each client of y-websocket listens for the exit
    folder = installExample('../rooms')
    npm(folder, 'run', 'prestart')
  })
  after(() => rmSync(folder, { recursive: true, force: true }))

  async function startSite(saveMs: number) {
    for (const name of ['documents.db', 'rooms-0', 'rooms-1', 'rooms-2'])
      rmSync(join(folder, 'data', name), { recursive: true, force: true })
    const [port, ...ports] = await freePorts(7)
    const [webPorts, memberPorts] = [ports.slice(0, 3), ports.slice(3)]
    const env = { PORT: `${port}`, WEB_PORTS: webPorts.join(), MEMBER_PORTS: memberPorts.join(), SAVE_MS: `${saveMs}` }
    const outputs: (() => string)[] = []
    const children: ChildProcess[] = []
    const run = async (file: string, index = 0) => {
      const child = spawn(process.execPath, [file], { cwd: folder, env: { ...env, INDEX: `${index}` } })
      const output = outputOf(child)
      children.push(child)
      outputs.push(output)
      await until(`${file} starts`, () => output().includes('http://'))
      return child
    }
    const load = createRequire(join(folder, 'package.json'))
    const [{ Doc }, { WebsocketProvider }] = [load('yjs'), load('y-websocket')]
    const disconnects = new Set<() => void>()

    const request = async (path: string, body?: string, at = port) => {
      const method = body === undefined ? 'GET' : 'POST'
      const response = await fetch(`http://127.0.0.1:${at}${path}`, { method, ...(body && { body }) })
      assert.equal(response.status, 200, `${method} ${path}`)
      return response.text()
    }

    const site = {
      servers: [] as ChildProcess[],
      webPorts,
      peers: memberPorts.map((port) => `ws://127.0.0.1:${port}`),
      request,
      output: () => outputs.map((output) => output()).join(''),
      async start(index: number) {
        site.servers[index] = await run('server.mjs', index)
      },
      connect(id: string) {
        const doc = new Doc()
        const options = { WebSocketPolyfill: WebSocket, disableBc: true }
        const provider = new WebsocketProvider(`ws://127.0.0.1:${port}/rooms`, id, doc, options)
        const disconnect = () => {
          disconnects.delete(disconnect)
          provider.destroy()
          doc.destroy()
        }
        disconnects.add(disconnect)
        const text = doc.getText()
        return { id, type: (edit: string) => text.insert(text.length, edit), text: () => `${text}`, disconnect }
      },
      async [Symbol.asyncDispose]() {
        for (const disconnect of disconnects) disconnect()
        await Promise.all(children.map((child) => stop(child)))
      },
    }
    try {
      await Promise.all([run('balancer.mjs'), ...[0, 1, 2].map((index) => site.start(index))])
      await until('the balancer serves', () => request('/').then(Boolean, () => false))
      return site
    } catch (error) {
      await site[Symbol.asyncDispose]()
      throw new Error(site.output(), { cause: error })
    }
  }

  it('loses no edit and fails no request in a rolling deploy', async () => {
    // Only `unload` saves, and no client stays connected to these documents to send a lost edit again.
    await using site = await startSite(3_600_000)
    assert.equal(await site.request('/page.js'), readFileSync(join(folder, 'data/page.js'), 'utf8'))
    const ids = idsOf('visited', 30)
    const pairs = idsOf('open', 6).flatMap((id) => [site.connect(id), site.connect(id)])
    const expected = new Map([...ids, ...pairs.map(({ id }) => id)].map((id) => [id, [] as string[]]))
    let [count, isDeploying] = [0, true]
    const nextEdit = (id: string) => {
      expected.get(id)?.push(`<${++count}>`)
      return `<${count}>;`
    }
    const repeat = async (act: (id: string) => unknown) => {
      for (; isDeploying; await sleep(40)) await act(ids[count % ids.length] as string)
    }
    const post = (id: string) => site.request(`/rooms/${id}`, nextEdit(id))
    const visit = async (id: string) => {
      const [client, edit] = [site.connect(id), nextEdit(id)]
      client.type(edit)
      await until('the owner has the edit', async () => (await site.request(`/rooms/${id}`)).includes(edit))
      client.disconnect()
    }
    const type = () => {
      const client = pairs[count % pairs.length] ?? assert.fail()
      client.type(nextEdit(client.id))
    }
    const deploy = async () => {
      for (let step = 0; step < 3 * Number(process.env['ROUNDS'] ?? 1) && isDeploying; step += 1) {
        const server = site.servers[step % 3] ?? assert.fail()
        await sleep(1500)
        await kill(server, 'SIGTERM')
        assert.equal(server.exitCode, 0, site.output())
        await site.start(step % 3)
      }
      await sleep(1500)
    }
    const activities = [deploy(), ...[post, post, post, visit, visit, type].map(repeat)]
    const outcomes = await Promise.allSettled(
      activities.map((activity) => activity.finally(() => (isDeploying = false))),
    )
    for (const outcome of outcomes)
      if (outcome.status === 'rejected') throw new Error(site.output(), { cause: outcome.reason })

    // Concurrent edits never interleave, because each is one insertion at the end.
    for (const { id, text } of pairs)
      await until(`${id} converges`, () => editsIn(text()).length === expected.get(id)?.length)
    for (const [id, edits] of expected) assert.deepEqual(editsIn(await site.request(`/rooms/${id}`)), edits.sort(), id)
    assert.doesNotMatch(site.output(), /Cannot |UNHANDLED_FAILURE|STILL_RUNNING|SAME_ADDRESS/)
    console.log(`      ${count} edits`)
  })

  it("serves every key within a second of a killed process's session, with the edits of open pages", () =>
    retryAfterStall(150, async () => {
      await using site = await startSite(3_600_000)
      await using observer = await observe(site.peers)
      await untilBalanced(observer)
      const clients = idsOf('open', 24).map((id) => site.connect(id))
      for (const client of clients) client.type('typed;')
      const readAll = () =>
        Promise.all(clients.map(({ id }) => site.request(`/rooms/${id}`, undefined, site.webPorts[1])))
      await until('the owners have the edits', async () => (await readAll()).every((text) => text === 'typed;'))

      const { children } = await observer.getChildren('/rooms/workers')
      let endedAt = Number.NaN
      for (const name of children)
        await observer.exists(`/rooms/workers/${name}`, { watch: () => (endedAt ||= performance.now()) })
      await kill(site.servers[0] ?? assert.fail())
      await readAll()
      const servedAt = performance.now()
      await until('the session has ended', () => endedAt > 0)
      console.log(`      served ${Math.round(servedAt - endedAt)} ms after the end of the session`)
      assert.ok(servedAt - endedAt < 1000)
      await until('the pages have sent their edits again', async () =>
        (await readAll()).every((text) => text === 'typed;'),
      )
    }))

  it('rejects the late save of a process that was stopped', async () => {
    await using site = await startSite(3_600_000)
    {
      // Until then, the process that will be stopped may own no document, or save its documents in a move.
      await using observer = await observe(site.peers)
      await untilBalanced(observer)
    }
    const ids = idsOf('document', 30)
    const postAll = (edit: string, at?: number) => Promise.all(ids.map((id) => site.request(`/rooms/${id}`, edit, at)))
    await postAll('early;')
    const [stopped] = site.servers
    stopped?.kill('SIGSTOP')
    // A request to the stopped process fails, because it may have run.
    const isServed = (id: string) =>
      site.request(`/rooms/${id}`, undefined, site.webPorts[1]).then(
        () => true,
        () => false,
      )
    await until('every document is served', async () => (await Promise.all(ids.map(isServed))).every(Boolean))
    const texts = await postAll('late;', site.webPorts[1])
    assert.ok(texts.includes('late;'), 'the stopped process had unsaved edits')
    stopped?.kill('SIGCONT')
    await until('its save fails', () => site.output().includes('its last changes may be lost'))
    await Promise.all(site.servers.map((server) => kill(server, 'SIGTERM')))
    await Promise.all([0, 1, 2].map((index) => site.start(index)))
    assert.deepEqual(
      await Promise.all(ids.map((id) => site.request(`/rooms/${id}`, undefined, site.webPorts[1]))),
      texts,
    )
  })
})
