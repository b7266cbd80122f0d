import { z } from 'zod'
import { NAME_CHARS_MAX, USAGE_COUNTS_MAX, USERNAME_CHARS_MAX } from '../base/bounds.ts'

/** Longest name of a quota, with its API and a credential. User names are the longest credentials. */
const USAGE_ID_CHARS_MAX = 2 * NAME_CHARS_MAX + 2 + USERNAME_CHARS_MAX

const countSchema = z.strictObject({
  consumer: z.string().min(1).max(NAME_CHARS_MAX),
  /**
   * Name of the quota: `calls`, or `calls@shop` for that of a route. `calls/main` counts one key separately. `calls:org=acme` is
   * shared by label.
   */
  quota: z.string().min(1).max(USAGE_ID_CHARS_MAX),
  /** Usage since the last report, in parts of the unit (`toParts`). 0 only requests the total. */
  used: z.int().min(0),
  /** Start of a calendar period. Null: the period begins with the first use after the last one. */
  startMs: z.int().min(0).nullable(),
  /** Length of the period. */
  periodMs: z.int().min(1),
})

/** The usage that a gateway counted since its last report. */
export const usageReportSchema = z.strictObject({
  /** The counting process. Each start of a gateway has a new id. */
  source: z.string().regex(/^[A-Za-z0-9_-]{8,64}$/),
  /** Numbers the reports of a process from 1. A report that arrives again is not counted twice. */
  sequence: z.int().min(1),
  counts: z.array(countSchema).max(USAGE_COUNTS_MAX),
})

export type UsageReport = z.infer<typeof usageReportSchema>
export type UsageCount = UsageReport['counts'][number]

/** The cluster's total of a quota in the period that began at `startMs`. */
export type UsageTotal = Readonly<z.infer<typeof totalSchema>>

const totalSchema = z.strictObject({
  consumer: z.string(),
  quota: z.string(),
  startMs: z.int(),
  used: z.int(),
})

/** See `UsageResponse`. */
export const usageResponseSchema = z.strictObject({ totals: z.array(totalSchema) })

/** The response to a report: a total for each count in it, for the calendar period that the count specifies. */
export type UsageResponse = { readonly totals: readonly UsageTotal[] }
