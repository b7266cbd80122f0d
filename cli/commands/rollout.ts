import { setTimeout as sleep } from 'node:timers/promises'
import { ROLLOUTS, type RolloutStatus } from '#shared/api/rollouts.ts'
import type { Propagation } from '#shared/api/common.ts'
import {
  defineCommand,
  type ArgumentsOf,
  type OptionSpecs,
  type Terminal,
} from '#shared/registry/command.ts'
import { EXIT, toExitCode, type ExitCode } from '#shared/registry/exit-codes.ts'
import { ApiProblem, CommandFailure, UsageError } from '../command/failures.ts'
import { OUTPUT_OPTION, printable, printJson } from '../command/output.ts'
import { rolloutOptionsSchema, type RolloutOptions } from '#shared/definitions/rollout.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import type { ControlClient } from '../client/control-client.ts'
import { renderTable } from '../render/table.ts'
import { reportWrite, WRITE_OPTIONS, writeAndWait, type WaitArguments } from '../propagation.ts'
import { readDuration } from '../start/option-values.ts'
import { COMPARED_STATUSES } from '#shared/records/outcome.ts'

const POLL_MS = 250
/** How long the nodes may be unavailable before the command stops following a rollout. */
const UNAVAILABLE_MS_MAX = 60_000

type Context = { readonly client: ControlClient; readonly terminal: Terminal }

/** The options of `raftway apply` for a rollout. */
export const ROLLOUT_OPTIONS = {
  rollout: {
    type: 'string',
    describe:
      'send the change to these percentages of the gateways first, such as 10,50. If they do worse than the others, withdraw it and exit 1',
  },
  bake: { type: 'string', describe: 'with --rollout: the shortest duration of a step; default 2m' },
  expect: {
    type: 'string',
    describe:
      'with --rollout: statuses that the change is meant to cause, such as 401, 308 or the gRPC status NOT_FOUND',
  },
  'if-unknown': {
    type: 'string',
    choices: ['wait', 'proceed'],
    describe: 'with --rollout: what a step does with too few requests to judge; default wait',
  },
  detach: { type: 'boolean', describe: 'with --rollout: return as soon as it has started' },
} as const satisfies OptionSpecs

export type RolloutArguments = ArgumentsOf<typeof ROLLOUT_OPTIONS>

const FLAGS: Readonly<Record<string, string>> = {
  steps: '--rollout must list 1 to 10 increasing percentages, such as 10,50',
  bakeMs: '--bake must be at most 24h',
  expect: `--expect must list some of ${COMPARED_STATUSES.join()}`,
}

/** Returns null without `--rollout`. Throws UsageError. */
export function readRolloutOptions(args: RolloutArguments): RolloutOptions | null {
  const { rollout, bake, expect, 'if-unknown': ifUnknown } = args
  if (rollout === undefined) {
    const given = Object.keys(ROLLOUT_OPTIONS).find((name) => Reflect.get(args, name))
    if (given === undefined) return null
    throw new UsageError(`--${given} needs --rollout, such as --rollout 10,50`)
  }
  const { data, error } = rolloutOptionsSchema.safeParse({
    steps: rollout.split(',').map(Number),
    bakeMs: bake === undefined ? undefined : readDuration('--bake', bake),
    expect: expect?.split(',').map((each) => Number(each) || each.trim().toUpperCase()),
    ifUnknown,
  })
  if (data !== undefined) return data
  throw new UsageError(FLAGS[String(error.issues[0]?.path[0])] ?? error.message)
}

/** Prints the progress of a rollout, and returns its status when it has ended. Throws if no node responds for a minute. */
export async function followRollout(
  { client, terminal }: Context,
  id: string,
): Promise<RolloutStatus> {
  let [step, reason, heardAtMs] = [0, 'starting', performance.now()]
  const follow = async (): Promise<RolloutStatus> => {
    for (; ; await sleep(POLL_MS)) {
      const status = await client.call(ROLLOUTS.getRollout, { params: { id } }).catch((error) => {
        if (!(error instanceof ApiProblem) || toExitCode(error) !== EXIT.unavailable) throw error
        if (performance.now() - heardAtMs < UNAVAILABLE_MS_MAX) return null
        const text = `${error.message}\nThe rollout continues. See: raftway rollout status ${id}`
        throw new CommandFailure(EXIT.unavailable, text)
      })
      if (status === null) continue
      if (status.step > step) terminal.log(`rollout ${id}: ${stepText(status)}`)
      ;[step, reason, heardAtMs] = [status.step, status.reason ?? '', performance.now()]
      if (status.state !== 'running') return status
    }
  }
  const ended = await terminal.progress.during(() => printable(reason), follow)
  terminal.log(endText(ended))
  return ended
}

/** With `--wait`, waits until the gateways have learned how a rollout has ended. Ending it the same way again changes nothing. */
export async function awaitGateways(
  context: Context,
  { id, state }: RolloutStatus,
  args: WaitArguments,
): Promise<Propagation | undefined> {
  if (args.wait !== true) return undefined
  const contract = state === 'promoted' ? ROLLOUTS.promoteRollout : ROLLOUTS.abortRollout
  return (await writeAndWait(context, contract, { params: { id } }, args)).rollout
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

function stepText({ step, steps, canaries, gateways }: RolloutStatus): string {
  return `step ${step} of ${steps.length}, on ${canaries.length} of ${gateways} gateways`
}

function endText({ id, state, reason, revision }: RolloutStatus): string {
  const result = state === 'promoted' ? 'all gateways get the change' : 'the change is withdrawn'
  return printable(`rollout ${id} is ${state}: ${reason}; ${result} in revision ${revision}`)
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
