/** Reads a request's JSON body, from the stream or from the result of the application's body parser. */
import type { IncomingMessage } from 'node:http'
import { isObject } from '../../lib/api/options/checks.ts'
import { HttpError } from './http-error.ts'

/** The maximum body size. It fits a 1 MiB value in which every character needs a six-byte JSON escape. */
const bytesMax = 6 * 2 ** 20 + 4096

export async function bodyOf(request: IncomingMessage): Promise<Readonly<Record<string, unknown>>> {
  const body = await parsedBodyOf(request)
  if (!isObject(body)) throw new HttpError(400, 'the request body must be a JSON object')
  return body
}

async function parsedBodyOf(request: IncomingMessage): Promise<unknown> {
  const { body } = request as { readonly body?: unknown }
  if (isText(body)) return parseJson(body.toString())
  // The parsers of Express 4 set an empty object even if they skip the request.
  const isSkipped = request.readable && !request.readableDidRead && isObject(body) && Object.keys(body).length === 0
  if (isSkipped) return parseJson((await read(request)) || '{}')
  return body ?? parseJson(await read(request))
}

const isText = (body: unknown): body is string | Buffer => typeof body === 'string' || Buffer.isBuffer(body)

async function read(request: IncomingMessage): Promise<string> {
  if (request.readableDidRead)
    throw new HttpError(
      500,
      'middleware has already consumed the request body: the body parser must leave its result in request.body',
    )
  const chunks: Buffer[] = []
  let length = 0
  for await (const chunk of request as AsyncIterable<Buffer>) {
    length += chunk.length
    if (length > bytesMax) throw new HttpError(413, 'the request body is too large: a value is limited to 1 MiB')
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    throw new HttpError(400, 'the body is not JSON')
  }
}
