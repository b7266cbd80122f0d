import { colours } from '#cli/command/colour.ts'
import { renderTable } from '#cli/render/table.ts'
import { isHighErrorRate } from '#shared/records/outcome.ts'
import type { RecordFields, Totals } from '../contracts.ts'

type Row = Totals['rows'][number]

const TEXTS = { count: String, amount: amountText, millis: durationText }

/** A table of counts by group. `seconds`: shows rates over this time in place of counts. */
export function renderTotals(
  { rows }: Pick<Totals, 'rows'>,
  by: readonly string[],
  { hasColour, seconds, width, totals = [] }: RenderOptions,
): string {
  const { red, dim } = colours({ hasColour })
  const hasTime = rows.some(({ time }) => time !== undefined)
  const more = totals.filter(({ name }) => rows.some((row) => name in row))
  const head = [
    ...(hasTime ? ['TIME'] : []),
    ...by.map((field) => splitCamelCase(field).toUpperCase()),
    seconds === null ? 'REQUESTS' : 'PER SEC',
    'ERRORS',
    'P50 MS',
    'P95 MS',
    'P99 MS',
    'SENT',
    ...more.map(({ title, type, currency = '' }) =>
      (type === 'millis'
        ? `${title.split(' ')[0]} ms`
        : `${title} ${currency}`.trim()
      ).toUpperCase(),
    ),
  ]
  const cells = rows.map((row) => [
    ...(hasTime ? [(row.time ?? '').replace(/\.000Z$/, 'Z')] : []),
    ...by.map((field) => groupText(row[field]) ?? dim('-')),
    seconds === null ? row.requests : (row.requests / seconds).toFixed(1),
    errorsText(row, red),
    durationText(row.p50Ms),
    durationText(row.p95Ms),
    durationText(row.p99Ms),
    bytesText(row.responseBytes),
    ...more.map(
      ({ name, type }) =>
        (typeof row[name] === 'number' ? TEXTS[type](row[name]) : null) ?? dim('-'),
    ),
  ])
  return renderTable(head, cells, width)
}

export type RenderOptions = {
  readonly hasColour: boolean
  readonly seconds: number | null
  /** The totals of plugins. Each gets a column if a row has it. */
  readonly totals?: RecordFields['totals']
  /** Width of the terminal. Omitted: as it is. */
  readonly width?: number
}

function groupText(value: unknown): string | null {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : null
}

/** `userAgent` → `user Agent` */
function splitCamelCase(field: string): string {
  return field.replaceAll(/[A-Z]/g, ' $&')
}

function amountText(amount: number): string | null {
  return amount === 0 ? null : amount.toFixed(amount >= 1 ? 2 : 6)
}

/** The number, and its share if it matters. */
function errorsText({ errors, requests }: Row, red: (text: string) => string): string {
  if (errors === 0) return '0'
  const percent = (100 * errors) / requests
  const text = `${errors} (${percent < 1 ? '<1' : Math.round(percent)}%)`
  return isHighErrorRate(errors, requests) ? red(text) : text
}

/** Milliseconds with three significant digits. */
function durationText(ms: number): string {
  return ms >= 100 ? String(Math.round(ms)) : ms.toPrecision(ms >= 1 ? 3 : 2)
}

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']

/** A size for humans: `12.3 MiB`. */
function bytesText(bytes: number): string {
  const unit = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  const size = bytes / 1_024 ** unit
  return `${unit === 0 ? size : size.toFixed(1)} ${UNITS[unit] ?? ''}`
}
