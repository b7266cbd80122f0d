import { GATEWAYS, type FleetTarget, type TargetList } from '#shared/api/gateways.ts'
import type { Colours } from '../command/colour.ts'
import { apiOfRoute } from '#shared/definitions/route-name.ts'
import type { ControlClient } from '../client/control-client.ts'
import { renderTable } from '../render/table.ts'
import type { Listed, ListingQuery } from './listed.ts'

const STATE_HEAD = ['STATE', 'GATEWAYS', 'LAST FAILURE', 'REASON']

/** Each appears only if a target has a value for it. */
const OPTIONAL_COLUMNS = {
  BACKUP: ({ backup }: FleetTarget) => backup && 'yes',
  ZONE: ({ zone }: FleetTarget) => zone,
}

/** `raftway get targets`: shows the health of targets across the fleet. The name is that of an Upstream, an API or a Stream. */
export async function readTargets(
  client: ControlClient,
  { group, name }: ListingQuery,
  colours: Colours,
): Promise<Listed> {
  const all = await client.call(GATEWAYS.listTargets, { query: { group } })
  const found = selectTargets(
    all,
    (owner) => name === undefined || owner === name || owner.endsWith(`/${name}`),
  )
  const text = renderTargets(found, colours)
  const names = found.incomplete.join(', ')
  const notes = [
    ...(text === '' ? ['no gateway has called or checked a target yet'] : []),
    ...(names === ''
      ? []
      : [`some targets of ${names} are not listed: see /targets on the status port`]),
  ]
  return { json: found, names: found.items.map(({ url }) => url), text, notes }
}

/** Keeps the targets of some definitions. `isWanted` gets a key such as `Upstream/pets` or `Api/shop`. */
export function selectTargets(all: TargetList, isWanted: (owner: string) => boolean): TargetList {
  const isKept = ({ upstream }: { readonly upstream: string }): boolean =>
    isWanted(apiOfRoute(upstream))
  return {
    ...all,
    items: all.items.filter(isKept),
    discoveryFailures: all.discoveryFailures.filter(isKept),
  }
}

/** One row for each target, and for each discovery that fails. Empty if there are none. */
export function renderTargets(
  { items: targets, discoveryFailures }: TargetList,
  colour: Colours,
): string {
  if (targets.length + discoveryFailures.length === 0) return ''
  const optional = Object.entries(OPTIONAL_COLUMNS).filter(([, cell]) => targets.some(cell))
  const head = ['UPSTREAM', 'TARGET', ...optional.map(([title]) => title), ...STATE_HEAD]
  const rows = targets.map((target) => [
    target.upstream,
    target.url,
    ...optional.map(([, cell]) => cell(target) ?? '-'),
    ...formatState(target, colour),
  ])
  const failures = discoveryFailures.map(({ upstream, gateways, since, reason }) => [
    upstream,
    '(discovery)',
    ...optional.map(() => '-'),
    colour.red('failing'),
    String(gateways.length),
    `since ${since.slice(0, 19)}Z`,
    reason,
  ])
  // A reason is useless if it is cut off at the edge of the terminal.
  return renderTable(head, [...failures, ...rows], Infinity)
}

function formatState(target: FleetTarget, { green, red, yellow }: Colours): readonly string[] {
  const { gateways, lastFailure, state } = target
  const colour = state === 'up' ? green : state === 'starting' || state === 'out' ? yellow : red
  const count = gateways.filter((gateway) => gateway.state === state).length
  const failure =
    lastFailure === null
      ? ['-', '-']
      : [`${lastFailure.time.slice(0, 19)}Z on ${lastFailure.gateway}`, lastFailure.reason]
  return [colour(state), `${count} of ${gateways.length}`, ...failure]
}
