/** The response types that the request handler and the browser code share. */
import type { ChangeView, NodeView, Overview, PathHistory } from '../../lib/operator/index.ts'
import type { OperatorAccess } from './access.ts'

export type * from '../../lib/operator/index.ts'

/** A znode's metadata. The dashboard fetches the znode's data in a separate request. */
export type PageNode = Omit<NodeView, 'data'>

export interface PageChange extends ChangeView {
  /** The previous value as JSON, if it is CBOR. */
  readonly json?: string | undefined
}

export interface PageHistory extends PathHistory {
  /** Whether the node exists. */
  readonly hasNode: boolean
  readonly changes: readonly PageChange[]
  readonly keys?: readonly (PageChange & { readonly path: string })[] | undefined
}

/** A node's CBOR value as JSON. Without `json`, the value is not CBOR. */
export interface CborView {
  readonly version: number
  readonly json?: string | undefined
  /** Whether `json` decodes to the same value. JSON has no dates or bytes, for example. */
  readonly isExact?: boolean
}

export interface PageOverview extends Overview {
  /** The current visitor's access level. */
  readonly access: OperatorAccess
  /** Whether the page may show node data. */
  readonly values: boolean
}
