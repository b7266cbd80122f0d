import { Copy } from '#extensions/console/web/components/copy.tsx'
import { formatFound, formatSome } from '#extensions/console/web/components/format.ts'
import { Notice, Problem, Waiting } from '#extensions/console/web/components/notice.tsx'
import { Table, type Column } from '#extensions/console/web/components/table.tsx'
import { useApi } from '#extensions/console/web/shell/api.ts'
import type { PageProps } from '#extensions/console/web/shell/extensions.tsx'
import { href, setQuery } from '#extensions/console/web/shell/router.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import type { MESH, Service, Traffic } from '../contracts.ts'
import { countReady, Replicas, TRAFFIC_COLUMNS } from './columns.tsx'
import { findLinks, formatCaller, listLinks, selectExcerpt, type Link } from './links.ts'
import { ServiceMap } from './service-map.tsx'
import { ServiceView } from './service-view.tsx'
import './services.css'

const REFRESH_MS = 3_000

const EXAMPLE_API = `kind: Api
name: payments
spec:
  groups: [payments]
  callers: [orders]
  routes: [{ path: / }]
  upstream: app`

type Row = Service & { readonly traffic: Traffic | null }

/** `#/services`: who calls whom. `#/services/NAME`: one service. */
export function ServicesPage({ path: [name], query }: PageProps) {
  const listed = useApi<ResponseOf<typeof MESH.listServices>>('v1/services', {
    on: ['Api', 'gateways'],
    everyMs: REFRESH_MS,
  })
  const traffic = useApi<ResponseOf<typeof MESH.getServiceTraffic>>('v1/services/traffic', {
    everyMs: REFRESH_MS,
  })
  const isForbidden = traffic.error?.status === 403
  const hasTraffic = traffic.data !== null
  const error = listed.error ?? (isForbidden ? null : traffic.error)
  const byName = new Map(traffic.data?.services.map((each) => [each.name, each]))
  const services = (listed.data?.items ?? []).map((each) => ({
    ...each,
    traffic: byName.get(each.name) ?? null,
  }))
  const shown = { services, hasTraffic, links: listLinks(services, traffic.data?.calls ?? []) }
  return (
    <>
      {name === undefined ? null : (
        <nav aria-label="Breadcrumb" class="place">
          <a href={href(['services'])}>Services</a>
        </nav>
      )}
      <h1 tabIndex={-1}>{name ?? 'Services'}</h1>
      {listed.data === null || (traffic.data === null && traffic.error === null) ? (
        <Waiting error={error} />
      ) : (
        <>
          {error === null ? null : <Problem error={error} />}
          {!isForbidden ? null : (
            <Notice type="info">
              Your token may not read traffic, so this page shows only who may call whom.
            </Notice>
          )}
          {name === undefined ? (
            <ServiceList {...shown} search={query['q'] ?? ''} />
          ) : (
            <ServiceView key={name} {...shown} name={name} />
          )}
        </>
      )}
    </>
  )
}

type ServiceListProps = {
  readonly services: readonly Row[]
  readonly links: readonly Link[]
  readonly hasTraffic: boolean
  readonly search: string
}

function ServiceList({ services, links, hasTraffic, search }: ServiceListProps) {
  if (services.length === 0) return <NoServices />
  const words = search.toLowerCase().trim().split(/\s+/)
  const rows = services.filter(({ name }) => words.some((word) => name.includes(word)))
  const names = rows.map(({ name }) => name)
  const excerpt = selectExcerpt(names, findLinks(links, names))
  return (
    <>
      <div class="filters">
        <input
          type="search"
          aria-label="Search services"
          placeholder="Search by one or more names"
          value={search}
          onInput={({ currentTarget }) => setQuery({ q: currentTarget.value })}
        />
        <span class="muted" role="status">
          {formatFound(rows.length, services.length, 'service')}
        </span>
      </div>
      {rows.length === 0 ? null : (
        <section class="panel">
          <h2>{hasTraffic ? 'Calls in the last minute' : 'Allowed calls'}</h2>
          {excerpt.isComplete ? null : (
            <p class="hint">
              The map shows a part of the mesh: failing and denied calls first, then the busiest.
              Search for a service, or select one, to see its calls.
            </p>
          )}
          <ServiceMap {...{ excerpt, services }} />
        </section>
      )}
      <Table
        label="Services"
        rows={rows}
        columns={hasTraffic ? [...COLUMNS, ...TRAFFIC_COLUMNS] : COLUMNS}
        keyOf={({ name }) => name}
        empty="No service matches the search."
      />
    </>
  )
}

const COLUMNS: readonly Column<Row>[] = [
  {
    id: 'name',
    title: 'Name',
    cell: ({ name }) => <a href={href(['services', name])}>{name}</a>,
    sort: ({ name }) => name,
  },
  {
    id: 'replicas',
    title: 'Replicas',
    cell: ({ replicas }) => <Replicas replicas={replicas} />,
    sort: (row) => countReady(row) / Math.max(1, row.replicas.length),
  },
  {
    id: 'callers',
    title: 'Allowed callers',
    cell: ({ callers }) => formatSome(callers.map(formatCaller)) || <span class="muted">None</span>,
    isWide: true,
  },
]

function NoServices() {
  return (
    <section class="panel group">
      <h2>There are no services yet</h2>
      <p>
        A service is a gateway group whose gateways run beside an application, as sidecars. Services
        call each other over mutual TLS, and this page shows those calls.
      </p>
      <p>
        Apply an API with <code>callers</code>, which lists the services that may call it:
      </p>
      <Copy label="Definition of the API" text={EXAMPLE_API} />
      <p>Start a sidecar beside each replica of the application:</p>
      <Copy
        label="Command that starts a sidecar"
        text="raftway sidecar payments --app 3000 -- node server.js"
      />
      <p class="muted">
        To see three sample services, run <code>raftway dev --demo</code>.
      </p>
    </section>
  )
}
