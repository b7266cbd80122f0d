import type { UsageResponse, UsageReport, UsageTotal } from '#shared/protocols/usage-protocol.ts'

/** The usage of one quota in the period that began at `startMs`. */
export type PeriodUsage = { readonly startMs: number; readonly used: number }

/** The usage of one quota in the current and in the previous period. */
export type QuotaUsage = {
  /** Start of the current period, in milliseconds since 1970. */
  readonly startMs: number
  /** Negative if more was credited than used. */
  readonly used: number
  readonly previous: PeriodUsage | null
  /** A few more periods, earlier or later, so that a count survives a wrong clock. */
  readonly others?: readonly PeriodUsage[]
  /** End of the period, in milliseconds since 1970. */
  readonly endMs: number
}

/** The name of a count and its holder: a Consumer, or the count itself if several Consumers share it. */
export type CountName = { readonly holder: string; readonly quota: string }

/** One count as stored on disk. */
export type KeptCount = CountName & { readonly usage: QuotaUsage }

/** The usage of one Consumer by quota, or the usage of a quota that several Consumers share. */
export type ConsumerUsage = {
  readonly consumer: string
  readonly quotas: Readonly<Record<string, QuotaUsage>>
}

/** The last counted report of one gateway process. */
export type UsageSource = {
  readonly source: string
  readonly sequence: number
  /** The leader's clock at the last report. Always later than that of the previous report. */
  readonly atMs: number
}

/** Corrects a usage count. `amount` null sets it to 0, otherwise it is subtracted. */
export type UsageAdjustment = {
  readonly consumer: string
  readonly quota: string
  readonly amount: number | null
}

/** An internal command with the counts of many gateway reports. It creates no revision. */
export type UsageCommand = {
  readonly type: 'usage'
  /** Identifies the command. */
  readonly id: string
  /** The leader's clock, in milliseconds since 1970. */
  readonly atMs: number
  readonly reports: readonly UsageReport[]
  readonly adjustments: readonly UsageAdjustment[]
  /** Counts that can no longer be used, according to the leader. Each is dropped if its period has ended at `atMs`. */
  readonly unused?: readonly CountName[] | undefined
}

/** The data to persist for a usage command. */
export type UsageRecord =
  | { readonly type: 'usage-count'; readonly count: KeptCount }
  | { readonly type: 'usage-count-forgotten'; readonly count: CountName }
  | { readonly type: 'usage-source'; readonly source: UsageSource }
  | { readonly type: 'usage-source-forgotten'; readonly source: string }

/** An increase of a usage total, from `before` to the new value. Used for alerts. */
export type UsageStep = UsageTotal & { readonly before: number }

/** The usage of Consumers as the HTTP API sees it. */
export type UsagePort = {
  /**
   * Counts a report. This node must be the leader. Resolves when a majority has it, or immediately if the report is empty. Rejects
   * with NOT_LEADER, WRITE_UNCERTAIN (send the same report again), OVERLOADED or FEATURE_UNAVAILABLE.
   */
  count(report: UsageReport): Promise<UsageResponse>
  /** Corrects a count. This node must be the leader. Rejects like `count`. */
  adjust(adjustment: UsageAdjustment): Promise<UsageResponse>
  /** The applied usage of a Consumer, or of a shared quota (`calls:org=acme`). Null if there is none. */
  of(consumer: string): ConsumerUsage | null
}
