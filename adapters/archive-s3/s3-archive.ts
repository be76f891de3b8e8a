/** Implements the `Archive` port with objects in an S3-compatible bucket. Credentials are the client's job. */

import { messageOf } from '../../lib/base/errors.ts'
import { requireExact } from '../../lib/base/exact-text.ts'
import { shown } from '../../lib/base/foreign-text.ts'
import { runPage } from '../../lib/base/paged-call.ts'
import type { Archive } from '../../lib/ports/index.ts'
import { throwReason, untilAborted } from '../../lib/system/bounded-waits.ts'

/** The part of the class `S3` from `@aws-sdk/client-s3` that {@link s3Archive} uses. */
export interface S3Api {
  /** Writes an object. */
  putObject(
    input: { Bucket: string; Key: string; Body: Uint8Array },
    options: { abortSignal: AbortSignal },
  ): Promise<unknown>
  /** Reads an object. */
  getObject(
    input: { Bucket: string; Key: string },
    options: { abortSignal: AbortSignal },
  ): Promise<{ Body?: { transformToByteArray(): Promise<Uint8Array> } | undefined }>
  /** Deletes an object. */
  deleteObject(input: { Bucket: string; Key: string }, options: { abortSignal: AbortSignal }): Promise<unknown>
  /** Lists a page of objects. */
  listObjectsV2(
    input: { Bucket: string; Prefix: string; ContinuationToken?: string },
    options: { abortSignal: AbortSignal },
  ): Promise<{
    Contents?: { Key?: string | undefined }[] | undefined
    IsTruncated?: boolean | undefined
    NextContinuationToken?: string | undefined
  }>
}

/** Where a service keeps its archive. */
export interface S3Location {
  /** The name of the bucket. */
  readonly bucket: string
  /** The start of all keys, such as `coord/orders`. Every service and environment needs its own. */
  readonly prefix: string
}

/**
 * Creates an `Archive` that is stored below `<prefix>/`. No lifecycle rule may expire or move these objects.
 *
 * In a versioned bucket, expire the noncurrent versions and the delete markers, which slow down listings. For a store
 * other than AWS, create the client with `requestChecksumCalculation: 'WHEN_REQUIRED'`, because some stores reject the
 * SDK's checksum headers.
 * @throws `TypeError` if an argument is invalid.
 * @example
 * const archive = s3Archive(new S3({ region }), { bucket: 'shop', prefix: 'coord/orders' })
 * const coord = await joinEnsemble({ listen, secret, bootstrap: kubernetesLease('orders'), archive })
 */
export function s3Archive(s3: S3Api, location: S3Location): Archive {
  if (typeof (s3 as Partial<S3Api> | undefined)?.putObject !== 'function')
    throw new TypeError('s3Archive needs an instance of S3, not S3Client, from @aws-sdk/client-s3: new S3({ region })')
  const { bucket: Bucket, prefix } = (location ?? {}) as Partial<S3Location>
  const segments = typeof prefix === 'string' ? prefix.split('/').filter((segment) => segment !== '') : []
  if (typeof Bucket !== 'string' || Bucket === '' || segments.length === 0)
    throw new TypeError("s3Archive needs a bucket and a prefix, such as { bucket: 'shop', prefix: 'coord/orders' }")
  const Prefix = `${segments.join('/')}/`
  requireExact('the bucket of s3Archive', Bucket)
  requireExact('the prefix of s3Archive', prefix as string, shown(`s3://${Bucket}/${Prefix}`))
  const locate = (name: string): { Bucket: string; Key: string } => ({ Bucket, Key: Prefix + name })
  return {
    description: `s3://${Bucket}/${Prefix}`,
    async put(name, Body, abortSignal) {
      await request(abortSignal, () => s3.putObject({ ...locate(name), Body }, { abortSignal }))
    },
    get: (name, abortSignal) =>
      request(abortSignal, async () => {
        const object = await s3.getObject(locate(name), { abortSignal }).catch(ignoreMissingKey)
        return object && ((await object.Body?.transformToByteArray()) ?? new Uint8Array())
      }),
    async list(signal) {
      const names: string[] = []
      for (let token: string | undefined; ; ) {
        const input = { Bucket, Prefix, ...(token && { ContinuationToken: token }) }
        const page = await runPage(signal, (abortSignal) =>
          request(abortSignal, () => s3.listObjectsV2(input, { abortSignal })),
        )
        for (const { Key = '' } of page.Contents ?? []) names.push(Key.slice(Prefix.length))
        token = page.NextContinuationToken
        if (token) continue
        // An incomplete listing would look like lost data. A response with status 200 may hold no listing at all.
        if (page.IsTruncated !== false)
          throw new Error('the S3 response is not a complete listing. Check the endpoint of the client')
        return names
      }
    },
    async delete(name, abortSignal) {
      await request(abortSignal, () => s3.deleteObject(locate(name), { abortSignal }).catch(ignoreMissingKey))
    },
  }
}

/** A missing bucket has the same HTTP status as a missing key, but is a failure. */
function ignoreMissingKey(error: unknown): undefined {
  if ((error as Partial<Error> | undefined)?.name !== 'NoSuchKey') throw error
  return undefined
}

async function request<T>(signal: AbortSignal, call: () => Promise<T>): Promise<T> {
  signal.throwIfAborted()
  try {
    return await untilAborted(call(), signal, throwReason)
  } catch (cause) {
    signal.throwIfAborted()
    throw new Error(explain(cause), { cause })
  }
}

interface S3Error {
  readonly name?: string
  readonly $metadata?: { readonly httpStatusCode?: number }
  readonly $response?: { readonly statusCode?: number }
}

function explain(error: unknown): string {
  const { name, $metadata, $response } = (error ?? {}) as S3Error
  const status = $metadata?.httpStatusCode ?? $response?.statusCode
  const message = (messageOf(error) || `${name}`).replace(/\.$/, '')
  const sentences = [`the S3 request failed: ${message}${status === undefined ? '' : ` (HTTP status ${status})`}`]
  if (/checksum|crc32|SignatureDoesNotMatch|SHA256Mismatch/i.test(`${name} ${message}`))
    sentences.push("If the store is not AWS, create the client with requestChecksumCalculation: 'WHEN_REQUIRED'")
  if (status === 403)
    sentences.push('Check the credentials, and grant s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket')
  return sentences.join('. ')
}
