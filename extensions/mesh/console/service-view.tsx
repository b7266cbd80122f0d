import { Notice } from '#extensions/console/web/components/notice.tsx'
import { Table, type Column } from '#extensions/console/web/components/table.tsx'
import { Fact } from '#extensions/console/web/definitions/definition-view.tsx'
import { Links } from '#extensions/console/web/definitions/kind-page.tsx'
import { useDefinitions } from '#extensions/console/web/shell/definitions.ts'
import { Panels } from '#extensions/console/web/shell/extensions.tsx'
import { href } from '#extensions/console/web/shell/router.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { ALL_GROUPS, hasGroup } from '#shared/base/groups.ts'
import type { Service } from '../contracts.ts'
import { Replicas, TRAFFIC_COLUMNS } from './columns.tsx'
import {
  findLinks,
  formatCaller,
  formatLinkId,
  mostUrgentFirst,
  selectExcerpt,
  type Link,
} from './links.ts'
import { ServiceMap } from './service-map.tsx'

type ServiceViewProps = {
  readonly name: string
  readonly services: readonly Service[]
  readonly links: readonly Link[]
  readonly hasTraffic: boolean
}

/** One service, or a group that only calls: its APIs, its charts, its neighbors on the map, its calls and its replicas. */
export function ServiceView({ name, services, links: all, hasTraffic }: ServiceViewProps) {
  const service = services.find((each) => each.name === name)
  const links = findLinks(all, [name]).toSorted(mostUrgentFirst)
  if (service === undefined && links.length === 0)
    return <Notice type="warning">There is no service “{name}”.</Notice>
  const excerpt = selectExcerpt([name], links)
  return (
    <>
      {service === undefined ? (
        <Notice type="info">
          This group only makes calls: it has no API with <code>callers</code>, and no gateway with
          a mesh port.
        </Notice>
      ) : (
        <Facts service={service} />
      )}
      {hasTraffic ? (
        <Panels slot="traffic" name={`${service ? 'calledService' : 'callerService'}:${name}`} />
      ) : null}
      <section class="panel">
        <h2>{hasTraffic ? 'Calls in the last minute' : 'Allowed calls'}</h2>
        {excerpt.isComplete ? null : (
          <p class="hint">The map shows a part of the calls. The table lists all of them.</p>
        )}
        <ServiceMap {...{ excerpt, services }} current={name} />
      </section>
      <Table
        label="Calls"
        rows={links}
        columns={hasTraffic ? [...LINK_COLUMNS, ...TRAFFIC_COLUMNS] : LINK_COLUMNS}
        keyOf={formatLinkId}
        empty="This service has no callers, and has made no calls."
      />
      {service === undefined ? null : (
        <section class="group">
          <h2>Replicas</h2>
          <Table
            label="Replicas"
            rows={service.replicas}
            columns={REPLICA_COLUMNS}
            keyOf={({ gateway }) => gateway}
            empty={
              <>
                No sidecar is running. Start one with <code>raftway sidecar {name} --app PORT</code>
                .
              </>
            }
          />
        </section>
      )}
    </>
  )
}

function Facts({ service: { name, callers, replicas } }: { readonly service: Service }) {
  const { items, isComplete, error } = useDefinitions<ApiSpec>('Api')
  const apis = items.filter(({ spec }) => spec.callers !== undefined && hasGroup(spec.groups, name))
  return (
    <section class="panel facts">
      <Fact title="Replicas">
        <Replicas replicas={replicas} />
      </Fact>
      <Fact title="APIs">
        {isComplete ? (
          <Links plural="apis" names={apis.map((api) => api.name)} />
        ) : (
          (error?.message ?? 'Loading …')
        )}
      </Fact>
      <Fact title="Allowed callers">
        {callers.includes(ALL_GROUPS) ? (
          formatCaller(ALL_GROUPS)
        ) : (
          <Links plural="services" names={callers} />
        )}
      </Fact>
    </section>
  )
}

const LINK_COLUMNS = (['from', 'to'] as const).map((id): Column<Link> => ({
  id,
  title: id === 'from' ? 'From' : 'To',
  cell: ({ [id]: name }) =>
    name === ALL_GROUPS ? formatCaller(name) : <a href={href(['services', name])}>{name}</a>,
  sort: (link) => link[id],
}))

const REPLICA_COLUMNS: readonly Column<Service['replicas'][number]>[] = [
  {
    id: 'gateway',
    title: 'Gateway',
    cell: ({ gateway }) => <a href={href(['gateways', gateway])}>{gateway}</a>,
  },
  {
    id: 'state',
    title: 'State',
    cell: ({ ready }) => (
      <span class={ready ? 'badge good' : 'badge bad'}>{ready ? 'ready' : 'not ready'}</span>
    ),
  },
  { id: 'address', title: 'Address', cell: ({ address }) => address },
  {
    id: 'zone',
    title: 'Zone',
    cell: ({ zone }) => zone,
    isWide: true,
  },
]
