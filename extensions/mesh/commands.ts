import type { Listing } from '#cli/listings/listing.ts'
import { renderTable } from '#cli/render/table.ts'
import { reportPropagation, writeOnce, WRITE_OPTIONS } from '#cli/propagation.ts'
import { type Colours } from '#cli/command/colour.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { printJson } from '#cli/command/output.ts'
import { readDuration } from '#cli/start/option-values.ts'
import { MESH, type Service, type Traffic } from './contracts.ts'

const TRAFFIC_HEAD = ['CALLS/S', 'SUCCESS', 'DENIED/S', 'P50', 'P95', 'P99']

/** `raftway get services`: the services with the calls of the last minute. With a name, its replicas and its calls by caller. */
export const readServices: Listing['read'] = async (client, query, colour) => {
  const isWanted = (name: string): boolean => (query.name ?? name) === name
  const [listed, traffic] = await Promise.all([
    client.call(MESH.listServices, {}),
    client.call(MESH.getServiceTraffic, {}),
  ])
  const items = listed.items.filter(({ name }) => isWanted(name))
  const services = traffic.services.filter(({ name }) => isWanted(name))
  const calls = traffic.calls.filter(({ from, to }) => isWanted(from) || isWanted(to))
  const found = {
    json: { items, traffic: { services, calls } },
    names: items.map(({ name }) => name),
    notes: [],
  }
  if (query.name !== undefined && items.length + calls.length > 0)
    return { ...found, text: renderDetails(items[0], calls, colour) }
  if (items.length > 0) return { ...found, text: renderServices(items, services, colour) }
  const note =
    'there is no service yet: apply an API with `callers`, and run `raftway sidecar SERVICE --app PORT`'
  return { ...found, text: '', notes: [note] }
}

/** `raftway cluster rotate mesh-root`. */
export const MESH_COMMANDS = [
  defineCommand({
    usage: 'cluster rotate mesh-root',
    summary: 'Replace the root certificate of the mesh, without a failed call',
    examples: [
      [
        'raftway cluster rotate mesh-root',
        'The old root is trusted until its certificates have expired',
      ],
      [
        'raftway cluster rotate mesh-root --retire-after 1m',
        'If a certificate or the root may have been stolen',
      ],
    ],
    positionals: {},
    options: {
      'retire-after': {
        type: 'string',
        describe:
          'how long the earlier roots stay trusted, such as 5m; sidecars that reach no node by then are cut off',
      },
      ...WRITE_OPTIONS,
    },
    run: async (args, terminal) => {
      const given = args['retire-after']
      const retireAfterMs =
        given === undefined ? undefined : readDuration('--retire-after', given, 0)
      const done = await writeOnce(args, terminal, MESH.rotateMeshRoot, { body: { retireAfterMs } })
      if (args.output === 'json') printJson(terminal, done)
      else
        terminal.log(
          `rotated at revision ${done.revision}; the previous root is trusted until ${done.retiresAt}`,
        )
      return reportPropagation(done.rollout, terminal)
    },
  }),
]

function renderServices(
  items: readonly Service[],
  traffic: readonly (Traffic & { readonly name: string })[],
  colour: Colours,
): string {
  const byName = new Map(traffic.map((each) => [each.name, each]))
  const rows = items.map(({ name, replicas, callers }) => {
    const ready = replicas.filter((each) => each.ready).length
    const paint = ready === 0 ? colour.red : ready < replicas.length ? colour.yellow : colour.green
    const cells = formatTraffic(byName.get(name), colour)
    return [name, paint(`${ready}/${replicas.length}`), ...cells, callers.join(', ') || 'none']
  })
  return renderTable(['SERVICE', 'READY', ...TRAFFIC_HEAD, 'CALLERS'], rows, Infinity)
}

function renderDetails(
  service: Service | undefined,
  calls: readonly (Traffic & { readonly from: string; readonly to: string })[],
  colour: Colours,
): string {
  const replicas = (service?.replicas ?? []).map(({ gateway, address, ready, zone }) => [
    gateway,
    address,
    zone ?? '-',
    ready ? colour.green('yes') : colour.red('no'),
  ])
  const rows = calls.map((each) => [each.from, each.to, ...formatTraffic(each, colour)])
  return [
    `callers: ${service?.callers.join(', ') || 'none'}\n`,
    replicas.length === 0
      ? 'no sidecar is running: start one with `raftway sidecar SERVICE --app PORT`\n'
      : renderTable(['GATEWAY', 'ADDRESS', 'ZONE', 'READY'], replicas, Infinity),
    rows.length === 0
      ? 'no calls in the last minute\n'
      : renderTable(['FROM', 'TO', ...TRAFFIC_HEAD], rows, Infinity),
  ].join('\n')
}

function formatTraffic(traffic: Traffic | undefined, { red, yellow }: Colours): readonly string[] {
  if (traffic === undefined) return TRAFFIC_HEAD.map(() => '-')
  const { callsPerSecond, deniedPerSecond, successRate, p50Ms, p95Ms, p99Ms } = traffic
  // Rounded down, so that only a service without failures shows 100 %.
  const success = successRate === null ? '-' : `${Math.floor(successRate * 1_000) / 10}%`
  return [
    formatNumber(callsPerSecond),
    traffic.failing ? red(success) : success,
    deniedPerSecond > 0 ? yellow(formatNumber(deniedPerSecond)) : '0',
    ...[p50Ms, p95Ms, p99Ms].map((ms) => (ms === null ? '-' : `${formatNumber(ms)}ms`)),
  ]
}

function formatNumber(value: number): string {
  return String(value >= 10 ? Math.round(value) : Number(value.toPrecision(2)))
}
