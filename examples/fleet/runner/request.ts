const timeoutMs = 5_000

/** Fetches a URL and reads the body. Rejects after the timeout, or when `init.signal` aborts. */
export async function request(
  url: string,
  init: RequestInit & { signal: AbortSignal },
): Promise<{ ok: boolean; status: number; text: string }> {
  // Node.js 20 can garbage-collect an AbortSignal.timeout() inside AbortSignal.any() before it fires.
  const timeout = new AbortController()
  const timer = setTimeout(() => timeout.abort(new Error(`${url} did not respond within ${timeoutMs} ms`)), timeoutMs)
  try {
    const response = await fetch(url, { ...init, signal: AbortSignal.any([init.signal, timeout.signal]) })
    return { ok: response.ok, status: response.status, text: await response.text() }
  } finally {
    clearTimeout(timer)
  }
}
