const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
  ['ms', 1],
] as const

const DURATION = new RegExp(`^${UNITS.map(([unit]) => `(?:(\\d{1,9})${unit})?`).join('')}$`)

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
