import { hasGroup } from '../../base/groups.ts'
import { TableDraft, type RoutingTable } from '../compile/draft.ts'
import { iterateValues } from '../hash-map.ts'
import { EMPTY_TABLE } from '../table.ts'

/**
 * Returns the table that the gateways of a group have, given the table of all groups. Yields in between. The result may have
 * Upstreams and internal APIs that no route uses.
 */
export function* tableOfGroup(
  table: RoutingTable,
  group: string,
): Generator<undefined, RoutingTable> {
  const apis = [...iterateValues(table.apis)]
  const own = apis.filter(
    ({ definition: { spec } }) => spec.internal === true || hasGroup(spec.groups, group),
  )
  const streams = new Map(
    table.streams.entries().filter(([, { definition }]) => hasGroup(definition.spec.groups, group)),
  )
  const listeners = new Map(
    table.listeners.entries().filter(([, { spec }]) => hasGroup(spec.groups, group)),
  )
  if (own.length === apis.length) return { ...table, listeners, streams }
  const { defaults, upstreams, plans } = table
  const draft = new TableDraft({ ...EMPTY_TABLE, defaults, upstreams, plans, listeners, streams })
  for (const api of own) {
    draft.replaceApi(api.definition.name, api)
    yield
  }
  return draft.finish()
}
