import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { TRAFFIC_COLUMNS } from '../apis/traffic-columns.tsx'
import { formatCount, formatFound } from '../components/format.ts'
import { Table, type Column } from '../components/table.tsx'
import type { TrafficByName } from '../shell/extensions.tsx'
import { setQuery } from '../shell/router.ts'

type SearchListProps<Row> = {
  readonly noun: string
  readonly placeholder: string
  readonly search: string
  /** `words`: what a search may find, in lower case. */
  readonly rows: readonly (Row & { readonly name: string; readonly words: string })[]
  /** The number of rows before the filter in `children`. */
  readonly total: number
  readonly isComplete: boolean
  readonly columns: readonly Column<Row>[]
  readonly traffic: TrafficByName
  readonly children?: ComponentChildren
}

/** A searchable table of definitions or gateways, with the traffic of the last hour. */
export function SearchList<Row>(props: SearchListProps<Row>) {
  const { noun, placeholder, search, rows, total, isComplete, columns, traffic, children } = props
  const shown = useMemo(() => {
    const words = search.toLowerCase().split(/\s+/)
    return rows
      .filter((row) => words.every((word) => row.words.includes(word)))
      .map((row) => ({ ...row, traffic: traffic.find(row.name) }))
  }, [rows, search, traffic.find])
  const progress = total === 0 ? '' : `${formatCount(total)} loaded …`
  return (
    <>
      <div class="filters">
        <input
          type="search"
          aria-label={`Search ${noun}s`}
          placeholder={placeholder}
          value={search}
          onInput={({ currentTarget }) => setQuery({ q: currentTarget.value })}
        />
        {children}
        <span class="muted" role="status">
          {isComplete ? formatFound(shown.length, total, noun) : progress}
        </span>
      </div>
      <Table
        label={`${noun}s`}
        rows={shown}
        columns={traffic.isOff ? columns : [...columns, ...TRAFFIC_COLUMNS]}
        keyOf={({ name }) => name}
        empty={isComplete ? `No ${noun} matches the search.` : 'Loading …'}
      />
      {traffic.isOff || traffic.notice === undefined ? null : <p class="hint">{traffic.notice}</p>}
      {traffic.caveat === undefined ? null : <p class="hint">{traffic.caveat}</p>}
    </>
  )
}
