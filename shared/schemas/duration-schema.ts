import { z } from 'zod'
import { TIMEOUT_MS_MAX } from '../base/bounds.ts'
import { DURATION, formatDuration, parseDuration, suggestDurations } from '../text/duration.ts'

/**
 * A duration such as `250ms` or `1m30s`, within bounds in milliseconds. The value stays a string, so a definition is stored
 * and shown as it was written. `toMilliseconds` converts it.
 */
export function durationSchema(msMin: number, msMax = Infinity): z.ZodString {
  const [min, max] = [formatDuration(msMin), msMax === Infinity ? null : formatDuration(msMax)]
  const bounds = max === null ? `at least ${min}` : `${min} to ${max}`
  const error = ({ input }: { readonly input?: unknown }): string | undefined =>
    input === undefined ? undefined : `must be a duration such as ${suggestDurations(input)}`
  return z
    .string({ error })
    .regex(DURATION, { error, abort: true })
    .refine(
      (text) => {
        const ms = parseDuration(text)
        return ms !== null && ms >= msMin && ms <= msMax
      },
      { error: max === null ? `must be ${bounds}` : `must be from ${bounds}`, abort: true },
    )
    .meta({
      title: `duration, ${bounds}`,
      examples: [formatDuration(Math.min(Math.max(msMin, 10_000), msMax))],
    })
}

/** A duration of whole seconds, as tokens, cookies and caches count them, within bounds in seconds. `toSeconds` converts it. */
export function secondsSchema(secondsMin: number, secondsMax = Infinity): z.ZodString {
  return durationSchema(secondsMin * 1_000, secondsMax * 1_000).refine(
    (text) => (parseDuration(text) ?? 0) % 1_000 === 0,
    'must be whole seconds',
  )
}

/** A timeout or a pause. */
export const timeoutSchema = durationSchema(1, TIMEOUT_MS_MAX)

/** Whether `durationSchema` has created the schema. */
export function isDurationSchema(schema: z.ZodType): boolean {
  return schema.meta()?.title?.startsWith('duration, ') === true
}
