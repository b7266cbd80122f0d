import { z } from 'zod'

const counts = {
  requests: z.number(),
  errors: z.number(),
  requestBytes: z.number(),
  responseBytes: z.number(),
  p50Ms: z.number(),
  p95Ms: z.number(),
  p99Ms: z.number(),
}

/** Counts by group. The values of the groups stand beside the counts. */
export const totalsResponse = z.looseObject({
  from: z.string(),
  to: z.string(),
  rows: z.array(z.looseObject({ time: z.string().optional(), ...counts })),
  missing: z.array(z.string()),
  more: z.boolean().optional(),
})

export type TotalsResponse = z.infer<typeof totalsResponse>

/** Single requests. */
export const recordsResponse = z.looseObject({
  items: z.array(z.record(z.string(), z.union([z.string(), z.number()]).nullable())),
  missing: z.array(z.string()),
})

/** Which nodes delete records later. */
export const forgottenResponse = z.looseObject({ later: z.array(z.string()) })
