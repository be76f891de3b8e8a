/** The page's HTTP client. All requests go to the page's own URL, and the query string selects the operation. */
import { useEffect, useRef, useState } from 'preact/hooks'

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

export type Query = Readonly<Record<string, string | number | undefined>>

/** The timeout for queries. If the server takes longer, its process is assumed to be stalled. */
const timeoutMs = 10_000

/** Sends a request without a timeout. */
export async function request(query: Query, init: RequestInit = {}): Promise<Response> {
  const params = Object.entries(query).flatMap(([name, value]) => (value === undefined ? [] : [[name, `${value}`]]))
  const response = await fetch(`?${new URLSearchParams(params)}`, { cache: 'no-store', ...init })
  if (response.ok) return response
  const text = await response.text()
  const { code, message = text } = parse(text)
  throw new ServerError(
    response.status,
    code,
    message === '' ? `the server responded with status ${response.status}` : message,
  )
}

/** Parses an error body. It may not be JSON if the response came from a proxy. */
function parse(text: string): { readonly code?: string; readonly message?: string } {
  try {
    return JSON.parse(text) as object
  } catch {
    return {}
  }
}

export function fetchAnswer(method: string, query: Query = {}, signal?: AbortSignal): Promise<Response> {
  const limit = AbortSignal.timeout(timeoutMs)
  return request({ ask: method, ...query }, { signal: signal === undefined ? limit : AbortSignal.any([signal, limit]) })
}

export async function fetchQueryJson<T>(method: string, query: Query = {}, signal?: AbortSignal): Promise<T> {
  return (await (await fetchAnswer(method, query, signal)).json()) as T
}

export function change(name: string, body: object): Promise<Response> {
  const headers = { 'Content-Type': 'application/json', 'x-embedded-coord': 'change' }
  return request({ do: name }, { method: 'POST', headers, body: JSON.stringify(body) })
}

export async function changeJson<T>(name: string, body: object): Promise<T> {
  return (await (await change(name, body)).json()) as T
}

export interface Polled<T> {
  /** The last successful response. */
  readonly value: T | undefined
  /** The error of the last request, if it failed. */
  readonly error: Error | undefined
  /** When the last successful response arrived, by the browser's clock. */
  readonly at: number | undefined
  /** Polls immediately. */
  readonly refresh: () => void
}

/** Polls a query while the page is visible. The previous response is kept until a new response arrives. */
export function usePolled<T>(method: string, everyMs: number, query: Query = {}): Polled<T> {
  const [state, setState] = useState<Omit<Polled<T>, 'refresh'>>({ value: undefined, error: undefined, at: undefined })
  const again = useRef<() => void>(() => {})
  const key = JSON.stringify(query)
  useEffect(() => {
    const ended = new AbortController()
    let timer: ReturnType<typeof setTimeout> | undefined
    let isPending = false
    const run = async (): Promise<void> => {
      clearTimeout(timer)
      if (isPending || ended.signal.aborted || document.hidden) return
      isPending = true
      const requestedAt = performance.now()
      try {
        const value = await fetchQueryJson<T>(method, query, ended.signal)
        if (!ended.signal.aborted) setState({ value, error: undefined, at: Date.now() })
      } catch (error) {
        if (!ended.signal.aborted) setState((last) => ({ ...last, error: error as Error }))
      }
      isPending = false
      // Back off when the server is busy: wait at least ten times as long as the request took.
      timer = setTimeout(() => void run(), Math.max(everyMs, (performance.now() - requestedAt) * 10))
    }
    setState((last) => (last.error === undefined ? last : { ...last, error: undefined }))
    again.current = () => void run()
    document.addEventListener('visibilitychange', again.current)
    void run()
    return () => {
      ended.abort()
      clearTimeout(timer)
      document.removeEventListener('visibilitychange', again.current)
    }
  }, [method, everyMs, key])
  return { ...state, refresh: () => again.current() }
}
