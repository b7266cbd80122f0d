import { GATEWAYS, type GatewayList } from '../../shared/api/gateways.ts'
import { CONTROL_OPTION, callOnce } from '../client-options.ts'
import { defineCommand } from '../../shared/command/command.ts'
import { EXIT } from '../../shared/command/exit-codes.ts'
import { printJson, OUTPUT_OPTION } from '../../shared/command/output.ts'
import { alarmsOf, renderAlarms } from '../render/alarms.ts'
import { colours, type Colours } from '../../shared/command/colour.ts'
import { renderTable } from '../render/table.ts'
import { GATEWAYS_CONFIRM } from './gateways-confirm.ts'

const OPTIONS = { ...CONTROL_OPTION, ...OUTPUT_OPTION } as const

/** `raftway gateways`: shows which gateways serve which revision. */
export const GATEWAYS_COMMANDS = [
  GATEWAYS_CONFIRM,
  defineCommand({
    usage: 'gateways forget <name>',
    summary: 'Remove a lost gateway from the list, and free its name for other tokens',
    examples: [
      ['raftway gateways forget gw3', 'After its machine was lost without a clean shutdown'],
    ],
    positionals: { name: { describe: 'the gateway', required: true } },
    options: OPTIONS,
    run: async (args, terminal) => {
      const answer = await callOnce(args, terminal, GATEWAYS.forgetGateway, {
        params: { name: args.name },
      })
      if (args.output === 'json') printJson(terminal, answer)
      else terminal.out(`${args.name} forgotten\n`)
      return EXIT.ok
    },
  }),
  defineCommand({
    usage: 'gateways',
    summary: 'List gateways with their revision, alarms and quarantined definitions',
    examples: [
      ['raftway gateways', 'One row per gateway, then alarms and quarantined definitions'],
    ],
    positionals: {},
    options: OPTIONS,
    run: async (args, terminal) => {
      const gateways = await callOnce(args, terminal, GATEWAYS.listGateways)
      if (args.output === 'json') printJson(terminal, gateways)
      else if (gateways.items.length === 0) terminal.say('no gateway has connected yet')
      else terminal.out(render(gateways, colours(terminal)))
      return EXIT.ok
    },
  }),
]

function render({ items }: GatewayList, colours: Colours): string {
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
      labels.join(' '),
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
    'LABELS',
  ]
  const table = renderTable(head, rows) + renderAlarms('GATEWAY', alarmsOf(items), colours)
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
