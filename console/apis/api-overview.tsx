import type { ComponentChildren } from 'preact'
import type { DefinitionResponse } from '../../shared/api/common.ts'
import type { History } from '../../shared/api/config.ts'
import type { RouteSpec, ApiSpec } from '../../shared/definitions/api.ts'
import { formatShare, formatShort } from '../components/format.ts'
import { Table, type Column } from '../components/table.tsx'
import { Ago } from '../components/time.tsx'
import { useApi } from '../shell/api.ts'
import { useDefinitions } from '../shell/definitions.ts'
import { Panels, useTraffic } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'
import { AccessBadge } from './api-list.tsx'
import { accessOf, addressText, otherTargetText, upstreamText } from './api-summary.ts'
import { CurlLine } from './curl-line.tsx'
import { ApiProblems } from './api-problems.tsx'
import { ProtectButton } from './protect.tsx'

type DefaultsSpec = { readonly plugins?: Readonly<Record<string, unknown>> }

/** Routes, traffic, callers, targets and history of an API. */
export function ApiOverview({ api }: { readonly api: DefinitionResponse<ApiSpec> }) {
  const defaults = useDefinitions<DefaultsSpec>('Defaults').items[0]?.spec.plugins
  const access = accessOf(api.spec, defaults)
  const isInternal = api.spec.internal === true
  return (
    <>
      <section class="panel">
        <div class="title">
          <h2>Call it</h2>
          <div class="actions">
            {access.type === 'open' ? <ProtectButton api={api} /> : null}
            {'by' in access && access.by.includes('key-auth') ? (
              <a class="button" href={href(['consumers'], { new: 'key' })}>
                Create key
              </a>
            ) : null}
          </div>
        </div>
        {isInternal ? (
          <p>
            Clients cannot call this API. Other APIs reach it with{' '}
            <code>{`upstream: { api: ${api.name} }`}</code>.
          </p>
        ) : (
          <CurlLine spec={api.spec} />
        )}
      </section>
      <section class="panel facts">
        <Fact title="Address">
          {isInternal ? addressText(api.spec) : (api.spec.hosts ?? ['any host']).join(', ')}
        </Fact>
        <Fact title="Access">
          <AccessBadge access={access} />
        </Fact>
        <Fact title="Plugins">{Object.keys(api.spec.plugins ?? {}).join(', ') || 'none'}</Fact>
        {api.labels === undefined ? null : (
          <Fact title="Labels">
            <div class="actions">
              {Object.entries(api.labels).map(([label, value]) => (
                <a key={label} class="badge" href={href(['apis'], { q: `${label}:${value}` })}>
                  {label}: {value}
                </a>
              ))}
            </div>
          </Fact>
        )}
      </section>
      <ApiProblems api={api} />
      <Panels slot="api" name={api.name} />
      <Routes api={api} />
      <Panels slot="api-details" name={api.name} />
      <Changes name={api.name} />
    </>
  )
}

function Fact({
  title,
  children,
}: {
  readonly title: string
  readonly children: ComponentChildren
}) {
  return (
    <div>
      <span class="muted">{title}</span>
      <div>{children}</div>
    </div>
  )
}

type RouteRow = {
  readonly at: number
  readonly route: RouteSpec
  readonly target: string
  readonly requests: number
  readonly errors: number
}

function Routes({ api }: { readonly api: DefinitionResponse<ApiSpec> }) {
  const { byName, isOff } = useTraffic('route', `api:${api.name}`)
  const { spec, name } = api
  const rows = spec.routes.map((route, at): RouteRow => {
    const upstream = route.split === undefined ? (route.upstream ?? spec.upstream) : undefined
    const { requests = 0, errors = 0 } = byName.get(`${name}/${at}`) ?? {}
    const target = upstream === undefined ? otherTargetText([route]) : upstreamText(upstream)
    return { at, route, target, requests, errors }
  })
  return (
    <section class="group">
      <h2>Routes</h2>
      <Table
        label="Routes"
        rows={rows}
        columns={isOff ? ROUTE_COLUMNS : [...ROUTE_COLUMNS, ...ROUTE_TRAFFIC]}
        keyOf={({ at }) => String(at)}
        empty="There are no routes."
      />
    </section>
  )
}

const ROUTE_COLUMNS: readonly Column<RouteRow>[] = [
  { id: 'path', title: 'Path', cell: ({ route }) => <code>{route.path}</code> },
  {
    id: 'match',
    title: 'Match',
    cell: ({ route }) => route.match ?? 'prefix',
    isWide: true,
  },
  { id: 'methods', title: 'Methods', cell: ({ route }) => route.methods?.join(' ') ?? 'all' },
  { id: 'target', title: 'Target', cell: ({ target }) => target, isWide: true },
]

const ROUTE_TRAFFIC: readonly Column<RouteRow>[] = [
  {
    id: 'requests',
    title: 'Requests/h',
    cell: ({ requests }) => formatShort(requests),
    isNumber: true,
  },
  {
    id: 'errors',
    title: 'Errors',
    cell: ({ requests, errors }) =>
      errors === 0 ? '' : <span class="bad">{formatShare(errors, requests)}</span>,
    isNumber: true,
  },
]

const CHANGES_SHOWN = 5

function Changes({ name }: { readonly name: string }) {
  const { data } = useApi<History>(
    `v1/history?kind=Api&name=${encodeURIComponent(name)}&limit=${CHANGES_SHOWN}`,
    { on: ['Api'] },
  )
  return (
    <section class="panel">
      <div class="title">
        <h2>Changes</h2>
        <a href={href(['history'], { kind: 'Api', name })}>Full history and rollback</a>
      </div>
      <ul class="changes">
        {data?.items.map(({ revision, at, author, message }) => (
          <li key={revision}>
            <Ago time={at} /> by {author}
            {message === null ? '' : `: ${message}`}
          </li>
        ))}
      </ul>
    </section>
  )
}
