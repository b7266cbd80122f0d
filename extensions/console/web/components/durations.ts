import { formatCounted } from './format.ts'

/** Units of time with their length in milliseconds, shortest first. */
export const UNITS = [
  ['millisecond', 1],
  ['second', 1_000],
  ['minute', 60_000],
  ['hour', 3_600_000],
  ['day', 86_400_000],
] as const

/** The longest unit that expresses a duration as a whole number. */
export function selectUnit(ms: number): (typeof UNITS)[number] {
  return (
    UNITS.findLast(([, unitMs]) => ms >= unitMs && ms % unitMs === 0) ?? UNITS[ms === 0 ? 1 : 0]
  )
}

/** `1 minute`, `90 seconds` */
export function durationText(ms: number): string {
  const [unit, unitMs] = selectUnit(ms)
  return formatCounted(ms / unitMs, unit)
}

/** What follows "per": `minute`, `10 seconds`. */
export function windowText(ms: number): string {
  return durationText(ms).replace(/^1 /, '')
}
