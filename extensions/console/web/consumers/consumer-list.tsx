import { useMemo } from 'preact/hooks'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { useMay } from '../shell/session.tsx'
import { Problem } from '../components/notice.tsx'
import type { Column } from '../components/table.tsx'
import { useTraffic } from '../shell/extensions.tsx'
import { useDefinitions } from '../shell/definitions.ts'
import { href, setQuery } from '../shell/router.ts'
import { ADD } from '../definitions/kind-page.tsx'
import { searchWords, credentialState, type State, type StoredConsumer } from './consumer.ts'
import { SearchList } from '../definitions/search-list.tsx'

type Row = {
  readonly name: string
  readonly plans: readonly string[]
  readonly keys: number
  readonly state: State
  readonly words: string
}

/** All Consumers, with search, a filter by Plan, and the traffic of the last hour. */
export function ConsumerList({ query }: { readonly query: Readonly<Record<string, string>> }) {
  const { items, isComplete, error } = useDefinitions<ConsumerSpec | undefined>('Consumer')
  const traffic = useTraffic('consumer')
  const described = useMemo(() => items.map(describe), [items])
  const { q = '', plan = '' } = query
  const mayWrite = useMay('write')
  const rows = useMemo(
    () => described.filter((row) => plan === '' || row.plans.includes(plan)),
    [described, plan],
  )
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
          <h2>No Consumers yet</h2>
          <p>
            Consumers are the people and programs that call your APIs. Add one to create its first
            API key.
          </p>
        </div>
      ) : (
        <SearchList
          noun="Consumer"
          placeholder="Search by name, key, role or label:value"
          {...{ rows, isComplete, traffic, search: q, total: items.length, columns: COLUMNS }}
        >
          <PlanFilter plan={plan} />
        </SearchList>
      )}
    </>
  )
}

function PlanFilter({ plan }: { readonly plan: string }) {
  const plans = useDefinitions('Plan').items
  return (
    <select
      aria-label="Plan"
      value={plan}
      onChange={({ currentTarget }) => setQuery({ plan: currentTarget.value })}
    >
      <option value="">All Plans</option>
      {plans.map(({ name }) => (
        <option key={name} value={name}>
          {name}
        </option>
      ))}
    </select>
  )
}

function describe(consumer: StoredConsumer): Row {
  const { name, spec = {} } = consumer
  return {
    name,
    plans: spec.plans ?? [],
    keys: spec.credentials?.keys?.length ?? 0,
    state: credentialState(spec, Date.now()),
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
  return <span class={`badge ${state === 'active' ? 'good' : ''}`}>{state}</span>
}
