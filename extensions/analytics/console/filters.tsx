import { useState } from 'preact/hooks'
import { setQuery } from '#extensions/console/web/shell/router.ts'
import { filterText, RANGES, type View } from './view.ts'

/** Changes the filters in the URL. */
export function setFilters(filters: readonly string[]): void {
  setQuery({ filter: [...new Set(filters)].map(encodeURIComponent).join(',') })
}

/** Zooms to a time range, in seconds since 1970. */
export function setTimes(from: number, to: number): void {
  const text = (seconds: number): string => new Date(seconds * 1_000).toISOString()
  setQuery({ range: null, from: text(Math.floor(from)), to: text(Math.ceil(to)) })
}

/** Time and filters of the view. */
export function Filters({ view }: { readonly view: View }) {
  const { filters } = view
  return (
    <div class="analytics-filters">
      <Range view={view} />
      <AddFilter view={view} />
      {filters.map((filter) => (
        <button
          key={filter}
          type="button"
          class="chip"
          aria-label={`Remove the filter: ${filterText(filter, view)}`}
          onClick={() => setFilters(filters.filter((each) => each !== filter))}
        >
          {filterText(filter, view)} <span aria-hidden="true">×</span>
        </button>
      ))}
    </div>
  )
}

/** Chooses the field by which the charts and the table are grouped. */
export function GroupBy({ view }: { readonly view: View }) {
  return (
    <div class="group-by">
      <span aria-hidden="true">Group by</span>
      <select
        aria-label="Group by"
        value={view.by}
        onChange={({ currentTarget }) => setQuery({ by: currentTarget.value })}
      >
        {view.fields.groups.map(({ name, title }) => (
          <option key={name} value={name}>
            {title}
          </option>
        ))}
      </select>
    </div>
  )
}

const FIXED = 'fixed'

function Range({ view: { from, to } }: { readonly view: View }) {
  const isFixed = !from.startsWith('-')
  return (
    <>
      <select
        aria-label="Time"
        value={isFixed ? FIXED : from.slice(1)}
        onChange={({ currentTarget: { value } }) =>
          value === FIXED
            ? setTimes(Date.now() / 1_000 - 3_600, Date.now() / 1_000)
            : setQuery({ range: value, from: null, to: null })
        }
      >
        {RANGES.map(({ id, title }) => (
          <option key={id} value={id}>
            Last {title}
          </option>
        ))}
        <option value={FIXED}>From … to …</option>
      </select>
      {isFixed ? (
        <>
          <Moment label="From" iso={from} onChange={(iso) => setQuery({ from: iso })} />
          <Moment label="To" iso={to} onChange={(iso) => setQuery({ to: iso })} />
        </>
      ) : null}
    </>
  )
}

type MomentProps = {
  readonly label: string
  /** Empty: now. */
  readonly iso: string
  readonly onChange: (iso: string) => void
}

function Moment({ label, iso, onChange }: MomentProps) {
  const date = iso === '' ? new Date() : new Date(iso)
  const local = new Date(date.getTime() - date.getTimezoneOffset() * 60_000)
  return (
    <input
      type="datetime-local"
      step="1"
      aria-label={label}
      value={local.toISOString().slice(0, 19)}
      onChange={({ currentTarget: { value } }) => {
        if (value !== '') onChange(new Date(value).toISOString())
      }}
    />
  )
}

function AddFilter({ view }: { readonly view: View }) {
  const [field, setField] = useState('status')
  const [value, setValue] = useState('')
  const add = (event: Event): void => {
    event.preventDefault()
    setFilters([...view.filters, `${field}:${value}`])
    setValue('')
  }
  return (
    <form onSubmit={add}>
      <select
        aria-label="Filter by"
        value={field}
        onChange={({ currentTarget }) => setField(currentTarget.value)}
      >
        {view.fields.groups.map(({ name, title }) => (
          <option key={name} value={name}>
            {title}
          </option>
        ))}
      </select>
      <input
        aria-label="Value of the filter"
        placeholder={EXAMPLES[field] ?? 'value, or part*'}
        value={value}
        onInput={({ currentTarget }) => setValue(currentTarget.value)}
      />
      <button type="submit">Filter</button>
    </form>
  )
}

/** Examples for value formats that are hard to guess. */
const EXAMPLES: Readonly<Record<string, string>> = {
  outcome: 'ok, refused, failed or cancelled',
  status: '404, 5xx or 400-499',
  client: '10.0.0.0/8',
  path: '/v1/*',
  userAgent: '*curl*',
}
