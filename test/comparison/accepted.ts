/** The outcomes that may be worse than in the previous release. Empty this list after each release. */
export interface Accepted {
  /** Matches lines of the report, which have the form `family | scenario | entry: before -> after`. */
  readonly line: RegExp
  readonly reason: string
  /** Limits the entry to one baseline. */
  readonly against?: string
}

export const accepted: readonly Accepted[] = []
