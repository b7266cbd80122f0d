import { GATEWAYS, type FleetTarget, type TargetList } from '#shared/api/gateways.ts'
import { colours, type Colours } from '#shared/command/colour.ts'
import { defineCommand } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { OUTPUT_OPTION, printJson } from '#shared/command/output.ts'
import { callOnce, CONTROL_OPTION } from '../client-options.ts'
import { renderTable } from '../render/table.ts'

const STATE_HEAD = ['STATE', 'GATEWAYS', 'LAST FAILURE', 'REASON']

/** Each appears only if a target has a value for it. */
const OPTIONAL_COLUMNS = {
  BACKUP: ({ backup }: FleetTarget) => backup && 'yes',
  ZONE: ({ zone }: FleetTarget) => zone,
}

/** `raftway targets`: shows the health of targets across the fleet. */
export const TARGETS_COMMANDS = [
  defineCommand({
    usage: 'targets',
    summary: 'List the state and the last failure of each target, across all gateways',
    examples: [
      ['raftway targets', 'One row per target, the worst first'],
      ['raftway targets --group shop -o json', 'With the state on each gateway of a group'],
    ],
    positionals: {},
    options: {
      group: { type: 'string', describe: 'only as the gateways of this group see them' },
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const query = { group: args.group }
      const found = await callOnce(args, terminal, GATEWAYS.listTargets, { query })
      if (args.output === 'json') printJson(terminal, found)
      else if (found.items.length + found.discoveryFailures.length === 0)
        terminal.log('no gateway has called or checked a target yet')
      else terminal.out(renderTargets(found, colours(terminal)))
      if (found.incomplete.length > 0) {
        const names = found.incomplete.join(', ')
        terminal.log(`some targets of ${names} are not listed: see /targets on the status port`)
      }
      return EXIT.ok
    },
  }),
]

function renderTargets({ items: targets, discoveryFailures }: TargetList, colour: Colours): string {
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
