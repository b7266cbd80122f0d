import { useMemo } from 'preact/hooks'
import type { ConsumerSpec } from '../../shared/definitions/consumers/consumer.ts'
import { formatCount, formatFound } from '../components/format.ts'
import { useMay } from '../shell/session.tsx'
import { Problem } from '../components/notice.tsx'
import { Table, type Column } from '../components/table.tsx'
import { TRAFFIC_COLUMNS } from '../apis/traffic-columns.tsx'
import { useTraffic, type Traffic } from '../shell/extensions.tsx'
import { useDefinitions } from '../shell/definitions.ts'
import { href, setQuery } from '../shell/router.ts'
import { ADD, searchWords, stateOf, type State, type StoredConsumer } from './consumer.ts'

type Row = {
  readonly name: string
  readonly plans: readonly string[]
  readonly keys: number
  readonly state: State
  readonly words: string
  readonly traffic: Traffic | null
}

/** All Consumers, with search, a filter by Plan, and the traffic of the last hour. */
export function ConsumerList({ query }: { readonly query: Readonly<Record<string, string>> }) {
  const { items, isComplete, error } = useDefinitions<ConsumerSpec | undefined>('Consumer')
  const traffic = useTraffic('consumer')
  const described = useMemo(() => items.map(describe), [items])
  const rows = useMemo(
    () => described.map((row) => ({ ...row, traffic: traffic.byName.get(row.name) ?? null })),
    [described, traffic.byName],
  )
  const { q = '', plan = '' } = query
  const mayWrite = useMay('write')
  const shown = useMemo(() => {
    const words = q.toLowerCase().split(/\s+/)
    return rows.filter(
      (row) =>
        words.every((word) => row.words.includes(word)) &&
        (plan === '' || row.plans.includes(plan)),
    )
  }, [rows, q, plan])
  return (
    <>
      <div class="title">
        <h1 tabIndex={-1}>Consumers</h1>
        {mayWrite ? (
          <a class="button primary" href={href(['consumers', ADD])}>
            Add a Consumer
          </a>
        ) : null}
      </div>
      {error === null ? null : <Problem error={error} />}
      {isComplete && items.length === 0 ? (
        <div class="empty">
          <p>
            Consumers are the people and programs that call your APIs. Add one to create its first
            API key.
          </p>
        </div>
      ) : (
        <>
          <Filters query={query}>
            {isComplete
              ? formatFound(shown.length, items.length, 'Consumer')
              : `${formatCount(items.length)} loaded …`}
          </Filters>
          <Table
            label="Consumers"
            rows={shown}
            columns={traffic.isOff ? COLUMNS : [...COLUMNS, ...TRAFFIC_COLUMNS]}
            keyOf={({ name }) => name}
            empty={isComplete ? 'No Consumer matches the search.' : 'Loading …'}
          />
        </>
      )}
    </>
  )
}

type FiltersProps = {
  readonly query: Readonly<Record<string, string>>
  /** How many Consumers are shown. */
  readonly children: string
}

function Filters({ query, children }: FiltersProps) {
  const plans = useDefinitions('Plan').items
  return (
    <div class="filters">
      <input
        type="search"
        aria-label="Search Consumers"
        placeholder="Search by name, key, role or label:value"
        value={query['q'] ?? ''}
        onInput={({ currentTarget }) => setQuery({ q: currentTarget.value })}
      />
      <select
        aria-label="Plan"
        value={query['plan'] ?? ''}
        onChange={({ currentTarget }) => setQuery({ plan: currentTarget.value })}
      >
        <option value="">All Plans</option>
        {plans.map(({ name }) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
      <span class="muted" role="status">
        {children}
      </span>
    </div>
  )
}

function describe(consumer: StoredConsumer): Omit<Row, 'traffic'> {
  const { name, spec = {} } = consumer
  return {
    name,
    plans: spec.plans ?? [],
    keys: spec.credentials?.keys?.length ?? 0,
    state: stateOf(spec, Date.now()),
    words: searchWords(consumer),
  }
}

const COLUMNS: readonly Column<Row>[] = [
  {
    id: 'name',
    title: 'Name',
    cell: ({ name }) => <a href={href(['consumers', name])}>{name}</a>,
    sort: ({ name }) => name,
  },
  {
    id: 'state',
    title: 'State',
    cell: ({ state }) => <StateBadge state={state} />,
    sort: ({ state }) => state,
  },
  {
    id: 'plans',
    title: 'Plans',
    cell: ({ plans }) => plans.join(', '),
    sort: ({ plans }) => plans.join(),
    isWide: true,
  },
  {
    id: 'keys',
    title: 'Keys',
    cell: ({ keys }) => keys,
    sort: ({ keys }) => keys,
    isNumber: true,
    isWide: true,
  },
]

/** Shows whether a Consumer or a key can be used. */
export function StateBadge({ state }: { readonly state: State }) {
  return <span class={`badge ${state === 'active' ? 'good' : 'bad'}`}>{state}</span>
}
