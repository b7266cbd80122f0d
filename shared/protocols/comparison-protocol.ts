// A node asks a gateway that waits for a confirmation how its config differs from the cluster's. No schemas here, so that gateways can
// load this file.

/** Definitions in one page of a comparison. */
export const COMPARED_PER_PAGE_MAX = 1_000
/** How long a gateway may take for one page. Less than FORWARD_MS_MAX. */
export const COMPARISON_MS_MAX = 20_000

/** A watch line that requests one page of a comparison. */
export type ComparisonRequest = {
  readonly type: 'compare'
  /** The report repeats this id. */
  readonly ask: string
  /** The page begins after this `definitionKey`. Empty for the first page. */
  readonly after: string
}

/** A definition that the gateway and the cluster do not have in the same version. */
export type ReportedDifference = {
  readonly kind: string
  readonly name: string
  /** Whether the gateway has a version of it. */
  readonly isServed: boolean
  /** The gateway's spec, for a Consumer that both have. */
  readonly spec?: unknown
}

/** The body of `POST /v1/gateways/{name}/differences`. */
export type ComparisonReport = {
  readonly ask: string
  /** The origin of the gateway's config, and the revision of its last change. */
  readonly served: { readonly clusterId: string | null; readonly revision: number }
  /** Sorted by `definitionKey`. */
  readonly differences: readonly ReportedDifference[]
  /** `after` for the next page. Null on the last one. */
  readonly next: string | null
}
