import type { ResponseOf } from '#shared/api/contract.ts'
import type { Propagation, WriteContract, WrittenMany } from '#shared/api/common.ts'
import type { RolloutStatus } from '#shared/api/rollouts.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { WAIT_APPLIED_MS_MAX } from '#shared/base/bounds.ts'
import type { ControlClient, CallInput } from './client/control-client.ts'
import type { ArgumentsOf, OptionSpecs, Terminal } from '#shared/registry/command.ts'
import { withClient, CONTROL_OPTION, type ClientArguments } from './client/client-options.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { CommandFailure, UsageError } from './command/failures.ts'
import { printable, OUTPUT_OPTION, printResult } from './command/output.ts'
import { formatDuration } from '#shared/text/duration.ts'
import {
  readStagingQuery,
  STAGING_OPTIONS,
  writeInTurn,
  type StagingArguments,
} from './staged-write.ts'
import { readDuration } from './start/option-values.ts'
import { writeConfirmed } from './confirmation.ts'

const STOPPED_NAMED_MAX = 20

/** Options of every command that can wait for gateways. */
export const WAIT_OPTIONS = {
  wait: {
    type: 'boolean',
    describe:
      'wait until the gateways of the affected groups serve the change; exit 6 if some may not',
  },
  timeout: {
    type: 'string',
    default: '30s',
    describe: 'how long --wait waits; after that, exit 6 with the gateways that are behind',
  },
  confirm: {
    type: 'string',
    isFlagOnly: true,
    describe: 'accept the risks of this write, with the digest that its refusal printed',
  },
} as const satisfies OptionSpecs

/** Options of every command that changes the config. */
export const WRITE_OPTIONS = {
  ...WAIT_OPTIONS,
  ...STAGING_OPTIONS,
  ...CONTROL_OPTION,
  ...OUTPUT_OPTION,
}

export type WaitArguments = ArgumentsOf<typeof WAIT_OPTIONS> & StagingArguments

/** A command may make several writes with the same warning. */
const PRINTED_WARNINGS = new WeakMap<ControlClient, Set<string>>()

type WriteContext = {
  readonly client: ControlClient
  readonly terminal: Terminal
  readonly onWait?: () => void
}

/** Like `sendWrite`. If Defaults require a rollout, also waits for its turn and its end, and throws CommandFailure if it is withdrawn. */
export async function writeAndWait<C extends WriteContract>(
  context: WriteContext,
  contract: C,
  input: CallInput<C>,
  args: WaitArguments,
): Promise<ResponseOf<C>> {
  const query = { ...input.query, ...readStagingQuery(args) }
  const response = await writeConfirmed(context.terminal, args, (confirm) =>
    writeInTurn(context, () =>
      sendWrite(context, contract, { ...input, query: { ...query, confirm } }, args),
    ),
  )
  const { id } = response as Pick<WrittenMany, 'id'> // Every write with the status 202 has it.
  if (id === undefined || contract.otherResponses?.[202] === undefined) return response
  context.terminal.log(
    `rollout ${id} has started, as Defaults require. See: raftway rollout status ${id}`,
  )
  if (args.detach === true) return response
  const { followRollout } = await import('./follow-rollout.ts')
  const ended = await followRollout(context, id)
  const rollout = await awaitGateways(context, ended, args)
  if (ended.state === 'promoted')
    return Object.assign({}, response, { revision: ended.revision, rollout })
  throw new CommandFailure(
    EXIT.error,
    'the staged change was not applied. If it is meant to cause a status, name that as in --expect 404',
  )
}

/** With `--wait`, waits until the gateways have learned how a rollout has ended. Ending it the same way again changes nothing. */
export async function awaitGateways(
  context: WriteContext,
  { id, state }: RolloutStatus,
  args: WaitArguments,
): Promise<Propagation | undefined> {
  if (args.wait !== true) return undefined
  const { ROLLOUTS } = await import('#shared/api/rollouts.ts')
  const contract = state === 'promoted' ? ROLLOUTS.promoteRollout : ROLLOUTS.abortRollout
  return (await sendWrite(context, contract, { params: { id } }, args)).rollout
}

/** Makes a write, and prints its warnings. If requested, waits for gateways and shows their progress. Throws as the client does. */
async function sendWrite<C extends WriteContract>(
  context: WriteContext,
  contract: C,
  input: CallInput<C>,
  args: WaitArguments,
): Promise<ResponseOf<C>> {
  const timeoutMs = readTimeoutMs(args)
  const query = { ...input.query, wait: 'applied', timeoutMs }
  const response =
    args.wait === true
      ? await context.terminal.progress.during(
          () => describePropagation(context.client),
          () => context.client.call(contract, { ...input, query, waitMs: timeoutMs }),
        )
      : await context.client.call(contract, input)
  const { warnings = [] } = response as Pick<WrittenMany, 'warnings'> // Every write may have them.
  const printed = getOrCreate(PRINTED_WARNINGS, context.client, () => new Set())
  for (const warning of warnings) {
    if (!printed.has(warning)) context.terminal.log(`warning: ${printable(warning)}`)
    printed.add(warning)
  }
  return response
}

/** Parses `--timeout`. Throws UsageError. */
export function readTimeoutMs({ timeout }: WaitArguments): number {
  const timeoutMs = readDuration('--timeout', timeout, 0)
  if (timeoutMs <= WAIT_APPLIED_MS_MAX) return timeoutMs
  throw new UsageError(`--timeout must be at most ${formatDuration(WAIT_APPLIED_MS_MAX)}`)
}

/** Like `writeAndWait`, with its own client. */
export function writeOnce<C extends WriteContract>(
  args: ClientArguments & WaitArguments,
  terminal: Terminal,
  contract: C,
  input: CallInput<C>,
): Promise<ResponseOf<C>> {
  return withClient(args, terminal, (client) =>
    writeAndWait({ client, terminal }, contract, input, args),
  )
}

/** Prints the response to a write, as JSON or as one line, and then its propagation. */
export function reportWrite(
  args: { readonly output: string },
  terminal: Terminal,
  response: { readonly rollout?: Propagation | undefined },
  line: string,
): ExitCode {
  printResult(args, terminal, response, `${line}\n`)
  return reportPropagation(response.rollout, terminal)
}

/** Prints which gateways serve a write. Returns exit code 6 if a gateway is behind, and prints each with its reason. */
export function reportPropagation(
  propagation: Propagation | undefined,
  terminal: Terminal,
): ExitCode {
  if (propagation === undefined) return EXIT.ok
  const { gateways, applied, revision, behind, stopped = [] } = propagation
  if (gateways === 0) terminal.log('no gateway is connected in the affected groups')
  else terminal.log(`${applied} of ${gateways} gateways serve revision ${revision}`)
  for (const gateway of behind) {
    const at =
      gateway.revision === null || gateway.revision === undefined
        ? ''
        : ` at revision ${gateway.revision}`
    terminal.log(`  behind: ${gateway.name}${at}: ${gateway.reason ?? 'no reason given'}`)
  }
  if (stopped.length > 0) {
    const names = stopped.slice(0, STOPPED_NAMED_MAX).map(({ name }) => name)
    const more = stopped.length > names.length ? ` and ${stopped.length - names.length} more` : ''
    terminal.log(
      `  stopped without this change: ${names.join(', ')}${more}. A gateway that restarts and reaches no node serves its stored ` +
        'config, unless that is older than its --stored-config-max-age. If one is permanently gone: raftway gateway forget NAME',
    )
  }
  return behind.length === 0 ? EXIT.ok : EXIT.unavailable
}

/** Describes how many gateways have the change, and which do not. */
async function describePropagation(client: ControlClient): Promise<string> {
  // Loaded only here, so that commands that do not wait start faster.
  const { GATEWAYS } = await import('#shared/api/gateways.ts')
  const { items } = await client.call(GATEWAYS.listGateways)
  const connected = items.filter((gateway) => gateway.connected)
  const behind = connected.filter(
    ({ behind: count, otherCluster }) => (count ?? 0) > 0 || typeof otherCluster === 'string',
  )
  const names = behind.slice(0, 5).map((gateway) => gateway.name)
  const list =
    names.length === 0 ? '' : `; behind: ${names.join(', ')}${behind.length > 5 ? ' …' : ''}`
  return printable(
    `waiting: ${connected.length - behind.length} of ${connected.length} gateways${list}`,
  )
}
