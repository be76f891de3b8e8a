/** The page's HTTP client. All requests go to the page's own URL, and the query string selects the operation. */
import { useEffect, useState } from 'preact/hooks'

/** An error response from the server, with its HTTP status, error code and message. */
export class ServerError extends Error {
  readonly status: number
  readonly code: string | undefined

  constructor(status: number, code: string | undefined, message: string) {
    super(message)
    this.status = status
    this.code = code
  }
}

/** The failure of a change that may have been made nevertheless. */
export class UnknownOutcome extends Error {}

export type Query = Readonly<Record<string, string | number | undefined>>

/** The timeout for queries. If the server takes longer, its process is assumed to be stalled. */
const timeoutMs = 10_000

/** Sends a request without a timeout. */
export async function request(query: Query, init: RequestInit = {}): Promise<Response> {
  const params = Object.entries(query).flatMap(([name, value]) => (value === undefined ? [] : [[name, `${value}`]]))
  const response = await fetch(`?${new URLSearchParams(params)}`, { cache: 'no-store', redirect: 'manual', ...init })
  // The dashboard never answers like this, but a login in front of it does.
  if (
    response.type === 'opaqueredirect' ||
    (response.ok && response.headers.get('Content-Type')?.includes('text/html'))
  )
    throw new ServerError(401, undefined, 'you are no longer signed in: reload this page')
  if (response.ok) return response
  const { code, message } = parse(await response.text())
  throw new ServerError(response.status, code, message ?? `the server responded with status ${response.status}`)
}

/**
 * Whether the server has rejected a request, as opposed to being unable to answer. That includes status 500, with which
 * a login reports that it has thrown, for example for an expired token.
 */
const isDenial = (error: unknown): boolean =>
  error instanceof ServerError && error.status <= 500 && error.status !== 408 && error.status !== 429

export const isMissing = (error: unknown): boolean => error instanceof ServerError && error.status === 404

/** Parses an error body. It may not be JSON if the response came from a proxy. */
function parse(text: string): { readonly code?: string; readonly message?: string } {
  try {
    return Object(JSON.parse(text))
  } catch {
    return {}
  }
}

function fetchAnswer(method: string, query: Query = {}, signal?: AbortSignal): Promise<Response> {
  const limit = AbortSignal.timeout(timeoutMs)
  return request({ ask: method, ...query }, { signal: signal === undefined ? limit : AbortSignal.any([signal, limit]) })
}

export async function fetchQueryJson<T>(method: string, query: Query): Promise<T> {
  return (await (await fetchAnswer(method, query)).json()) as T
}

export function change(name: string, body: object): Promise<Response> {
  const headers = { 'Content-Type': 'application/json', 'x-embedded-coord': 'change' }
  return request({ do: name }, { method: 'POST', headers, body: JSON.stringify(body) })
}

export async function changeJson<T>(name: string, body: object): Promise<T> {
  try {
    return (await (await change(name, body)).json()) as T
  } catch (error) {
    if (isDenial(error)) throw error
    const advice = 'The change may still have been made: close this dialog, and check before you try again'
    throw new UnknownOutcome(`${(error as Error).message}. ${advice}`)
  }
}

export interface Polled<T> {
  /** The last successful response. It survives an outage, but not a denial. */
  readonly value?: T | undefined
  /** The query that `value` answers. It differs from the current query until the next response arrives. */
  readonly query?: Query
  /** The zxid as of which the member read `value`. */
  readonly asOf?: string | undefined
  /** When the last successful response arrived, by the browser's clock. */
  readonly at?: number
  /** The error of the last request, if it failed. */
  readonly error?: Error | undefined
}

/** A poll interval for data that is fetched again only when its query changes. */
export const neverMs = 2 ** 31 - 1
const retryMs = 1000
/** A busy server is polled less often, by at most this factor. */
const slowdownMax = 3

/** Makes every view poll at once. */
export const refreshAll = (): void => void document.dispatchEvent(new Event('refresh'))

/** Polls a query while the page is visible. The previous response is kept until a new response arrives. */
export function usePolled<T>(
  method: string,
  everyMs: number,
  query: Query = {},
  read: (response: Response) => Promise<T> = (response) => response.json(),
): Polled<T> {
  const [state, setState] = useState<Polled<T>>({})
  const key = JSON.stringify(query)
  useEffect(() => {
    let pending: AbortController | undefined
    let timer: ReturnType<typeof setTimeout> | undefined
    const stop = (): void => {
      pending?.abort()
      clearTimeout(timer)
    }
    const run = async (): Promise<void> => {
      stop()
      if (document.hidden) return
      pending = new AbortController()
      const { signal } = pending
      const requestedAt = performance.now()
      let waitMs = retryMs
      try {
        const response = await fetchAnswer(method, query, signal)
        const value = await read(response)
        if (signal.aborted) return
        setState({ value, query, asOf: response.headers.get('X-As-Of') ?? undefined, at: Date.now() })
        waitMs = Math.max(everyMs, Math.min((performance.now() - requestedAt) * 10, everyMs * slowdownMax))
      } catch (error) {
        if (signal.aborted) return
        setState((last) => ({ ...(isDenial(error) ? {} : last), error: error as Error }))
      }
      timer = setTimeout(poll, waitMs)
    }
    // The previous query's target may be missing although this one exists.
    setState((last) => (isDenial(last.error) ? {} : last))
    const poll = (): void => void run()
    const events = ['visibilitychange', 'refresh']
    for (const event of events) document.addEventListener(event, poll)
    poll()
    return () => {
      stop()
      for (const event of events) document.removeEventListener(event, poll)
    }
  }, [method, everyMs, key])
  return state
}
