import { z } from 'zod'
import { COUNTS_MAX, SHARED_ALGORITHMS, type SharedCount } from './count-sum.ts'
import { LIMIT_WINDOW_MS_MAX, NAME_CHARS_MAX } from '../base/bounds.ts'

const halfSchema = z
  .int()
  .min(-(2 ** 31))
  .max(2 ** 31 - 1)

const countedSchema: z.ZodType<SharedCount> = z.tuple([
  halfSchema,
  halfSchema,
  z
    .int()
    .min(0)
    .max(SHARED_ALGORITHMS.length - 1),
  z.int().min(0),
  z.int().min(1).max(LIMIT_WINDOW_MS_MAX),
  z.int().min(0),
  z.int().min(1),
  z.string().max(NAME_CHARS_MAX).exactOptional(),
])

/** The counts of one gateway since its last report. An empty report only requests those of others. */
export const countsReportSchema = z.strictObject({ counts: z.array(countedSchema).max(COUNTS_MAX) })

export type CountsResponse = {
  /** Null: the cluster is new and has no seed yet. */
  readonly seed: readonly [number, number] | null
  readonly counts: readonly SharedCount[]
}
