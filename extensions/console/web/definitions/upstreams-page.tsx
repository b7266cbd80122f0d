import { useMemo } from 'preact/hooks'
import type { DefinitionResponse } from '#shared/api/common.ts'
import type { DiscoveryFailure, FleetTarget } from '#shared/api/gateways.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import {
  findProviderDefaults,
  formatDiscovery,
} from '#shared/definitions/upstreams/discovery-providers.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { isFailing } from '#shared/protocols/target-standings.ts'
import { formatSome } from '../components/format.ts'
import { Unknown } from '../components/notice.tsx'
import { Table, type Column } from '../components/table.tsx'
import { Ago } from '../components/time.tsx'
import { useDefinitions } from '../shell/definitions.ts'
import { Panels, useTraffic, type PageProps } from '../shell/extensions.tsx'
import { Fact } from './definition-view.tsx'
import { DiscoveryFailures, useTargetList } from './discovery-failures.tsx'
import { KindList, KindPage, Links } from './kind-page.tsx'
import { TargetName } from './target-name.tsx'

/** `#/upstreams`: the Upstreams, with the health of their targets. */
export function UpstreamsPage({ path, query }: PageProps) {
  return (
    <KindPage<UpstreamSpec> kind="Upstream" path={path} list={<UpstreamList query={query} />}>
      {(upstream) => <UpstreamOverview {...upstream} />}
    </KindPage>
  )
}

/** A target that no gateway has called or checked has no state. */
type Target = Partial<Omit<FleetTarget, 'backup'>> & {
  readonly url: string
  readonly backup?: boolean | undefined
}

type UpstreamState = {
  readonly targets: readonly Target[]
  readonly failures: readonly DiscoveryFailure[]
  readonly isLoaded: boolean
}

/** Returns a function that lists the configured and the discovered targets of an Upstream. */
function useTargets(): (name: string, spec: UpstreamSpec) => UpstreamState {
  const { data } = useTargetList()
  const byUpstream = useMemo(
    () => Map.groupBy(data?.items ?? [], ({ upstream }) => upstream),
    [data],
  )
  return (name, { targets = [] }) => {
    const seen = byUpstream.get(`Upstream/${name}`) ?? []
    const origins = new Set(seen.map(({ url }) => originOf(url)))
    return {
      targets: [...seen, ...targets.filter(({ url }) => !origins.has(originOf(url)))],
      failures:
        data?.discoveryFailures.filter(({ upstream }) => upstream === `Upstream/${name}`) ?? [],
      isLoaded: data !== null,
    }
  }
}

function originOf(url: string): string {
  return URL.parse(url)?.href ?? url
}

/** Returns the names of the APIs that use each Upstream. Null until all APIs have loaded. */
function useUsers(): ReadonlyMap<string, readonly string[]> | null {
  const { items, isComplete } = useDefinitions<ApiSpec>('Api')
  return useMemo(() => {
    if (!isComplete) return null
    const users = new Map<string, string[]>()
    for (const { name, spec } of items) {
      const holders = [
        spec,
        ...spec.routes.flatMap((route) => [
          route,
          ...(route.split?.branches ?? []),
          ...[route.mirror ?? []].flat(),
        ]),
      ]
      for (const used of new Set(
        holders.map((each) => ('upstream' in each ? each.upstream : null)),
      )) {
        if (typeof used === 'string') users.set(used, [...(users.get(used) ?? []), name])
      }
    }
    return users
  }, [items, isComplete])
}

type Row = UpstreamState & {
  readonly name: string
  readonly apis: readonly string[]
}

function UpstreamList({ query }: Pick<PageProps, 'query'>) {
  const list = useDefinitions<UpstreamSpec>('Upstream')
  const [targetsOf, users] = [useTargets(), useUsers()]
  const traffic = useTraffic('upstream', 'upstream:Upstream/*')
  const rows = list.items.map(({ name, spec }) => {
    const [state, apis] = [targetsOf(name, spec), users?.get(name) ?? []]
    return {
      ...state,
      name,
      apis,
      words: [name, ...apis, ...state.targets.map(({ url }) => url)].join(' ').toLowerCase(),
    }
  })
  return (
    <KindList
      kind="Upstream"
      docs="guides/upstreams"
      columns={COLUMNS}
      traffic={{ ...traffic, find: (name) => traffic.find(`Upstream/${name}`) }}
      {...{ query, list, rows }}
    />
  )
}

const COLUMNS: readonly Column<Row>[] = [
  {
    id: 'health',
    title: 'Health',
    cell: (row) => <Health {...row} />,
    sort: ({ targets, failures }) => -countFailing(targets) - failures.length,
  },
  {
    id: 'targets',
    title: 'Targets',
    cell: ({ targets, failures: [failure] }) =>
      failure === undefined ? (
        formatSome(
          targets.map(({ url }) => url),
          1,
        )
      ) : (
        <span title={failure.reason}>{failure.reason}</span>
      ),
    isWide: true,
  },
  { id: 'apis', title: 'Used by', cell: ({ apis }) => formatSome(apis, 2), isWide: true },
]

function countFailing(targets: readonly Target[]): number {
  return targets.filter(({ state = 'up' }) => isFailing({ state })).length
}

function Health({ targets, failures, isLoaded }: UpstreamState) {
  if (!isLoaded) return <Unknown />
  if (failures.length > 0) return <span class="badge bad">discovery failing</span>
  const known = targets.filter(({ state }) => state !== undefined).length
  const failing = countFailing(targets)
  if (known === 0) return <span class="badge">no data</span>
  const tone = failing === 0 ? 'good' : failing === known ? 'bad' : 'warning'
  return (
    <span class={`badge ${tone}`}>
      {known - failing} of {targets.length} up
    </span>
  )
}

function UpstreamOverview({ name, spec }: DefinitionResponse<UpstreamSpec>) {
  const [state, users] = [useTargets()(name, spec), useUsers()]
  const {
    balance = 'round-robin',
    health,
    discover,
  } = { ...findProviderDefaults(spec.discover), ...spec }
  const checks = Object.keys(health ?? {}).filter((each) => each === 'active' || each === 'passive')
  return (
    <>
      <DiscoveryFailures failures={state.failures} />
      <section class="panel facts">
        <Fact title="Health">
          <Health {...state} />
        </Fact>
        {discover === undefined ? null : <Fact title="Source">{formatDiscovery(discover)}</Fact>}
        <Fact title="Load balancing">{balance}</Fact>
        <Fact title="Health checks">{checks.join(' and ') || 'None'}</Fact>
        <Fact title="Used by">
          {users === null ? <Unknown /> : <Links plural="apis" names={users.get(name) ?? []} />}
        </Fact>
      </section>
      <section class="group">
        <h2>Targets</h2>
        <Table
          label="Targets"
          rows={state.targets}
          columns={TARGET_COLUMNS}
          keyOf={({ url }) => url}
          empty={
            discover === undefined
              ? 'No targets.'
              : 'No gateway has reported a discovered target yet.'
          }
        />
      </section>
      <Panels slot="traffic" name={`upstream:Upstream/${name}`} />
    </>
  )
}

const TARGET_COLUMNS: readonly Column<Target>[] = [
  { id: 'url', title: 'Target', cell: (target) => <TargetName {...target} />, isText: true },
  {
    id: 'state',
    title: 'State',
    cell: ({ state }) => (
      <span
        class={`badge ${state === 'up' ? 'good' : state !== undefined && isFailing({ state }) ? 'bad' : ''}`}
      >
        {state ?? 'no data'}
      </span>
    ),
  },
  {
    id: 'gateways',
    title: 'Failing on',
    cell: ({ gateways = [] }) => formatSome(gateways.filter(isFailing).map(({ name }) => name)),
    isWide: true,
    hideIf: 'empty',
  },
  {
    id: 'failure',
    hideIf: 'empty',
    title: 'Last failure',
    cell: ({ lastFailure }) => lastFailure?.reason,
    isText: true,
  },
  {
    id: 'time',
    title: 'Time',
    cell: ({ lastFailure }) => lastFailure && <Ago time={lastFailure.time} />,
    isWide: true,
    hideIf: 'empty',
  },
]
