import { GATEWAYS, type GatewayList } from '#shared/api/gateways.ts'
import { callOnce, CONTROL_OPTION } from '../client-options.ts'
import { defineCommand } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { OUTPUT_OPTION, printJson, printResult } from '#shared/command/output.ts'
import { collectAlarms, renderAlarms } from '../render/alarms.ts'
import { colours, type Colours } from '#shared/command/colour.ts'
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
      const response = await callOnce(args, terminal, GATEWAYS.forgetGateway, {
        params: { name: args.name },
      })
      return printResult(args, terminal, response, `${args.name} forgotten\n`)
    },
  }),
  defineCommand({
    usage: 'gateways',
    summary: 'List gateways with their revision, alarms and quarantined definitions',
    examples: [
      ['raftway gateways', 'One row per gateway, then alarms and quarantined definitions'],
      ['raftway gateways --group shop', 'Only the gateways of one group'],
    ],
    positionals: {},
    options: {
      group: { type: 'string', describe: 'list only the gateways of this group' },
      ...OPTIONS,
    },
    run: async (args, terminal) => {
      const all = await callOnce(args, terminal, GATEWAYS.listGateways)
      const items = all.items.filter(({ group }) => group === (args.group ?? group))
      if (args.output === 'json') printJson(terminal, { ...all, items })
      else if (all.items.length === 0) terminal.log('no gateway has connected yet')
      else if (items.length === 0) terminal.log(`the group ${args.group} has no gateway`)
      else terminal.out(render({ items }, colours(terminal)))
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
      gateway.group,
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
    'GROUP',
    'LABELS',
  ]
  const table = renderTable(head, rows) + renderAlarms('GATEWAY', collectAlarms(items), colours)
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
