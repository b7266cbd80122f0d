import { GATEWAYS, type GatewayList } from '#shared/api/gateways.ts'
import type { Colours } from '../command/colour.ts'
import type { ControlClient } from '../client/control-client.ts'
import { collectAlarms, renderAlarms } from '../render/alarms.ts'
import { renderTable } from '../render/table.ts'
import { hasLabels } from '../selection.ts'
import type { Listed, ListingQuery } from './listed.ts'

/** `raftway get gateways`: shows which gateways serve which revision. */
export async function readGateways(
  client: ControlClient,
  query: ListingQuery,
  colours: Colours,
): Promise<Listed> {
  const all = await client.call(GATEWAYS.listGateways)
  const items = all.items.filter(
    (each) =>
      each.group === (query.group ?? each.group) &&
      each.name === (query.name ?? each.name) &&
      hasLabels(each, query.label),
  )
  const note =
    all.items.length === 0
      ? 'no gateway has connected yet'
      : query.label === undefined && query.name === undefined
        ? `the group ${query.group} has no gateway`
        : 'no gateway matches'
  return {
    json: { ...all, items },
    names: items.map(({ name }) => name),
    text: items.length === 0 ? '' : render({ items }, colours, query.output === 'wide'),
    notes: items.length === 0 ? [note] : [],
  }
}

function render({ items }: GatewayList, colours: Colours, isWide: boolean): string {
  const { green, red, yellow } = colours
  const rows = items.map((gateway) => {
    const behind = gateway.behind ?? null
    const isStopped = gateway.status === 'stopped'
    const labels = Object.entries(gateway.labels ?? {}).map(([key, value]) => `${key}=${value}`)
    const quarantined = gateway.quarantined?.length ?? 0
    return [
      gateway.name,
      gateway.node,
      gateway.connected ? green('yes') : isStopped ? 'stopped' : red('no'),
      typeof gateway.otherCluster === 'string'
        ? red(`${gateway.revision} of another cluster`)
        : (gateway.revision ?? '?'),
      behind === null ? (isStopped ? '' : '?') : behind > 0 ? yellow(String(behind)) : '0',
      quarantined > 0 ? yellow(String(quarantined)) : '0',
      gateway.workers ?? '?',
      gateway.version ?? '?',
      gateway.group,
      labels.join(' '),
      gateway.http ?? '-',
    ]
  })
  const head = [
    'NAME',
    'NODE',
    'CONNECTED',
    'REVISION',
    'BEHIND',
    'QUARANTINED',
    'WORKERS',
    'VERSION',
    'GROUP',
    'LABELS',
    ...(isWide ? ['HTTP'] : []),
  ]
  const table =
    renderTable(head, rows, isWide ? Infinity : undefined) +
    renderAlarms('GATEWAY', collectAlarms(items), colours)
  const reasons = items.flatMap((gateway) =>
    (gateway.quarantined ?? []).map(({ kind, name, reason }) => [
      gateway.name,
      `${kind}/${name}`,
      reason,
    ]),
  )
  return reasons.length === 0
    ? table
    : `${table}\n${renderTable(['GATEWAY', 'QUARANTINED', 'REASON'], reasons)}`
}
