import { callOnce, CONTROL_OPTION } from '#cli/client-options.ts'
import { renderTable } from '#cli/render/table.ts'
import { reportRollout, writeOnce, WRITE_OPTIONS } from '#cli/rollout.ts'
import { colours, type Colours } from '#shared/command/colour.ts'
import { defineCommand } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { UsageError } from '#shared/command/failures.ts'
import { OUTPUT_OPTION, printJson } from '#shared/command/output.ts'
import { parseDuration } from '#shared/process/options.ts'
import { MESH, type Service, type Traffic } from './contracts.ts'

const TRAFFIC_HEAD = ['CALLS/S', 'SUCCESS', 'DENIED/S', 'P50', 'P95', 'P99']

/** `raftway services`. */
export const SERVICES_COMMANDS = [
  defineCommand({
    usage: 'services [name]',
    section: 'Traffic',
    summary:
      'List the services of the mesh, with their replicas, callers and the calls of the last minute',
    examples: [
      ['raftway services', 'One row per service'],
      ['raftway services payments', 'Its replicas, and its calls by caller'],
    ],
    positionals: { name: { type: 'string', describe: 'show the details of this service' } },
    options: { ...CONTROL_OPTION, ...OUTPUT_OPTION },
    run: async (args, terminal) => {
      const isWanted = (name: string): boolean => (args.name ?? name) === name
      const [listed, traffic] = await Promise.all([
        callOnce(args, terminal, MESH.listServices, {}),
        callOnce(args, terminal, MESH.getServiceTraffic, {}),
      ])
      const items = listed.items.filter(({ name }) => isWanted(name))
      const services = traffic.services.filter(({ name }) => isWanted(name))
      const calls = traffic.calls.filter(({ from, to }) => isWanted(from) || isWanted(to))
      if (args.name !== undefined && items.length + calls.length === 0)
        throw new UsageError(
          `there is no service named ${args.name}: \`raftway services\` lists them`,
        )
      const colour = colours(terminal)
      if (args.output === 'json') printJson(terminal, { items, traffic: { services, calls } })
      else if (args.name !== undefined) terminal.out(renderDetails(items[0], calls, colour))
      else if (items.length > 0) terminal.out(renderServices(items, services, colour))
      else
        terminal.log(
          'there is no service yet: apply an API with `callers`, and run `raftway sidecar SERVICE --app PORT`',
        )
      return EXIT.ok
    },
  }),
]

/** `raftway mesh rotate-root`. */
export const MESH_COMMANDS = [
  defineCommand({
    usage: 'mesh rotate-root',
    group: 'Manage the certificates of the service mesh',
    section: 'Cluster',
    summary: 'Replace the root certificate of the mesh, without a failed call',
    examples: [
      ['raftway mesh rotate-root', 'The old root is trusted until its certificates have expired'],
      [
        'raftway mesh rotate-root --retire-after 1m',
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
      const retireAfterMs = given === undefined ? undefined : parseDuration(given)
      if (retireAfterMs === null)
        throw new UsageError(`--retire-after must be a duration, such as 90s or 5m: ${given}`)
      const done = await writeOnce(args, terminal, MESH.rotateMeshRoot, { body: { retireAfterMs } })
      if (args.output === 'json') printJson(terminal, done)
      else
        terminal.log(
          `rotated at revision ${done.revision}; the previous root is trusted until ${done.retiresAt}`,
        )
      return reportRollout(done.rollout, terminal)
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
    (successRate ?? 1) < 1 ? red(success) : success,
    deniedPerSecond > 0 ? yellow(formatNumber(deniedPerSecond)) : '0',
    ...[p50Ms, p95Ms, p99Ms].map((ms) => (ms === null ? '-' : `${formatNumber(ms)}ms`)),
  ]
}

function formatNumber(value: number): string {
  return String(value >= 10 ? Math.round(value) : Number(value.toPrecision(2)))
}
