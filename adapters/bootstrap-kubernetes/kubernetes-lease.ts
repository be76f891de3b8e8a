/**
 * Implements the `BootstrapLease` port with an annotation on a `coordination.k8s.io/v1` Lease.
 *
 * The API server provides the compare-and-set: a create fails if the Lease exists, and an update fails unless it
 * carries the current `resourceVersion`. An update also carries the Lease's `uid`, because the API server would
 * otherwise treat the update of a deleted Lease as a create.
 */
import { withoutCredentials } from '../../lib/base/errors.ts'
import { oneLine, printable, shown } from '../../lib/base/foreign-text.ts'
import type { BootstrapLease } from '../../lib/ports/index.ts'
import { ApiClient, type ApiResponse } from './api-client.ts'
import { podAccountDirectory, readAccountFile } from './service-account.ts'

/** Options for {@link kubernetesLease}. The defaults work inside a pod. */
export interface KubernetesLeaseOptions {
  /** The API server's `https:` URL. Defaults to the address in `KUBERNETES_SERVICE_HOST` and `KUBERNETES_SERVICE_PORT`. */
  readonly server?: string | undefined
  /** The directory that contains `token`, `ca.crt` and `namespace`. Defaults to the pod's service account directory. */
  readonly account?: string | undefined
}

/** The fields of a Lease that the adapter uses. Updates preserve all other fields. */
interface Lease {
  readonly metadata: {
    readonly resourceVersion?: string
    readonly annotations?: Readonly<Record<string, string>>
  }
  readonly spec?: { readonly holderIdentity?: string }
}

/** The body of an error response. */
interface Status {
  readonly message?: string
  readonly details?: { readonly kind?: string }
}

const annotation = 'embedded-coord/bootstrap-lease'
/**
 * The maximum number of write attempts in `replace`. A write is retried if it conflicts with an unrelated update to the
 * Lease, such as a label change.
 */
const writeAttemptsMax = 3
/** An RFC 1123 subdomain, which Kubernetes requires for the name of a Lease. */
const validName = /^(?=.{1,253}$)[a-z\d](?:[a-z\d-]*[a-z\d])?(?:\.[a-z\d](?:[a-z\d-]*[a-z\d])?)*$/

/**
 * Creates a `BootstrapLease` that is stored in the Kubernetes Lease `name`, in the pod's namespace. The Lease is created
 * on first use. The pod's service account needs a Role that allows `get`, `create` and `update` on `leases` in the API
 * group `coordination.k8s.io`.
 *
 * If the API server keeps throttling the adapter, the effect is that of an outage of the lease store. Give the service
 * account a FlowSchema with a higher priority. On Node.js 22, a `ca.crt` with only an intermediate CA needs version
 * 22.9 or later.
 *
 * The optional second argument of `kubernetesLease` overrides the in-cluster defaults: `server` is the API server's
 * `https:` URL, and `account` is a directory with the files `token`, `ca.crt` and `namespace`.
 *
 * @throws `TypeError` if an argument is invalid, or if the process does not run in a pod.
 * @throws `Error` if the service account is not mounted.
 * @example
 * const coord = await joinEnsemble({
 *   listen: { port: 7400, host: process.env.POD_IP },
 *   secret: process.env.COORD_SECRET?.split(','),
 *   bootstrap: kubernetesLease('orders'),
 *   storage: 'memory',
 * })
 */
export function kubernetesLease(name: string, options: KubernetesLeaseOptions = {}): BootstrapLease {
  if (typeof name !== 'string' || !validName.test(name))
    throw new TypeError(
      `kubernetesLease needs a Lease name of lower-case letters, digits, '-' and '.', such as 'orders', not ${shown(name)}`,
    )
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`the options of kubernetesLease must be an object, not ${shown(options)}`)
  const { server = inClusterServer(), account = podAccountDirectory, ...others } = options
  const [unknown] = Object.keys(others)
  if (unknown !== undefined)
    throw new TypeError(`kubernetesLease has no option ${unknown}; the valid options are 'server' and 'account'`)
  if (typeof server !== 'string' || !/^https:\/\//i.test(server) || !URL.canParse(server) || /[@?#]/.test(server))
    throw new TypeError(
      `the server option must be an https: URL without credentials, not ${withoutCredentials(String(server))}`,
    )
  if (typeof account !== 'string' || account === '')
    throw new TypeError(`the account option must be the path of a service account directory, not ${shown(account)}`)
  const api = new ApiClient(server.replace(/\/+$/, ''), account)
  const lease = new KubernetesLease(api, readAccountFile(account, 'namespace'), name)
  return {
    description: lease.description,
    read: (signal) => lease.read(signal),
    replace: (expected, next, signal) => lease.replace(expected, next, signal),
  }
}

function inClusterServer(): string {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = process.env
  if (!host)
    throw new TypeError(
      'kubernetesLease must run in a Kubernetes pod, but KUBERNETES_SERVICE_HOST is not set. For local development, omit the bootstrap option to get a standalone member',
    )
  return `https://${host.includes(':') ? `[${host}]` : host}:${port}`
}

const annotationOf = (lease: Lease | undefined): string | undefined => lease?.metadata.annotations?.[annotation]

class KubernetesLease implements BootstrapLease {
  readonly description: string
  readonly #api: ApiClient
  readonly #namespace: string
  readonly #name: string
  readonly #collection: string
  /** The Lease as it was last read or written. With this copy, a renewal takes one request instead of two. */
  #cached: Lease | undefined

  constructor(api: ApiClient, namespace: string, name: string) {
    this.description = `the Kubernetes Lease ${namespace}/${name}`
    this.#api = api
    this.#namespace = namespace
    this.#name = name
    this.#collection = `/apis/coordination.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/leases`
  }

  async read(signal: AbortSignal): Promise<string | undefined> {
    return annotationOf(await this.#get(signal))
  }

  async replace(expected: string | undefined, next: string, signal: AbortSignal): Promise<boolean> {
    const cached = this.#cached
    let lease = cached !== undefined && annotationOf(cached) === expected ? cached : await this.#get(signal)
    for (let attempt = 1; annotationOf(lease) === expected; attempt += 1) {
      if (attempt > writeAttemptsMax)
        throw new Error(
          `another client keeps modifying ${this.description}: do not manage this Lease with Helm or a GitOps tool`,
        )
      if (await this.#write(lease, next, signal)) return true
      // Read the Lease again. A conflict does not prove that our annotation changed, because any update, such as a new
      // label, changes the resourceVersion.
      lease = await this.#get(signal)
    }
    return false
  }

  async #get(signal: AbortSignal): Promise<Lease | undefined> {
    const response = await this.#api.call('GET', `${this.#collection}/${this.#name}`, undefined, signal)
    const lease = isLeaseMissing(response) ? undefined : this.#leaseIn(response, 'get')
    const holder = lease?.spec?.holderIdentity
    if (holder && annotationOf(lease) === undefined)
      throw new Error(
        `${this.description} belongs to another leader election, and is held by ${printable(holder)}: pass a different name to kubernetesLease`,
      )
    this.#cached = lease
    return lease
  }

  /** Creates the Lease, or updates the given version of it. Resolves with `false` after a conflict. */
  async #write(lease: Lease | undefined, text: string, signal: AbortSignal): Promise<boolean> {
    const annotations = { ...lease?.metadata.annotations, [annotation]: text }
    const metadata = { ...lease?.metadata, name: this.#name, annotations }
    const body = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', ...lease, metadata }
    const response = await (lease === undefined
      ? this.#api.call('POST', this.#collection, body, signal)
      : this.#api.call('PUT', `${this.#collection}/${this.#name}`, body, signal))
    if (response.status === 409 || isLeaseMissing(response)) return false
    this.#cached = this.#leaseIn(response, lease === undefined ? 'create' : 'update')
    return true
  }

  /** Returns the Lease in a successful response. For any other response, throws an error that says what to do. */
  #leaseIn({ status, body }: ApiResponse, verb: 'get' | 'create' | 'update'): Lease {
    if (status < 300 && (body as Partial<Lease> | undefined)?.metadata?.resourceVersion) return body as Lease
    const message = oneLine(String((body as Status | undefined)?.message ?? 'not a Kubernetes API response'))
    const failure = `cannot ${verb} ${this.description}: HTTP ${status} (${message.slice(0, 400)})`
    if (status === 401)
      throw new Error(`${failure}. The service account token is invalid or has expired: use the pod's projected token`)
    if (status === 403)
      throw new Error(
        `${failure}. Bind the pod's service account to a Role in the namespace ${this.#namespace} with the rule { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update] }`,
      )
    throw new Error(failure)
  }
}

/** Whether the API server reports that the Lease does not exist. A 404 from a proxy or for a namespace does not count. */
function isLeaseMissing({ status, body }: ApiResponse): boolean {
  return status === 404 && (body as Status | undefined)?.details?.kind === 'leases'
}
