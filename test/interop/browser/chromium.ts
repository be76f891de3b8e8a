/**
 * Drives a real Chromium over the DevTools protocol. It uses the Debian package `chromium`, or the executable named by
 * the CHROMIUM environment variable.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { WebSocket } from 'ws'
import { until } from '../../integration/sockets/fixture.ts'

const program = process.env['CHROMIUM'] ?? 'chromium'

export const hasChromium = (): boolean => spawnSync(program, ['--version'], { stdio: 'ignore' }).status === 0

interface Reply {
  readonly id?: number
  readonly method?: string
  readonly params?: Readonly<Record<string, unknown>>
  readonly result?: Readonly<Record<string, unknown>>
  readonly error?: { readonly message: string }
}

export interface Screen {
  readonly width: number
  readonly height: number
  /** Emulates a phone with a high-density touch screen. */
  readonly mobile?: boolean
  readonly dark?: boolean
  readonly scale?: number
}

export class Chromium implements AsyncDisposable {
  readonly #process: ChildProcess
  readonly #socket: WebSocket
  readonly #folder: string
  readonly #waiting = new Map<number, (reply: Reply) => void>()
  readonly #pages = new Map<string, Page>()
  #last = 0

  private constructor(process: ChildProcess, socket: WebSocket, folder: string) {
    this.#process = process
    this.#socket = socket
    this.#folder = folder
    socket.on('message', (data: Buffer) =>
      this.#onMessage(JSON.parse(data.toString()) as Reply & { sessionId?: string }),
    )
  }

  static async start(): Promise<Chromium> {
    const folder = mkdtempSync(join(tmpdir(), 'chromium-'))
    // The three `--disable-*` options below stop Chromium from contacting Google's servers.
    const options = ['--headless', '--disable-gpu', '--no-first-run']
    options.push('--disable-background-networking', '--disable-component-update', '--disable-sync')
    options.push('--remote-debugging-port=0')
    // Chromium otherwise ignores navigations beyond 200 in ten seconds, which a crawler reaches on a fast machine.
    options.push('--disable-ipc-flooding-protection')
    // Chromium's sandbox does not start as root.
    if (process.getuid?.() === 0) options.push('--no-sandbox')
    const browser = spawn(program, [...options, `--user-data-dir=${folder}`, 'about:blank'], {
      stdio: ['ignore', 'ignore', 'pipe'],
    })
    for await (const line of createInterface({ input: browser.stderr })) {
      const address = /DevTools listening on (\S+)/.exec(line)?.[1]
      if (address === undefined) continue
      browser.stderr.resume()
      const socket = new WebSocket(address, { perMessageDeflate: false })
      await once(socket, 'open')
      return new Chromium(browser, socket, folder)
    }
    throw new Error('chromium has ended without a word about its DevTools')
  }

  async open(url: string, screen: Screen = { width: 1280, height: 900 }): Promise<Page> {
    // Use a separate window, because a background tab counts as hidden.
    const { targetId } = await this.send('Target.createTarget', { url: 'about:blank', newWindow: true })
    const { sessionId } = await this.send('Target.attachToTarget', { targetId, flatten: true })
    const page = new Page(this, sessionId as string)
    this.#pages.set(sessionId as string, page)
    await page.begin(url, screen)
    return page
  }

  async send(method: string, params: object = {}, sessionId?: string): Promise<Readonly<Record<string, unknown>>> {
    this.#last += 1
    const id = this.#last
    const reply = await new Promise<Reply>((resolve) => {
      this.#waiting.set(id, resolve)
      this.#socket.send(JSON.stringify({ id, method, params, sessionId }))
    })
    assert.equal(reply.error, undefined, `${method}: ${reply.error?.message}`)
    return reply.result ?? {}
  }

  #onMessage(reply: Reply & { readonly sessionId?: string }): void {
    if (reply.id !== undefined) {
      this.#waiting.get(reply.id)?.(reply)
      this.#waiting.delete(reply.id)
    } else this.#pages.get(reply.sessionId ?? '')?.onEvent(reply.method ?? '', reply.params ?? {})
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#process.exitCode === null && this.#process.signalCode === null) {
      // Close gracefully. After SIGKILL, Chromium's child processes keep writing to the profile directory for a while.
      const closed = once(this.#process, 'exit')
      this.#socket.send(JSON.stringify({ id: 0, method: 'Browser.close' }))
      const kill = setTimeout(() => this.#process.kill('SIGKILL'), 20_000)
      await closed
      clearTimeout(kill)
    }
    this.#socket.terminate()
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 })
  }
}

const keyCodes: Readonly<Record<string, number>> = { Tab: 9, Enter: 13, Escape: 27, ' ': 32, End: 35, Home: 36 }

export class Page {
  /** Uncaught exceptions, console errors and blocked resources that the page reported. */
  readonly problems: string[] = []
  /** The URLs of the page's WebSockets, in the order they were opened. */
  readonly webSockets: string[] = []
  readonly #browser: Chromium
  readonly #session: string

  constructor(browser: Chromium, session: string) {
    this.#browser = browser
    this.#session = session
  }

  async begin(url: string, screen: Screen): Promise<void> {
    for (const domain of ['Page', 'Runtime', 'Log', 'Network']) await this.#send(`${domain}.enable`)
    await this.show(screen)
    await this.#send('Page.navigate', { url })
  }

  async show({ width, height, mobile = false, dark = false, scale = 1 }: Screen): Promise<void> {
    await this.#send('Emulation.setDeviceMetricsOverride', { width, height, mobile, deviceScaleFactor: scale })
    const features = [{ name: 'prefers-color-scheme', value: dark ? 'dark' : 'light' }]
    await this.#send('Emulation.setEmulatedMedia', { features })
  }

  /** Freezes or resumes the page, as browsers do with a long-hidden tab. */
  async freeze(isFrozen: boolean): Promise<void> {
    await this.#send('Page.setWebLifecycleState', { state: isFrozen ? 'frozen' : 'active' })
  }

  /** Evaluates an expression in the page and returns its JSON-serializable value. */
  async evaluate<T>(expression: string): Promise<T> {
    const options = { expression, awaitPromise: true, returnByValue: true, userGesture: true }
    const { result, exceptionDetails } = await this.#send('Runtime.evaluate', options)
    assert.equal(exceptionDetails, undefined, `${expression}: ${JSON.stringify(exceptionDetails)}`)
    return (result as { readonly value: T }).value
  }

  /** Waits until an expression is true. An error counts as false, because the page may be navigating or rendering. */
  async until(expression: string): Promise<void> {
    let lastError: unknown
    const isTrue = (): Promise<boolean> =>
      this.evaluate<boolean>(`Boolean(${expression})`).catch((error: unknown) => {
        lastError = error
        return false
      })
    await until(expression, isTrue).catch((error: Error) => {
      throw new Error(error.message, { cause: lastError })
    })
  }

  /** Returns the visible text of the element that matches `selector`. */
  text(selector: string = 'body'): Promise<string> {
    return this.evaluate(`document.querySelector(${JSON.stringify(selector)})?.innerText ?? ''`)
  }

  async press(key: string, modifiers: number = 0): Promise<void> {
    const code = { key, code: key, windowsVirtualKeyCode: keyCodes[key], modifiers }
    const text = key === 'Enter' ? '\r' : key === ' ' ? ' ' : undefined
    await this.#send('Input.dispatchKeyEvent', { type: text === undefined ? 'rawKeyDown' : 'keyDown', text, ...code })
    await this.#send('Input.dispatchKeyEvent', { type: 'keyUp', ...code })
  }

  async type(text: string): Promise<void> {
    await this.#send('Input.insertText', { text })
  }

  /**
   * Saves a screenshot as PNG or WebP, depending on the file name. With `isWhole`, it captures the full scrollable
   * page.
   */
  async screenshot(file: string, { isWhole = false }: { readonly isWhole?: boolean } = {}): Promise<void> {
    const kind = file.endsWith('.webp') ? { format: 'webp', quality: 85 } : { format: 'png' }
    const { data } = await this.#send('Page.captureScreenshot', { ...kind, captureBeyondViewport: isWhole })
    writeFileSync(file, data as string, 'base64')
  }

  onEvent(method: string, params: Readonly<Record<string, unknown>>): void {
    if (method === 'Network.webSocketCreated') this.webSockets.push(params['url'] as string)
    const { entry, type } = params as { readonly entry?: { readonly level: string }; readonly type?: string }
    const isProblem =
      method === 'Runtime.exceptionThrown' ||
      (method === 'Log.entryAdded' && entry?.level === 'error') ||
      (method === 'Runtime.consoleAPICalled' && type === 'error') ||
      method === 'Page.javascriptDialogOpening'
    if (isProblem) this.problems.push(JSON.stringify(params))
  }

  #send(method: string, params: object = {}): Promise<Readonly<Record<string, unknown>>> {
    return this.#browser.send(method, params, this.#session)
  }
}
