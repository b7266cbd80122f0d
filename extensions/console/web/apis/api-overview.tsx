import { usePlugins } from '../shell/plugins.ts'
import { useState } from 'preact/hooks'
import type { DefinitionResponse } from '#shared/api/common.ts'
import type { History } from '#shared/api/config.ts'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import { Table, type Column } from '../components/table.tsx'
import { Ago } from '../components/time.tsx'
import { useApi } from '../shell/api.ts'
import { useDefinitions } from '../shell/definitions.ts'
import { Panels, useTraffic, type Traffic } from '../shell/extensions.tsx'
import { routeName } from '#shared/definitions/route-name.ts'
import { href } from '../shell/router.ts'
import type { Gateway, GatewayList } from '#shared/api/gateways.ts'
import { hasGroup } from '#shared/base/groups.ts'
import { Copy } from '../components/copy.tsx'
import { userPart } from '#shared/definitions/comparable.ts'
import { toast } from '../components/toast.tsx'
import { ReviewDialog } from '../editor/save/review-dialog.tsx'
import { savedText } from '../editor/save/rollout-notice.tsx'
import { useMay } from '../shell/session.tsx'
import { Notice } from '../components/notice.tsx'
import { AccessBadge } from './api-list.tsx'
import {
  summarizeAccess,
  callersText,
  groupsText,
  isForClients,
  otherTargetText,
  upstreamText,
  usesUpstream,
} from './api-summary.ts'
import { DiscoveryFailures, useTargetList } from '../definitions/discovery-failures.tsx'
import { TRAFFIC_COLUMNS } from './traffic-columns.tsx'
import { curlText } from './curl-text.ts'
import { PluginTime } from '../cluster/plugin-time.tsx'
import { Fact } from '../definitions/definition-view.tsx'
import { useMayEdit } from '../definitions/managed.tsx'

type DefaultsSpec = { readonly plugins?: Readonly<Record<string, unknown>> }

/** The problems, address, traffic and routes of an API. */
export function ApiOverview({ api }: { readonly api: DefinitionResponse<ApiSpec> }) {
  const defaults = useDefinitions<DefaultsSpec>('Defaults').items[0]?.spec.plugins
  const plugins = usePlugins()
  const mayWrite = useMay('write')
  const isInternal = api.spec.internal === true
  const { data } = useApi<GatewayList>('v1/gateways', { everyMs: 5_000 })
  const connected = data?.items.filter((gateway) => gateway.connected) ?? []
  if (plugins === null) return null
  const access = summarizeAccess(api.spec, plugins, defaults)
  return (
    <>
      <ApiProblems api={api} gateways={connected} />
      <section class="panel">
        <div class="title">
          <h2>Call this API</h2>
          <div class="actions">
            {access.type === 'open' ? <ProtectButton api={api} /> : null}
            {'by' in access && access.by.includes('key-auth') && mayWrite && !isInternal ? (
              <a class="button" href={href(['consumers', '+new'], { api: api.name })}>
                Create key
              </a>
            ) : null}
          </div>
        </div>
        <HowToCall api={api} />
      </section>
      <section class="panel facts">
        <Fact title="Hosts">
          {isForClients(api.spec) ? (api.spec.hosts ?? ['Any host']).join(', ') : 'None'}
        </Fact>
        <Fact title="Gateway groups">{groupsText(api.spec)}</Fact>
        <Fact title="Access">
          <AccessBadge access={access} />
        </Fact>
        <Fact title="Plugins">{Object.keys(api.spec.plugins ?? {}).join(', ') || 'None'}</Fact>
        <LastChange name={api.name} />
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
      <Panels slot="api" name={api.name} />
      <Routes api={api} />
      <PluginTime gateways={connected} api={api.name} />
      <Panels slot="api-details" name={api.name} />
    </>
  )
}

function HowToCall({ api: { name, spec } }: { readonly api: DefinitionResponse<ApiSpec> }) {
  if (isForClients(spec)) return <CurlLine spec={spec} />
  if (spec.callers === undefined) {
    return (
      <p>
        Clients cannot call this API. Other APIs reach it with{' '}
        <code>{`upstream: { api: ${name} }`}</code>.
      </p>
    )
  }
  return (
    <div class="group">
      <p>
        Only its <code>callers</code> can call this API. Gateways do not serve it on their HTTP and
        HTTPS ports.
      </p>
      <Panels slot="callers" name={name} />
    </div>
  )
}

type RouteRow = {
  readonly at: number
  readonly route: RouteSpec
  readonly target: string
  /** Empty without `callers`. */
  readonly access: string
  readonly traffic: Traffic | null
}

function Routes({ api }: { readonly api: DefinitionResponse<ApiSpec> }) {
  const { find, isOff } = useTraffic('route', `api:${api.name}`)
  const { spec, name } = api
  const rows = spec.routes.map((route, at): RouteRow => {
    const upstream = route.split === undefined ? (route.upstream ?? spec.upstream) : undefined
    const traffic = find(routeName(name, route))
    const target = upstream === undefined ? otherTargetText([route]) : upstreamText(upstream)
    const callers = route.callers ?? spec.callers
    const access = callers === undefined ? '' : callersText(callers)
    return { at, route, target, access, traffic }
  })
  const columns = spec.callers === undefined ? ROUTE_COLUMNS : [...ROUTE_COLUMNS, ROUTE_ACCESS]
  return (
    <section class="group">
      <h2>Routes</h2>
      <Table
        label="Routes"
        rows={rows}
        columns={isOff ? columns : [...columns, ...TRAFFIC_COLUMNS]}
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

const ROUTE_ACCESS: Column<RouteRow> = {
  id: 'access',
  title: 'Access',
  cell: ({ access }) => access,
}

function LastChange({ name }: { readonly name: string }) {
  const { data } = useApi<History>(`v1/history?kind=Api&name=${encodeURIComponent(name)}&limit=1`, {
    on: ['Api'],
  })
  const [last] = data?.items ?? []
  if (last === undefined) return null
  return (
    <Fact title="Last change">
      <a href={href(['apis', name, 'history'])}>
        <Ago time={last.at} />
      </a>{' '}
      by {last.author}
      {last.message === null ? '' : `: ${last.message}`}
    </Fact>
  )
}

/** A command that calls an API through a gateway, ready to copy. */
function CurlLine({ spec }: { readonly spec: ApiSpec }) {
  const { data, error } = useApi<GatewayList>('v1/gateways')
  if (data === null && error === null) return null
  const gateway = data?.items.find(
    ({ connected, group, http }) => connected && http !== null && hasGroup(spec.groups, group),
  )
  return (
    <Copy
      label="Command that calls the API"
      text={curlText(spec, gateway?.http ?? 'GATEWAY:8080')}
    />
  )
}

/** A button that makes an API require a key. */
function ProtectButton({ api }: { readonly api: DefinitionResponse<ApiSpec> }) {
  const mayWrite = useMayEdit()
  /** The API as it was when the dialog opened. */
  const [stored, setStored] = useState<DefinitionResponse<ApiSpec> | null>(null)
  if (!mayWrite) return null
  const end = (text: string): void => {
    setStored(null)
    toast(text)
  }
  return (
    <>
      <button type="button" onClick={() => setStored(api)}>
        Require a key
      </button>
      {stored === null ? null : (
        <ReviewDialog
          stored={stored}
          value={{ ...userPart(stored), spec: withKeys(stored.spec) }}
          why="Require API keys"
          onSaved={(written) => end(savedText(written))}
          onConflict={() => end('Someone else changed this API. Nothing was saved: try again.')}
          onClose={() => setStored(null)}
        >
          <p>
            Requests without a valid API key get 401 from now on. Keys belong to Consumers. A key is
            sent in the header X-Api-Key.
          </p>
        </ReviewDialog>
      )}
    </>
  )
}

function withKeys(spec: DefinitionResponse<ApiSpec>['spec']): DefinitionResponse<ApiSpec>['spec'] {
  return { ...spec, plugins: { ...spec.plugins, 'key-auth': {} } }
}

/** Warns if an API has no gateways, or if they refuse it or send no requests to some of its targets. */
function ApiProblems({ api, gateways: connected }: TargetsProps) {
  const { groups, internal } = api.spec
  const gateways = connected.filter(({ group }) => internal === true || hasGroup(groups, group))
  const failures = useTargetList().data?.discoveryFailures ?? []
  const refused = gateways
    .flatMap(({ quarantined }) => quarantined)
    .find(({ kind, name }) => kind === 'Api' && name === api.name)
  return (
    <>
      {gateways.length === 0 && connected.length > 0 ? (
        <Notice type="warning">
          No connected gateway serves this API. Check its groups, or start a gateway in one of them.
        </Notice>
      ) : null}
      {refused === undefined ? null : (
        <Notice type="error">Gateways reject this API: {refused.reason}</Notice>
      )}
      <DiscoveryFailures
        failures={failures.filter(({ upstream }) => usesUpstream(api, upstream))}
      />
      <FailingTargets api={api} gateways={gateways} />
    </>
  )
}

type TargetsProps = {
  readonly api: DefinitionResponse<ApiSpec>
  readonly gateways: readonly Gateway[]
}

function FailingTargets({ api, gateways }: TargetsProps) {
  const failing = Map.groupBy(
    gateways.flatMap((gateway) =>
      gateway.failing.filter(({ upstream }) => usesUpstream(api, upstream)),
    ),
    ({ url }) => url,
  )
  if (failing.size === 0) return null
  return (
    <Notice type="error">
      <p>{failing.size === 1 ? 'A target is' : `${failing.size} targets are`} failing:</p>
      <ul>
        {[...failing].map(([url, found]) => (
          <li key={url}>
            <code>{url}</code>: {found[0]?.reason}
            {gateways.length > 1 ? ` (on ${found.length} of ${gateways.length} gateways)` : ''}
          </li>
        ))}
      </ul>
    </Notice>
  )
}
