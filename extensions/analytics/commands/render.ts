import { colours } from '../../../cli/render/colour.ts'
import { renderTable } from '../../../cli/render/table.ts'
import type { TotalsResponse } from './responses.ts'

type Row = TotalsResponse['rows'][number]

/** Heads of columns whose field names are long. */
const HEADS: Readonly<Record<string, string>> = {
  userAgent: 'USER AGENT',
  notStored: 'NOT STORED',
  providerModel: 'PROVIDER MODEL',
}

/** A table of counts by group. `seconds`: shows rates over this time in place of counts. */
export function renderTotals(
  { rows }: Pick<TotalsResponse, 'rows'>,
  by: readonly string[],
  { hasColour, seconds, width }: RenderOptions,
): string {
  const { red, dim } = colours({ hasColour })
  const hasTime = rows.some(({ time }) => time !== undefined)
  const hasModels = seconds === null && rows.some(({ inputTokens }) => inputTokens !== undefined)
  const head = [
    ...(hasTime ? ['TIME'] : []),
    ...by.map((field) => HEADS[field] ?? field.toUpperCase()),
    seconds === null ? 'REQUESTS' : 'PER SEC',
    'ERRORS',
    'P50 MS',
    'P95 MS',
    'P99 MS',
    'SENT',
    ...(hasModels ? ['TOKENS IN', 'TOKENS OUT', 'FIRST MS', 'COST'] : []),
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
    ...(hasModels ? modelCells(row).map((cell) => cell ?? dim('-')) : []),
  ])
  return renderTable(head, cells, width)
}

export type RenderOptions = {
  readonly hasColour: boolean
  readonly seconds: number | null
  /** Width of the terminal. Omitted: as it is. */
  readonly width?: number
}

function groupText(value: unknown): string | null {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : null
}

/** Tokens, the median time to the first one, and the cost. Null: the row has no such value. */
function modelCells(row: Row): readonly (string | number | null)[] {
  const { inputTokens = null, outputTokens = null, firstTokenP50Ms = null, cost = 0 } = row
  return [
    inputTokens,
    outputTokens,
    firstTokenP50Ms === null ? null : durationText(firstTokenP50Ms),
    cost === 0 ? null : cost.toFixed(cost >= 1 ? 2 : 6),
  ]
}

/** The number, and its share if it matters. */
function errorsText({ errors, requests }: Row, red: (text: string) => string): string {
  if (errors === 0) return '0'
  const percent = (100 * errors) / requests
  return red(`${errors} (${percent < 1 ? '<1' : Math.round(percent)}%)`)
}

/** Milliseconds with three digits that say something. */
function durationText(ms: number): string {
  return ms >= 100 ? String(Math.round(ms)) : ms.toPrecision(ms >= 1 ? 3 : 2)
}

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']

/** A size for people: `12.3 MiB`. */
function bytesText(bytes: number): string {
  const unit = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  const size = bytes / 1_024 ** unit
  return `${unit === 0 ? size : size.toFixed(1)} ${UNITS[unit] ?? ''}`
}
