import type { DefinitionResponse } from '../../shared/api/common.ts'
import type { Gateway, GatewayList } from '../../shared/api/gateways.ts'
import type { ApiSpec } from '../../shared/definitions/api.ts'
import { Notice } from '../components/notice.tsx'
import { useApi } from '../shell/api.ts'

/** Warns if gateways refuse an API, or send no requests to some of its targets. */
export function ApiProblems({ api }: { readonly api: DefinitionResponse<ApiSpec> }) {
  const { data } = useApi<GatewayList>('v1/gateways', { everyMs: 5_000 })
  const gateways = data?.items.filter(({ connected }) => connected) ?? []
  const refused = gateways
    .flatMap(({ quarantined }) => quarantined)
    .find(({ kind, name }) => kind === 'Api' && name === api.name)
  return (
    <>
      {refused === undefined ? null : (
        <Notice type="error">Gateways reject this API: {refused.reason}</Notice>
      )}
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
    gateways.flatMap((gateway) => gateway.failing.filter(({ upstream }) => isOf(api, upstream))),
    ({ url }) => url,
  )
  if (failing.size === 0) return null
  return (
    <Notice type="error">
      <p>
        {failing.size === 1 ? 'A target gets' : `${failing.size} targets get`} no requests, because
        of failures:
      </p>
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

/** `upstream` is `Upstream/pets`, or `Api/petstore` and `Api/petstore/1` for targets that the API itself names. */
function isOf({ name, spec }: DefinitionResponse<ApiSpec>, upstream: string): boolean {
  const [kind, owner] = upstream.split('/')
  return kind === 'Api' ? owner === name : kind === 'Upstream' && namesOf(spec).has(owner ?? '')
}

function namesOf({ upstream, routes }: ApiSpec): ReadonlySet<string> {
  const branches = routes.flatMap(({ split }) => split?.branches ?? [])
  const all = [upstream, ...[...routes, ...branches].map((each) => each.upstream)]
  return new Set(all.filter((each) => typeof each === 'string'))
}
