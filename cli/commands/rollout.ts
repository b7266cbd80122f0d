import { ROLLOUTS, type RolloutStatus } from '#shared/api/rollouts.ts'
import { defineCommand, type ArgumentsOf, type OptionSpecs } from '#shared/registry/command.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { CommandFailure, UsageError } from '../command/failures.ts'
import { OUTPUT_OPTION, printJson } from '../command/output.ts'
import { rolloutOptionsSchema, type RolloutOptions } from '#shared/definitions/rollout.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import type { ControlClient } from '../client/control-client.ts'
import { endText, followRollout } from '../follow-rollout.ts'
import { renderTable } from '../render/table.ts'
import { reportWrite, WRITE_OPTIONS, writeAndWait } from '../propagation.ts'
import { readDuration } from '../start/option-values.ts'
import { STAGING_OPTIONS } from '../staged-write.ts'

/** The options of `raftway apply` for a rollout. */
export const ROLLOUT_OPTIONS = {
  ...STAGING_OPTIONS,
  rollout: {
    type: 'string',
    describe:
      'send the change to these percentages of the gateways first, such as 10,50. If they do worse than the others, withdraw it and exit 1. none: skip the steps that Defaults require',
  },
  bake: { type: 'string', describe: 'with --rollout: the shortest duration of a step; default 2m' },
  'if-unknown': {
    type: 'string',
    choices: ['wait', 'proceed'],
    describe: 'with --rollout: what a step does with too few requests to judge; default wait',
  },
} as const satisfies OptionSpecs

export type RolloutArguments = ArgumentsOf<typeof ROLLOUT_OPTIONS>

const FLAGS: Readonly<Record<string, string>> = {
  steps: '--rollout must list 1 to 10 increasing percentages, such as 10,50',
  bakeMs: '--bake must be at most 24h',
}

/** Returns null unless `--rollout` has steps. Throws UsageError. */
export function readRolloutOptions(args: RolloutArguments): RolloutOptions | null {
  const { rollout, bake, 'if-unknown': ifUnknown } = args
  if (rollout === undefined || rollout === 'none') {
    const given = ['bake', 'if-unknown'].find((name) => Reflect.get(args, name))
    if (given === undefined) return null
    throw new UsageError(`--${given} needs --rollout, such as --rollout 10,50`)
  }
  const { data, error } = rolloutOptionsSchema.safeParse({
    steps: rollout.split(',').map(Number),
    bakeMs: bake === undefined ? undefined : readDuration('--bake', bake),
    ifUnknown,
  })
  if (data !== undefined) return data
  throw new UsageError(FLAGS[String(error.issues[0]?.path[0])] ?? error.message)
}

/** Exit code 1 if the change was withdrawn. */
export function exitCodeOfRollout({ state }: Pick<RolloutStatus, 'state'>): ExitCode {
  return state === 'halted' || state === 'aborted' ? EXIT.error : EXIT.ok
}

const ID = { id: { describe: 'the rollout; default the one that is running' } } as const

/** `raftway rollout`. */
export const ROLLOUT_COMMANDS = [
  defineCommand({
    usage: 'rollout status [id]',
    summary: 'Show running and recent rollouts',
    examples: [
      ['raftway rollout status', 'All of them, newest first'],
      ['raftway rollout status 12 --follow', 'Wait for the end of one; exit 1 if it is withdrawn'],
    ],
    positionals: { id: { describe: 'only this rollout' } },
    options: {
      follow: { type: 'boolean', describe: 'wait until the rollout ends' },
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: (args, terminal) =>
      withClient(args, terminal, async (client) => {
        const { id, follow } = args
        const found =
          follow === true
            ? await followRollout({ client, terminal }, id ?? (await runningId(client)))
            : await (id === undefined
                ? client.call(ROLLOUTS.listRollouts)
                : client.call(ROLLOUTS.getRollout, { params: { id } }))
        const items = 'items' in found ? found.items : [found]
        if (args.output === 'json') printJson(terminal, found)
        else if (items.length === 0) terminal.log('there is no rollout yet')
        else terminal.out(rolloutTable(items))
        return follow === true && 'state' in found ? exitCodeOfRollout(found) : EXIT.ok
      }),
  }),
  ...(
    [
      ['promote', ROLLOUTS.promoteRollout, 'Send the change of a rollout to all gateways now'],
      ['abort', ROLLOUTS.abortRollout, 'Withdraw the change of a rollout'],
    ] as const
  ).map(([verb, contract, summary]) =>
    defineCommand({
      usage: `rollout ${verb} [id]`,
      summary,
      examples: [[`raftway rollout ${verb} --wait`, 'The running one; waits for the gateways']],
      positionals: ID,
      options: WRITE_OPTIONS,
      run: (args, terminal) =>
        withClient(args, terminal, async (client) => {
          const input = { params: { id: args.id ?? (await runningId(client)) } }
          const ended = await writeAndWait({ client, terminal }, contract, input, args)
          return reportWrite(args, terminal, ended, endText(ended))
        }),
    }),
  ),
]

async function runningId(client: ControlClient): Promise<string> {
  const { items } = await client.call(ROLLOUTS.listRollouts)
  const ids = items.flatMap(({ id, state }) => (state === 'running' ? id : []))
  if (ids[0] === undefined) throw new CommandFailure(EXIT.notFound, 'no rollout is running')
  if (ids.length === 1) return ids[0]
  throw new UsageError(`several rollouts are running: specify one of ${ids.join(', ')}`)
}

function rolloutTable(items: readonly RolloutStatus[]): string {
  return renderTable(
    ['ID', 'STATE', 'STEP', 'GATEWAYS', 'CHANGES', 'REASON'],
    items.map(
      ({ id, state, step, steps, canaries, gateways, changes: [first, ...more], reason }) => [
        id,
        state,
        `${step}/${steps.length}`,
        `${canaries.length}/${gateways}`,
        `${first?.kind}/${first?.name}${more.length === 0 ? '' : ` +${more.length}`}`,
        reason ?? '',
      ],
    ),
  )
}
