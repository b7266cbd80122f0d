import type { Series } from '#extensions/console/web/components/chart-canvas.ts'
import type { TotalsRow } from '../contracts.ts'
import type { Step } from './view.ts'

/** One colour for each of the groups that get a series of their own. */
export const GROUP_COLOURS = [1, 2, 3, 4, 5, 6, 7, 8] as const

/** From the bottom of a stack to its top. */
const OUTCOMES = [
  { value: 'ok', label: 'OK', colour: 'good' },
  { value: 'cancelled', label: 'Cancelled', colour: 'muted' },
  { value: 'refused', label: 'Refused', colour: 'warning' },
  { value: 'failed', label: 'Failed', colour: 'bad' },
] as const

/** A value of a field, with its row in each step. */
export type Group = Omit<Series, 'values'> & { readonly rows: readonly (TotalsRow | undefined)[] }

/** Splits steps by the values of a field. They are sorted by name, so that colours do not change with the ranking. */
export function listGroups(steps: readonly Step[], field: string): readonly Group[] {
  const valueOf = (row: TotalsRow): string => String(row[field] ?? '')
  const found = new Set(steps.flatMap(({ rows }) => rows.map(valueOf)))
  const groups =
    field === 'outcome'
      ? OUTCOMES.filter(({ value }) => value !== 'cancelled' || found.has(value))
      : [...found].toSorted().map((value, at) => ({
          value,
          label: value === '' ? '(none)' : value,
          colour: GROUP_COLOURS[at] ?? ('muted' as const),
        }))
  return groups.map(({ value, label, colour }) => ({
    label,
    colour,
    rows: steps.map(({ rows }) => rows.find((row) => valueOf(row) === value)),
  }))
}

/** Returns a count of each group per minute. With `all`, the totals of each step, the remainder is one more series. */
export function listRates(
  steps: readonly Step[],
  groups: readonly Group[],
  count: 'requests' | 'errors',
  all: readonly (TotalsRow | undefined)[] | null = null,
): readonly Series[] {
  const toRates = (read: (at: number) => number): readonly number[] =>
    steps.map(({ seconds }, at) => (60 * read(at)) / seconds)
  const series = groups.map(({ label, colour, rows }) => ({
    label,
    colour,
    values: toRates((at) => rows[at]?.[count] ?? 0),
  }))
  if (all === null) return series
  // The totals come from another call, which may have seen fewer records.
  const remainder = (at: number): number =>
    Math.max(
      0,
      groups.reduce((left, { rows }) => left - (rows[at]?.[count] ?? 0), all[at]?.[count] ?? 0),
    )
  return [...series, { label: '(other)', colour: 'muted', values: toRates(remainder) }]
}
