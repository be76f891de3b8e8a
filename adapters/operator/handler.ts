/**
 * `operatorPage`: a single request handler for the dashboard's files, queries and changes.
 *
 * Requests are routed by query string (`?file=`, `?ask=`, `?do=`), never by path. The page therefore works at any mount
 * path, with or without a trailing slash, and whether or not the application's router strips the prefix.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { checkOptions, namesOf } from '../../lib/api/options/checks.ts'
import type { Coord } from '../../lib/coord/coord.ts'
import { clockOf, type OperatorCall, operatorCallOf, type ValueOptions } from '../../lib/operator/index.ts'
import { ResponseCache } from '../http-shared/response-cache.ts'
import { type Authorize, requireOwnPage, type Visitor, visitorOf } from './access.ts'
import { bodyOf } from './body.ts'
import { pageFiles } from './bundle.ts'
import { makeChange, sendSnapshot } from './changes.ts'
import { HttpError } from './http-error.ts'
import { Outbox } from './outbox.ts'
import { dataOf, handleQuery, type PageBackend } from './queries.ts'
import { dataAnswer, failureOf, fileAnswer, jsonAnswer } from './respond.ts'

/** Options for {@link operatorPage}. */
export interface OperatorPageOptions<R extends IncomingMessage = IncomingMessage> {
  /**
   * Decides the access level of each request: `'look'` for read-only access, `'change'` for full access, or `undefined`
   * to reject the request. Return `{ access: 'change', name }` to record the visitor's name in the audit log.
   *
   * Without this option, every request is rejected. Local addresses are not trusted, because behind a proxy every
   * request appears to be local.
   */
  readonly authorize?: Authorize<R> | undefined
  /**
   * Whether dashboard users may view, edit and download znode data and see job payloads. To hide znode data but still
   * show job payloads, pass an object that lists the payload fields to redact, such as `{ without: ['password'] }`.
   * @defaultValue `true`
   */
  readonly values?: boolean | Pick<ValueOptions, 'without'> | undefined
}

/**
 * Handles an HTTP request for the dashboard. Resolves once the response has ended, and never rejects.
 *
 * If a body parser has consumed the request, its result must be in `request.body`, as in Express.
 */
export type OperatorPage<R extends IncomingMessage = IncomingMessage> = (
  request: R,
  response: ServerResponse,
) => Promise<void>

const pageOptions = namesOf<OperatorPageOptions>({ authorize: true, values: true })

/**
 * Creates a request handler that serves the dashboard from the application's own HTTP server.
 *
 * A member uses at most 64 MiB of memory for the HTTP responses of the operator dashboard.
 *
 * A page's search applies to all of its tables. It finds the text of a row and of the row's own page, except for
 * counts, times, and a job's stack trace, steps and report.
 *
 * The overview examines about 50 groups of each queue for troubles, whereas the filter on the queue's page examines
 * all. A member lists a service without instances for a day, unless it restarts.
 *
 * @throws `TypeError` if `coord` is not the result of `joinEnsemble`, or if an option is invalid.
 */
export function operatorPage<V, R extends IncomingMessage = IncomingMessage>(
  coord: Coord<V>,
  options: OperatorPageOptions<R> = {},
): OperatorPage<R> {
  if (typeof (coord as Partial<Coord<V>> | undefined)?.exportSnapshot !== 'function')
    throw new TypeError('the first argument of operatorPage must be the result of joinEnsemble')
  checkOptions('operatorPage', options, pageOptions)
  const { authorize, values = true } = options
  if (authorize !== undefined && typeof authorize !== 'function')
    throw new TypeError("authorize must be a function that returns 'look', 'change' or undefined for a request")
  const without = typeof values === 'boolean' ? [] : Object(values).without
  if (!Array.isArray(without) || !without.every((name) => typeof name === 'string'))
    throw new TypeError(
      "the values option must be true, false, or a list of names of fields to hide, given as { without: ['password'] }",
    )
  const clock = clockOf(coord as unknown as Coord<unknown>)
  const backend: PageBackend = {
    coord: coord as unknown as Coord<unknown>,
    callOperator: operatorCallOf(coord as unknown as Coord<unknown>),
    clock,
    values: values === true,
    jobValues: values === false ? undefined : { without },
    shared: new ResponseCache(clock, { perWalk: 10, msMax: 3000 }),
  }
  const outbox = new Outbox(clock)
  return async (request, response) => {
    try {
      await answer(backend, outbox, request, response, await visitorOf(authorize, request))
    } catch (error) {
      const [status, body] = failureOf(error)
      // If the client has disconnected or the response has started, the only way to signal failure is to destroy the
      // connection.
      const canRespond = !response.headersSent && !response.destroyed
      const sent = canRespond ? outbox.send(response, status, () => jsonAnswer(clock, body)) : Promise.reject(error)
      await sent.catch(() => response.destroy())
    }
  }
}

async function answer(
  backend: PageBackend,
  outbox: Outbox,
  request: IncomingMessage,
  response: ServerResponse,
  { access, name: visitor }: Visitor,
): Promise<void> {
  const query = new URLSearchParams(/\?(.*)$/s.exec(request.url ?? '')?.[1])
  const [change, method] = [query.get('do'), query.get('ask')]
  const sendJson = (body: object, status: number, headers = {}): Promise<void> =>
    outbox.send(response, status, async () => ({ ...(await jsonAnswer(backend.clock, body)), headers }))
  if (change !== null) {
    if (request.method !== 'POST') throw new HttpError(405, 'changes must be sent as POST requests')
    requireOwnPage(request)
    if (access !== 'change') throw new HttpError(403, 'you have read-only access to this page')
    const args = await bodyOf(request)
    if (change === 'snapshot') {
      checkOptions(change, args, [])
      return sendSnapshot(backend, outbox, response)
    }
    // Set the user name for the audit log before every request, because a change can take several. All dashboard users
    // share one connection to the member, so the connection may carry another user's name by then.
    const callOperator: OperatorCall = (method, ...values) => {
      backend.callOperator('introduce', visitor ?? 'on the page').catch(() => {})
      return backend.callOperator(method, ...values)
    }
    // Clear the cache even on failure, because a failed change may have been partially applied.
    const result = await makeChange({ ...backend, callOperator }, change, args).finally(() => backend.shared.forget())
    return sendJson(result, 'rejected' in result ? 409 : 200)
  }
  if (request.method !== 'GET' && request.method !== 'HEAD')
    throw new HttpError(405, 'only GET and HEAD are allowed for this URL')
  if (method === 'data') return outbox.send(response, 200, async () => dataAnswer(await dataOf(backend, query)))
  if (method !== null) {
    const { body, asOf } = await handleQuery(backend, access, method, query)
    return sendJson(body, 200, { 'X-As-Of': asOf })
  }
  const name = query.get('file') ?? 'page.html'
  const files = await pageFiles()
  const file = Object.hasOwn(files, name) ? files[name] : undefined
  if (file === undefined) throw new HttpError(404, `unknown file ${JSON.stringify(name)}`)
  return outbox.send(response, 200, () => fileAnswer(file))
}
