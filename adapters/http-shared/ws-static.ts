/**
 * Loads `ws` and `node:http` with static imports, so that every bundler includes `ws` and evaluates it before the
 * modules that depend on it.
 */
import nodeHttp from 'node:http'
import { WebSocket, WebSocketServer } from 'ws'

/** @internal */
export const ws = (): { WebSocket: typeof WebSocket; WebSocketServer: typeof WebSocketServer } => ({
  WebSocket,
  WebSocketServer,
})

/** @internal */
export const http = (): typeof nodeHttp => nodeHttp
