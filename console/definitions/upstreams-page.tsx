import { useMemo } from 'preact/hooks'
import type { DefinitionResponse } from '#shared/api/common.ts'
import type { FleetTarget } from '#shared/api/gateways.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import {
  findProviderDefaults,
  formatDiscovery,
} from '#shared/definitions/upstreams/discovery-providers.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { formatSome } from '../components/format.ts'
import { Table, type Column } from '../components/table.tsx'
import { Ago } from '../components/time.tsx'
import { useApi } from '../shell/api.ts'
import { useDefinitions } from '../shell/definitions.ts'
import { Panels, useTraffic, type PageProps } from '../shell/extensions.tsx'
import { Fact } from './definition-view.tsx'
import { KindList, KindPage, Links } from './kind-page.tsx'
import { TargetName } from './target-name.tsx'
import { isFailing } from './targets.ts'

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

/** Returns a function that lists the configured and the discovered targets of an Upstream. */
function useTargets(): (name: string, spec: UpstreamSpec) => readonly Target[] {
  const { data } = useApi<{ items: readonly FleetTarget[] }>('v1/targets', { everyMs: 5_000 })
  const byUpstream = useMemo(
    () => Map.groupBy(data?.items ?? [], ({ upstream }) => upstream),
    [data],
  )
  return (name, { targets = [] }) => {
    const seen = byUpstream.get(`Upstream/${name}`) ?? []
    const origins = new Set(seen.map(({ url }) => originOf(url)))
    return [...seen, ...targets.filter(({ url }) => !origins.has(originOf(url)))]
  }
}

function originOf(url: string): string {
  return URL.parse(url)?.href ?? url
}

/** Returns the names of the APIs that use each Upstream. */
function useUsers(): ReadonlyMap<string, readonly string[]> {
  const { items } = useDefinitions<ApiSpec>('Api')
  return useMemo(() => {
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
  }, [items])
}

type Row = {
  readonly name: string
  readonly targets: readonly Target[]
  readonly apis: readonly string[]
}

function UpstreamList({ query }: Pick<PageProps, 'query'>) {
  const list = useDefinitions<UpstreamSpec>('Upstream')
  const [targetsOf, users] = [useTargets(), useUsers()]
  const traffic = useTraffic('upstream', 'upstream:Upstream/*')
  const byName = new Map(
    [...traffic.byName].map(([id, each]) => [id.replace('Upstream/', ''), each]),
  )
  const rows = list.items.map(({ name, spec }) => {
    const [targets, apis] = [targetsOf(name, spec), users.get(name) ?? []]
    return {
      name,
      targets,
      apis,
      words: [name, ...apis, ...targets.map(({ url }) => url)].join(' ').toLowerCase(),
    }
  })
  return (
    <KindList
      kind="Upstream"
      docs="guides/upstreams"
      columns={COLUMNS}
      traffic={{ ...traffic, byName }}
      {...{ query, list, rows }}
    />
  )
}

const COLUMNS: readonly Column<Row>[] = [
  {
    id: 'health',
    title: 'Health',
    cell: ({ targets }) => <Health targets={targets} />,
    sort: ({ targets }) => -countFailing(targets),
  },
  {
    id: 'targets',
    title: 'Targets',
    cell: ({ targets }) =>
      formatSome(
        targets.map(({ url }) => url),
        1,
      ),
    isWide: true,
  },
  { id: 'apis', title: 'Used by', cell: ({ apis }) => formatSome(apis, 2), isWide: true },
]

function countFailing(targets: readonly Target[]): number {
  return targets.filter(({ state = 'up' }) => isFailing({ state })).length
}

function Health({ targets }: { readonly targets: readonly Target[] }) {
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
  const targets = useTargets()(name, spec)
  const {
    balance = 'round-robin',
    health,
    discover,
  } = { ...findProviderDefaults(spec.discover), ...spec }
  const checks = Object.keys(health ?? {}).filter((each) => each === 'active' || each === 'passive')
  return (
    <>
      <section class="panel facts">
        <Fact title="Health">
          <Health targets={targets} />
        </Fact>
        {discover === undefined ? null : <Fact title="Source">{formatDiscovery(discover)}</Fact>}
        <Fact title="Load balancing">{balance}</Fact>
        <Fact title="Health checks">{checks.join(' and ') || 'None'}</Fact>
        <Fact title="Used by">
          <Links plural="apis" names={useUsers().get(name) ?? []} />
        </Fact>
      </section>
      <section class="group">
        <h2>Targets</h2>
        <Table
          label="Targets"
          rows={targets}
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
  },
  {
    id: 'failure',
    title: 'Last failure',
    cell: ({ lastFailure }) => lastFailure?.reason,
    isText: true,
  },
  {
    id: 'time',
    title: 'Time',
    cell: ({ lastFailure }) => lastFailure && <Ago time={lastFailure.time} />,
    isWide: true,
  },
]
