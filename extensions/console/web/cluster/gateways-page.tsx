import { useState } from 'preact/hooks'
import type { Gateway, GatewayList } from '#shared/api/gateways.ts'
import { Confirm } from '../components/dialog.tsx'
import { formatAgo, formatSome } from '../components/format.ts'
import { Notice, Waiting } from '../components/notice.tsx'
import type { Column } from '../components/table.tsx'
import { toast } from '../components/toast.tsx'
import { Fact } from '../definitions/definition-view.tsx'
import { ADD } from '../definitions/kind-page.tsx'
import { SearchList } from '../definitions/search-list.tsx'
import { kindTitle } from '../history/changes-text.ts'
import { call, useApi } from '../shell/api.ts'
import { Panels, useTraffic, type PageProps } from '../shell/extensions.tsx'
import { go, href } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { AddGateway } from './add-gateway.tsx'
import { Alarms } from './alarms.tsx'
import { PluginTime } from './plugin-time.tsx'
import { GatewayState } from './states.tsx'

/** `#/gateways`: the gateways, and what each serves. `#/gateways/NAME`: one of them. */
export function GatewaysPage({ path: [name], query }: PageProps) {
  const { data, error, reload } = useApi<GatewayList>('v1/gateways', {
    on: ['gateways', '*'],
    everyMs: 5_000,
  })
  const mayOperate = useMay('operate')
  if (name === undefined) {
    return (
      <>
        <div class="title">
          <h1 tabIndex={-1}>Gateways</h1>
          {mayOperate ? (
            <a class="button primary" href={href(['gateways', ADD])}>
              Add a gateway
            </a>
          ) : null}
        </div>
        {data === null ? (
          <Waiting error={error} />
        ) : (
          <List gateways={data.items} search={query['q'] ?? ''} />
        )}
      </>
    )
  }
  const gateway = data?.items.find((each) => each.name === name)
  return (
    <>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(['gateways'])}>Gateways</a>
      </nav>
      <div class="title">
        <h1 tabIndex={-1}>{name === ADD ? 'Add a gateway' : name}</h1>
        {mayOperate && gateway?.connected === false ? <Forget name={name} onDone={reload} /> : null}
      </div>
      {data === null ? <Waiting error={error} /> : null}
      {name === ADD ? <AddGateway gateways={data?.items ?? []} /> : null}
      {gateway === undefined ? null : <Details gateway={gateway} />}
      {data !== null && name !== ADD && gateway === undefined ? (
        <Notice type="warning">The cluster knows no gateway “{name}”.</Notice>
      ) : null}
    </>
  )
}

function List({
  gateways,
  search,
}: {
  readonly gateways: readonly Gateway[]
  readonly search: string
}) {
  const traffic = useTraffic('gateway')
  if (gateways.length === 0) {
    return (
      <div class="empty">
        <h2>No gateway has connected yet</h2>
        <p>
          Gateways serve the traffic. They follow this cluster, and need no configuration of their
          own.
        </p>
      </div>
    )
  }
  const rows = gateways.map((each) => ({
    ...each,
    words: `${each.name} group:${each.group} ${each.version}`.toLowerCase(),
  }))
  return (
    <>
      <Alarms sources={gateways} />
      <Rejected gateways={gateways} />
      <SearchList
        noun="gateway"
        placeholder="Search by name, group or version"
        isComplete
        columns={COLUMNS}
        total={rows.length}
        {...{ rows, search, traffic }}
      />
      <PluginTime gateways={gateways} />
    </>
  )
}

const COLUMNS: readonly Column<Gateway>[] = [
  {
    id: 'name',
    title: 'Name',
    cell: ({ name }) => <a href={href(['gateways', name])}>{name}</a>,
    sort: ({ name }) => name,
  },
  {
    id: 'group',
    title: 'Group',
    cell: ({ group }) => group,
    sort: ({ group }) => group,
    isWide: true,
  },
  {
    id: 'state',
    title: 'State',
    cell: (gateway) => <GatewayState gateway={gateway} />,
    sort: ({ connected, behind }) => (connected ? (behind ?? 0) : Number.MAX_SAFE_INTEGER),
  },
  { id: 'address', title: 'Address', cell: ({ http }) => http, isWide: true },
  {
    id: 'version',
    title: 'Version',
    cell: ({ version }) => version,
    sort: ({ version }) => version ?? '',
    isWide: true,
  },
]

function Details({ gateway }: { readonly gateway: Gateway }) {
  const { name, group, http, node, routes, workers, version, token, labels, lastReportMs } = gateway
  const facts = {
    Group: group,
    Address: http,
    Node: node,
    Routes: routes,
    Workers: workers,
    Version: version,
    Token: token,
    Labels: Object.entries(labels)
      .map((pair) => pair.join(': '))
      .join(', '),
    'Last report': formatAgo(Date.now() - lastReportMs),
  }
  return (
    <>
      <Alarms sources={[gateway]} />
      <Rejected gateways={[gateway]} />
      <section class="panel facts">
        <Fact title="State">
          <GatewayState gateway={gateway} />
        </Fact>
        {Object.entries(facts).map(([title, value]) =>
          value === null || value === '' ? null : (
            <Fact key={title} title={title}>
              {value}
            </Fact>
          ),
        )}
      </section>
      <Panels slot="traffic" name={`gateway:${name}`} />
      <PluginTime gateways={[gateway]} />
    </>
  )
}

function Forget({ name, onDone }: { readonly name: string; readonly onDone: () => void }) {
  const [isAsking, setAsking] = useState(false)
  const forget = async (): Promise<void> => {
    await call(`DELETE v1/gateways/${encodeURIComponent(name)}`)
    toast(`${name} was removed from the list.`)
    onDone()
    go(['gateways'])
  }
  return (
    <>
      <button type="button" onClick={() => setAsking(true)}>
        Forget
      </button>
      {isAsking ? (
        <Confirm
          title={`Forget ${name}?`}
          action="Forget"
          isDanger
          onConfirm={forget}
          onClose={() => setAsking(false)}
        >
          <p>
            Do this when the gateway is permanently gone, so that saves no longer wait for it. If it
            reconnects, it is listed again.
          </p>
        </Confirm>
      ) : null}
    </>
  )
}

/** Lists the definitions that gateways reject, with the reasons. */
function Rejected({ gateways }: { readonly gateways: readonly Gateway[] }) {
  const rejected = Map.groupBy(
    gateways.flatMap(({ name: gateway, connected, quarantined }) =>
      connected ? quarantined.map((each) => ({ ...each, gateway })) : [],
    ),
    ({ kind, name, reason }) => `${kindTitle(kind)} ${name}: ${reason}`,
  )
  if (rejected.size === 0) return null
  return (
    <Notice type="error">
      <p>Gateways reject these definitions:</p>
      <ul>
        {[...rejected].map(([text, found]) => (
          <li key={text}>
            {text} (on {formatSome(found.map(({ gateway }) => gateway))})
          </li>
        ))}
      </ul>
    </Notice>
  )
}
