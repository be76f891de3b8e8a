/**
 * Throws a `TypeError` unless `value` looks like a `node:http` server. This rules out `Bun.serve` and `Deno.serve`
 * servers, which do not emit the `upgrade` event that is needed to accept WebSocket connections.
 */
export function requireHttpServer(option: string, value: unknown): void {
  const { on, address } = (value ?? {}) as { readonly on?: unknown; readonly address?: unknown }
  if (typeof on === 'function' && typeof address === 'function') return
  throw new TypeError(
    `${option} must be a node:http or node:https server; with any other server, such as Bun.serve or Deno.serve, pass a port instead`,
  )
}
