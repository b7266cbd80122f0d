import { assert } from '../base/assert.ts'
import { BoundedMap } from '../base/bounded-map.ts'

const UNITS = [
  ['d', 86_400_000, 'day'],
  ['h', 3_600_000, 'hour'],
  ['m', 60_000, 'minute'],
  ['s', 1_000, 'second'],
  ['ms', 1, 'millisecond'],
] as const

/** Matches every duration, and the empty string. */
export const DURATION = new RegExp(`^${UNITS.map(([unit]) => `(?:(\\d{1,9})${unit})?`).join('')}$`)

/** Parses `250ms`, `5s`, `1m30s`, `24h` or `7d` to milliseconds. Larger units come first. Returns null for anything else. */
export function parseDuration(text: string): number | null {
  const [whole = '', ...counts] = DURATION.exec(text.trim()) ?? []
  const ms = UNITS.reduce((sum, [, unitMs], at) => sum + Number(counts[at] ?? 0) * unitMs, 0)
  return whole !== '' && Number.isSafeInteger(ms) ? ms : null
}

/** Writes a whole number of milliseconds as `parseDuration` reads it: `90_000` is `1m30s`. */
export function formatDuration(ms: number): string {
  let rest = ms
  const parts = UNITS.map(([unit, unitMs]) => {
    const count = Math.floor(rest / unitMs)
    rest -= count * unitMs
    return count === 0 ? '' : `${count}${unit}`
  })
  return parts.join('') || '0s'
}

/** A config has few different durations, and requests read some of them, such as the period of a quota. */
const converted = new BoundedMap<string, number>(1_000)

/** Converts a duration of a valid definition to milliseconds. Returns undefined for an omitted one. */
export function toMilliseconds(duration: string): number
export function toMilliseconds(duration: string | undefined): number | undefined
export function toMilliseconds(duration: string | undefined): number | undefined {
  if (duration === undefined) return undefined
  const known = converted.get(duration)
  if (known !== undefined) return known
  const ms = parseDuration(duration)
  assert(ms !== null, 'a schema has checked the duration')
  converted.set(duration, ms)
  return ms
}

/** Like `toMilliseconds`, in seconds. */
export function toSeconds(duration: string): number
export function toSeconds(duration: string | undefined): number | undefined
export function toSeconds(duration: string | undefined): number | undefined {
  return duration === undefined ? undefined : toMilliseconds(duration) / 1_000
}

/** Puts a duration of a valid definition into words, with the longest unit that gives a whole number: `1m30s` is `90 seconds`. */
export function describeDuration(duration: string): string {
  const ms = toMilliseconds(duration)
  const [, unitMs, unit] = UNITS.find(([, each]) => ms >= each && ms % each === 0) ?? UNITS[3]
  return `${(ms / unitMs).toLocaleString('en-US')} ${unit}${ms === unitMs ? '' : 's'}`
}

/** Examples for an error message. If `given` only lacks its unit, they are what it can mean: `60ms or 1m` for 60. */
export function suggestDurations(given: unknown): string {
  const text = typeof given === 'number' ? String(given) : given
  if (typeof text !== 'string' || !/^\d{1,11}$/.test(text)) return '250ms, 90s, 1h30m or 7d'
  return [...new Set([1, 1_000].map((unitMs) => formatDuration(Number(given) * unitMs)))].join(
    ' or ',
  )
}
