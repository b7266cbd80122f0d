/** Where a watch starts, and when it ends. */
export type WatchOptions = {
  /** Begin after this revision. Default: with a snapshot of all definitions. */
  readonly from?: number | undefined
  /** The id of the cluster that `from` belongs to. If the nodes now form another one, the watch starts with a snapshot. */
  readonly clusterId?: string | undefined
  /** Whether to also use the addresses that the nodes advertise. Turn it off if they are behind a load balancer. Default true. */
  readonly learnMembers?: boolean | undefined
  /** Ends the loop, without an error. */
  readonly signal?: AbortSignal | undefined
  /** Called once when the watch loses its node. It then reconnects by itself. */
  readonly onInterrupt?: ((reason: Error) => void) | undefined
}

/** What a watch yields, for a type of definitions. */
export type WatchEventOf<Definition extends { readonly kind: string }> =
  /** All definitions. They replace what you know. */
  | {
      readonly type: 'snapshot'
      readonly revision: number
      readonly hash: string
      readonly definitions: readonly Definition[]
    }
  /** One write. */
  | {
      readonly type: 'change'
      readonly revision: number
      readonly hash: string
      readonly changes: readonly (
        | { readonly op: 'put'; readonly definition: Definition }
        | { readonly op: 'delete'; readonly kind: Definition['kind']; readonly name: string }
      )[]
    }
  /** The changes up to this revision are no longer kept, or the cluster was replaced. A snapshot follows in their place. */
  | { readonly type: 'compacted'; readonly revision: number }
  /** Nothing else has changed up to this revision. */
  | { readonly type: 'bookmark'; readonly revision: number }
