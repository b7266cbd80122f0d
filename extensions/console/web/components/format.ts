const COUNT = new Intl.NumberFormat('en')
const SHORT = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 })
const RELATIVE = new Intl.RelativeTimeFormat('en', { numeric: 'auto' })
const TIME = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'medium' })

/** `12,345` */
export function formatCount(count: number): string {
  return COUNT.format(count)
}

const EXACT = new Intl.NumberFormat('en', { maximumFractionDigits: 9 })

/** `1,200`, `0.00002` */
export function formatExact(amount: number): string {
  return EXACT.format(amount)
}

/** `12.3K`, `0.05` */
export function formatShort(count: number): string {
  if (count > 0 && count < 1) return String(Number(count.toPrecision(2)))
  return SHORT.format(count)
}

const BYTE_UNITS = ['B', 'KB', 'MB', 'GB', 'TB']

/** `1.5 MB`, in steps of 1,024. */
export function formatBytes(bytes: number): string {
  const step = bytes < 1 ? 0 : Math.min(BYTE_UNITS.length - 1, Math.floor(Math.log2(bytes) / 10))
  const value = bytes / 1_024 ** step
  return `${value >= 100 || step === 0 ? Math.round(value) : value.toFixed(1)} ${BYTE_UNITS[step]}`
}

/** `3.2 ms`, `1.5 s` */
export function formatMs(ms: number): string {
  if (ms >= 1_000) return `${(ms / 1_000).toFixed(ms >= 10_000 ? 0 : 1)} s`
  return `${ms >= 100 ? Math.round(ms) : Number(ms.toPrecision(2))} ms`
}

/** `1.2 %` */
export function formatShare(part: number, whole: number): string {
  if (whole === 0 || part === 0) return '0 %'
  const percent = (100 * part) / whole
  return percent < 0.1 ? '< 0.1 %' : `${percent.toFixed(percent < 10 ? 1 : 0)} %`
}

/** Date and time in the user's zone. */
export function formatTime(time: string | number): string {
  return TIME.format(new Date(time))
}

/** `1 request`, `12,345 requests` */
export function formatCounted(count: number, one: string): string {
  return `${formatCount(count)} ${one}${count === 1 ? '' : 's'}`
}

/** `12 APIs`, or `3 of 12` after a search. */
export function formatFound(found: number, all: number, one: string): string {
  return found === all ? formatCounted(all, one) : `${formatCount(found)} of ${formatCount(all)}`
}

const STEPS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1_000],
] as const

/** `5 minutes ago` */
export function formatAgo(time: string | number, nowMs = Date.now()): string {
  const ageMs = new Date(time).getTime() - nowMs
  for (const [unit, unitMs] of STEPS) {
    if (Math.abs(ageMs) >= unitMs) return RELATIVE.format(Math.round(ageMs / unitMs), unit)
  }
  return 'now'
}

export { listSome as formatSome } from '#shared/text/phrases.ts'

/** Turns a phrase, such as the reason of a failure, into a sentence. */
export function formatSentence(phrase: string): string {
  return `${phrase.charAt(0).toUpperCase()}${phrase.slice(1)}`.replace(/(?<![.!?])$/, '.')
}

/** Reads a list that is separated by commas or spaces. */
export function splitList(text: string): string[] {
  return text.split(/[\s,]+/).filter((each) => each !== '')
}
