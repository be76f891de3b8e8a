import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { outputOf } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'

const limitMs = 240_000

describe('examples/shop', () => {
  before(function () {
    if (process.platform !== 'linux') this.skip()
  })

  it('keeps accepting orders and sends an email for every order when each of its processes is killed in turn', async () => {
    using folder = new TempFolder()
    const [port] = (await freePorts(1)) as [number]
    const env = { ...process.env, SHOP_REPORT: '* * * * * *', PORT: `${port}` }
    const first = spawn(process.execPath, ['--import', 'tsx', 'examples/shop/shop.ts', folder.path], {
      env,
      detached: true,
    })
    const output = outputOf(first)

    const began = Date.now()
    /** Polls `look` and times out before Mocha does, so that the failure names the unmet condition. */
    const waitFor = <T>(what: string, look: () => Promise<T | undefined> | T | undefined): Promise<T> =>
      until(what, look, began + limitMs - Date.now(), 100)
    /** Retries a request until the shop responds. */
    const ask = (path: string, method = 'GET'): Promise<unknown> =>
      waitFor(`an answer to ${method} ${path}`, async () => {
        try {
          const signal = AbortSignal.timeout(20_000)
          const response = await fetch(`http://127.0.0.1:${port}${path}`, { method, signal })
          return response.ok ? await response.json() : undefined
        } catch {
          // The process that was listening on the port has exited.
          return undefined
        }
      })
    /**
     * Waits for three processes and returns their pids. A process that briefly lost its session has also been replaced.
     */
    const processes = (): Promise<number[]> =>
      waitFor('three processes', async () => {
        const pids = (await ask('/processes')) as number[]
        return pids.length >= 3 && pids.every(isAlive) ? pids : undefined
      })
    const ordered: number[] = []
    const order = async (): Promise<void> => {
      ordered.push((await ask('/orders?customer=ann&product=tea', 'POST')) as number)
    }
    const linesOf = (file: string): string[] =>
      existsSync(folder.at(file)) ? readFileSync(folder.at(file), 'utf8').trim().split('\n') : []
    const isSent = (number: number): boolean => linesOf('mails.txt').some((line) => line.includes(`order ${number}:`))

    const started = new Set<number>()
    try {
      const victims = await processes()
      assert.ok(victims.includes(first.pid as number), 'the command itself is one of them')
      for (const victim of victims.slice(0, 3)) {
        for (const pid of await processes()) started.add(pid)
        const orders = Array.from({ length: 20 }, order)
        process.kill(victim, 'SIGKILL')
        await Promise.all(orders)
      }
      for (const pid of await processes()) started.add(pid)
      await waitFor('the mails of all orders', () => ordered.every(isSent))
      assert.equal(new Set(ordered).size, 60)
      assert.equal(linesOf('mails.txt').filter((line) => line === 'mails:').length, 1)
      const reports = linesOf('reports.txt').length
      await waitFor('another report', () => linesOf('reports.txt').length > reports)
      const logins = []
      for (let attempt = 0; attempt < 6; attempt += 1) logins.push(await ask('/login?customer=ann', 'POST'))
      assert.deepEqual(logins.slice(0, 5), Array(5).fill('welcome'))
      assert.notEqual(logins[5], 'welcome')
      await ask('/stop', 'POST')
      await waitFor('the end of all processes', () => ![...started].some(isAlive))
    } catch (error) {
      const state = ['status', 'processes', 'jobs'].map((command) => operate(folder.at('coord'), command))
      throw new Error([String(error), ...state, output()].join('\n'), { cause: error })
    } finally {
      // The process group contains every process of the shop, including any that have just started.
      if (isAlive(-(first.pid as number))) process.kill(-(first.pid as number), 'SIGKILL')
    }
  })

  it('finishes an open order on SIGTERM, and exits although a browser stays connected', async () => {
    using folder = new TempFolder()
    const [port] = (await freePorts(1)) as [number]
    const env = { ...process.env, PORT: `${port}` }
    const shop = spawn(process.execPath, ['--import', 'tsx', 'examples/shop/shop.ts', folder.path], {
      env,
      detached: true,
    })
    const output = outputOf(shop)
    const exited = once(shop, 'exit')
    try {
      await until('the server', () => output().includes(`process ${shop.pid} serves`), limitMs, 100)
      const [spare, order] = [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')]
      const [spareEnded, answer] = [text(spare), text(order)]
      await new Promise((resolve) => order.write('POST /orders HTTP/1.1\r\nhost: shop\r\n', resolve))
      const live = await fetch(`http://127.0.0.1:${port}/live`)

      shop.kill('SIGTERM')
      await assert.rejects(live.text(), { message: 'terminated' })
      order.write('\r\n')
      assert.match(await answer, /^HTTP\/1.1 200 .*\r\n\r\n1\n$/s)
      assert.equal(await spareEnded, '')
      assert.deepEqual(await exited, [0, null])
    } finally {
      if (isAlive(-(shop.pid as number))) process.kill(-(shop.pid as number), 'SIGKILL')
    }
  })
})

/** Runs a CLI command against the share directory and returns its output. */
function operate(directory: string, command: string): string {
  const args = ['--import', 'tsx', 'adapters/cli/main.ts', command, '--share', directory]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 20_000 })
  return `${command}:\n${stdout}${stderr}`
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}
