import { useMemo } from 'preact/hooks'
import type { DefinitionResponse } from '../../shared/api/common.ts'
import type { ApiSpec } from '../../shared/definitions/api.ts'
import { Notice, Problem } from '../components/notice.tsx'
import { Table, type Column } from '../components/table.tsx'
import { formatCount, formatFound } from '../components/format.ts'
import { useDefinitions } from '../shell/definitions.ts'
import { href, setQuery } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { accessOf, addressText, searchText, targetText, type Access } from './api-summary.ts'
import { ADD, TEST } from './paths.ts'
import { TRAFFIC_COLUMNS } from './traffic-columns.tsx'
import { useTraffic, type Traffic } from '../shell/extensions.tsx'

type Row = {
  readonly name: string
  readonly address: string
  readonly target: string
  readonly access: Access
  readonly words: string
  readonly traffic: Traffic | null
}

type DefaultsSpec = { readonly plugins?: Readonly<Record<string, unknown>> }

/** All APIs, with search, filters and the traffic of the last hour. */
export function ApiList({ query }: { readonly query: Readonly<Record<string, string>> }) {
  const mayWrite = useMay('write')
  const { items, isComplete, error } = useDefinitions<ApiSpec>('Api')
  const defaults = useDefinitions<DefaultsSpec>('Defaults').items[0]?.spec.plugins
  const traffic = useTraffic('api')
  const described = useMemo(() => items.map((item) => describe(item, defaults)), [items, defaults])
  const rows = useMemo(
    () => described.map((row) => ({ ...row, traffic: traffic.byName.get(row.name) ?? null })),
    [described, traffic.byName],
  )
  const { q = '', access = '' } = query
  const search = q
  const shown = useMemo(() => {
    const words = search.toLowerCase().split(/\s+/)
    return rows.filter(
      (row) =>
        words.every((word) => row.words.includes(word)) &&
        (access === '' || row.access.type === access),
    )
  }, [rows, search, access])
  const isEmpty = isComplete && items.length === 0
  return (
    <>
      <div class="title">
        <h1 tabIndex={-1}>APIs</h1>
        <div class="actions">
          <a class="button" href={href(['apis', TEST])}>
            Test a request
          </a>
          {mayWrite ? (
            <a class="button primary" href={href(['apis', ADD])}>
              Add an API
            </a>
          ) : null}
        </div>
      </div>
      {error === null ? null : <Problem error={error} />}
      {isEmpty ? null : (
        <Filters q={q} access={access} count={countText(shown.length, items.length, isComplete)} />
      )}
      {isEmpty ? (
        <div class="empty">
          <p>There are no APIs yet. Put your first one behind the gateway: it takes a minute.</p>
        </div>
      ) : (
        <Table
          label="APIs"
          rows={shown}
          columns={traffic.isOff ? COLUMNS : [...COLUMNS, ...TRAFFIC_COLUMNS]}
          keyOf={({ name }) => name}
          empty={isComplete ? 'No API matches the search.' : 'Loading …'}
        />
      )}
      {traffic.notice === undefined ? null : <Notice type="info">{traffic.notice}</Notice>}
    </>
  )
}

type FiltersProps = { readonly q: string; readonly access: string; readonly count: string }

function Filters({ q, access, count }: FiltersProps) {
  return (
    <div class="filters">
      <input
        type="search"
        aria-label="Search APIs"
        placeholder="Search by name, host, path, target or label:value"
        value={q}
        onInput={({ currentTarget }) => setQuery({ q: currentTarget.value })}
      />
      <select
        aria-label="Access"
        value={access}
        onChange={({ currentTarget }) => setQuery({ access: currentTarget.value })}
      >
        <option value="">Open and protected</option>
        <option value="open">Open to everyone</option>
        <option value="partly">Partly open</option>
        <option value="protected">Protected</option>
      </select>
      <span class="muted" role="status">
        {count}
      </span>
    </div>
  )
}

function countText(shown: number, all: number, isComplete: boolean): string {
  if (!isComplete) return `${formatCount(all)} loaded …`
  return formatFound(shown, all, 'API')
}

function describe(
  { name, labels = {}, spec }: DefinitionResponse<ApiSpec>,
  defaults: Readonly<Record<string, unknown>> | undefined,
): Omit<Row, 'traffic'> {
  return {
    name,
    address: addressText(spec),
    target: targetText(spec),
    access: accessOf(spec, defaults),
    words: searchText(name, labels, spec),
  }
}

const COLUMNS: readonly Column<Row>[] = [
  {
    id: 'name',
    title: 'Name',
    cell: ({ name }) => <a href={href(['apis', name])}>{name}</a>,
    sort: ({ name }) => name,
  },
  {
    id: 'address',
    title: 'Address',
    cell: ({ address }) => address,
    sort: (row) => row.address,
    isWide: true,
  },
  {
    id: 'target',
    title: 'Target',
    cell: ({ target }) => target,
    sort: ({ target }) => target,
    isWide: true,
  },
  {
    id: 'access',
    title: 'Access',
    cell: ({ access }) => <AccessBadge access={access} />,
    sort: ({ access }) => access.type,
    isWide: true,
  },
]

/** Shows who may call: everyone, or callers with a key, a token and so on. */
export function AccessBadge({ access }: { readonly access: Access }) {
  if (access.type === 'open') return <span class="badge warning">open</span>
  if (access.type === 'internal') return <span class="badge">internal</span>
  const by = access.by.join(', ')
  return access.type === 'partly' ? (
    <span class="badge warning">partly open, {by}</span>
  ) : (
    <span class="badge good">{by}</span>
  )
}
