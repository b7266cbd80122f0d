import type { DefinitionPage } from '#shared/api/definitions.ts'
import type { History } from '#shared/api/config.ts'
import { Ago } from '../components/time.tsx'
import { changesText } from '../history/changes-text.ts'
import { useApi } from '../shell/api.ts'
import { href } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import type { Cluster } from '#shared/api/cluster.ts'
import type { GatewayList } from '#shared/api/gateways.ts'
import { Attention, ClusterLine } from './attention.tsx'
import { Rollouts } from './rollouts.tsx'
import './overview.css'
import { Panels } from '../shell/extensions.tsx'

/** `#/`: what needs attention, the traffic, and the latest changes. */
export function OverviewPage() {
  const { data: apis } = useApi<DefinitionPage>('v1/apis?limit=1', { on: ['Api'] })
  const fleet = {
    cluster: useApi<Cluster>('v1/cluster', { on: ['cluster', '*'] }),
    gateways: useApi<GatewayList>('v1/gateways', { on: ['gateways', '*'] }),
  }
  return (
    <>
      <h1 tabIndex={-1}>Overview</h1>
      {apis?.items.length === 0 ? <FirstSteps /> : null}
      <Attention cluster={fleet.cluster} />
      <Rollouts />
      <Panels slot="overview" />
      <LatestChanges />
      <ClusterLine {...fleet} />
    </>
  )
}

/** Shown until there is an API. */
function FirstSteps() {
  const mayWrite = useMay('write')
  return (
    <section class="panel first-steps">
      <h2>Put your first API behind the gateway</h2>
      <ol>
        <li>Enter its URL, and the addresses that route to it.</li>
        <li>Protect it, and create a key for its first caller.</li>
        <li>Call it. Requests appear on this page immediately.</li>
      </ol>
      {mayWrite ? (
        <a class="button primary" href={href(['apis', '+new'])}>
          Add an API
        </a>
      ) : (
        <p class="muted">You have read-only access. Adding an API requires write access.</p>
      )}
    </section>
  )
}

function LatestChanges() {
  const { data } = useApi<History>('v1/history?effects=true&limit=5', { on: ['*'] })
  if (data === null || data.items.length === 0) return null
  return (
    <section class="panel">
      <div class="title">
        <h2>Latest changes</h2>
        <a href={href(['history'])}>All changes</a>
      </div>
      <ul class="rows">
        {data.items.map(({ revision, at, author, message, changes }) => (
          <li key={revision}>
            <a href={href(['history', String(revision)])}>{message ?? changesText(changes)}</a>
            <span class="muted">
              {author}, <Ago time={at} />
            </span>
          </li>
        ))}
      </ul>
    </section>
  )
}
