import type { DefinitionResponse } from '#shared/api/common.ts'
import type { FleetTarget } from '#shared/api/gateways.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { Table, type Column } from '../components/table.tsx'
import { Ago } from '../components/time.tsx'
import { DiscoveryFailures, useTargetList } from '../definitions/discovery-failures.tsx'
import { TargetName } from '../definitions/target-name.tsx'
import { href } from '../shell/router.ts'
import { sharedUpstreams, usesUpstream } from './api-summary.ts'

/** The state of an API's targets, as the gateways report it. */
export function TargetHealth({ api }: { readonly api: DefinitionResponse<ApiSpec> }) {
  const { data } = useTargetList()
  const rows = data?.items.filter(({ upstream }) => usesUpstream(api, upstream)) ?? []
  const failures = data?.discoveryFailures.filter(({ upstream }) => usesUpstream(api, upstream))
  return (
    <>
      <DiscoveryFailures failures={failures ?? []} />
      {rows.length === 0 ? null : (
        <div class="api-targets">
          <Table
            label="Target health"
            rows={rows}
            columns={COLUMNS}
            keyOf={({ upstream, url }) => `${upstream} ${url}`}
            empty=""
          />
        </div>
      )}
      {[...sharedUpstreams(api.spec)].map((name) => (
        <p key={name} class="muted">
          To change the targets of the shared Upstream, open{' '}
          <a href={href(['upstreams', name])}>{name}</a>.
        </p>
      ))}
    </>
  )
}

const COLOURS = { up: 'good', starting: '', out: '', failing: 'bad', ejected: 'bad', down: 'bad' }

const COLUMNS: readonly Column<FleetTarget>[] = [
  { id: 'url', title: 'Target', cell: (target) => <TargetName {...target} />, isText: true },
  {
    id: 'state',
    title: 'Health',
    cell: ({ state }) => <span class={`badge ${COLOURS[state]}`}>{state}</span>,
  },
  {
    id: 'failure',
    title: 'Last failure',
    cell: ({ lastFailure }) =>
      lastFailure === null ? (
        <span class="muted">None</span>
      ) : (
        <span title={lastFailure.reason}>
          <Ago time={lastFailure.time} />: {lastFailure.reason}
        </span>
      ),
    isWide: true,
    hideIf: 'empty',
  },
]
