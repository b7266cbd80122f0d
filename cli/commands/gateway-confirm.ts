import { setTimeout as pause } from 'node:timers/promises'
import { CONFIRMATION } from '#shared/api/confirmation.ts'
import { GATEWAYS, type Gateway } from '#shared/api/gateways.ts'
import { readDuration } from '../start/option-values.ts'
import { defineCommand, type ArgumentsOf, type Terminal } from '#shared/registry/command.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { CommandFailure, UsageError } from '../command/failures.ts'
import { OUTPUT_OPTION, printJson } from '../command/output.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import type { ControlClient } from '../client/control-client.ts'
import {
  compareGateways,
  renderComparison,
  repeatRevocations,
  type FleetComparison,
} from '../comparison.ts'
import { isTyped } from '../recovery.ts'

const POLL_MS = 200

const OPTIONS = {
  all: { type: 'boolean', describe: 'all gateways that serve the config of another cluster' },
  'dry-run': { type: 'boolean', describe: 'only list what would be lost or revived' },
  'repeat-revocations': {
    type: 'boolean',
    describe: 'first remove the access that a restore has brought back, as listed',
  },
  yes: { type: 'boolean', describe: 'after a restore, do not ask before switching' },
  timeout: {
    type: 'string',
    default: '30s',
    describe: 'how long to wait for the gateways to switch; after that, exit 6',
  },
  ...CONTROL_OPTION,
  ...OUTPUT_OPTION,
} as const

type Arguments = ArgumentsOf<typeof OPTIONS> & { readonly name: string | undefined }

/** `raftway gateway confirm`: lets gateways switch to a cluster that they have refused. */
export const CONFIRM = defineCommand({
  usage: 'gateway confirm [name]',
  summary: 'List what a restored or new cluster changes on waiting gateways, and switch them to it',
  examples: [
    ['raftway gateway confirm --all --dry-run', 'What would be lost or revived'],
    [
      'raftway gateway confirm --all --repeat-revocations',
      'After a restore: revoked keys stay revoked',
    ],
    ['raftway gateway confirm gw1', 'One gateway first, after you have applied your definitions'],
  ],
  positionals: { name: { describe: 'the gateway' } },
  options: OPTIONS,
  run: async (args, terminal) => {
    if ((args.name === undefined) !== (args.all === true))
      throw new UsageError('specify one gateway, or use --all')
    return withClient(args, terminal, (client) => run(client, args, terminal))
  },
})

async function run(client: ControlClient, args: Arguments, terminal: Terminal): Promise<ExitCode> {
  const gateways = await listGateways(client)
  const unconfirmed = gateways.filter(isUnconfirmed)
  const names = args.name === undefined ? unconfirmed.map(({ name }) => name) : [args.name]
  if (names.length === 0) terminal.log('no gateway needs a confirmation')
  const comparison = await compareGateways(client, names)
  const { differences, revocations, compared, unreachable } = comparison
  const isJson = args.output === 'json'
  const isDryRun = args['dry-run'] === true
  if (isDryRun && !isJson) terminal.out(renderComparison(comparison))
  if (!isDryRun && differences.length > 0) terminal.log(renderComparison(comparison))
  const missing = findMissingAhead(gateways, comparison)
  for (const { name } of missing)
    terminal.log(
      `${name} is not connected, and may know later revocations than the others. Start it, or run: raftway gateway forget ${name}`,
    )
  if (missing.length > 0 && args.all === true && !isDryRun)
    throw new CommandFailure(
      EXIT.unavailable,
      'nothing was changed. You can also confirm gateways by name',
    )
  if (!isDryRun && !(await isApproved(comparison, args, terminal))) {
    terminal.log('not confirmed: nothing was changed')
    return EXIT.error
  }
  const chosen = isDryRun ? [] : compared
  if (chosen.length > 0 && args['repeat-revocations'] === true) {
    await repeatRevocations(client, revocations)
    terminal.log(`revocations repeated: ${revocations.length}`)
  }
  const late = await confirm(client, chosen, readDuration('--timeout', args.timeout, 0))
  const confirmed = chosen.filter((name) => !late.includes(name))
  const pending = [...late, ...unreachable]
  if (isJson) printJson(terminal, { confirmed, pending, differences, revocations })
  else for (const name of confirmed) terminal.out(`${name} follows this cluster\n`)
  for (const name of pending)
    terminal.log(
      `${name} has not ${late.includes(name) ? 'switched' : 'responded'}: check that it is connected and has a token of this cluster, then confirm it again`,
    )
  return pending.length === 0 ? EXIT.ok : EXIT.unavailable
}

/** After a restore: the waiting gateways that could not be compared, and have a newer config than all that were. */
function findMissingAhead(
  gateways: readonly Gateway[],
  { isRestored, compared }: FleetComparison,
): readonly Gateway[] {
  const waiting = gateways.filter(({ otherCluster }) => isRestored && otherCluster !== null)
  const revisions = waiting.map(({ name, revision }) =>
    compared.includes(name) ? (revision ?? 0) : 0,
  )
  const newest = Math.max(...revisions)
  return waiting.filter(({ revision }) => (revision ?? 0) > newest)
}

/** Asks only if a restore would undo something. In a new cluster, the operator has written every definition. */
async function isApproved(
  { isRestored, differences, revocations }: FleetComparison,
  args: Arguments,
  terminal: Terminal,
): Promise<boolean> {
  if (revocations.length > 0 && args['repeat-revocations'] !== true)
    terminal.log(
      'warning: this revoked access will work again. To prevent that, add --repeat-revocations',
    )
  const isUndoing = revocations.length > 0 || differences.some(({ effect }) => effect !== 'updated')
  return !isRestored || !isUndoing || args.yes === true || (await isTyped(terminal, 'confirm'))
}

/** Confirms gateways, and waits until they serve this cluster's config. Returns those that do not in time. */
async function confirm(
  client: ControlClient,
  names: readonly string[],
  timeoutMs: number,
): Promise<readonly string[]> {
  for (const name of names) {
    await client.call(CONFIRMATION.confirmGateway, { params: { name } })
  }
  const deadlineMs = performance.now() + timeoutMs
  for (;;) {
    // A gateway that has just reconnected has no revision until it reports.
    const switched = (await listGateways(client)).filter(
      (gateway) => typeof gateway.revision === 'number' && !isUnconfirmed(gateway),
    )
    const done = new Set(switched.map(({ name }) => name))
    const late = names.filter((name) => !done.has(name))
    if (late.length === 0 || performance.now() >= deadlineMs) return late
    await pause(POLL_MS)
  }
}

async function listGateways(client: ControlClient): Promise<readonly Gateway[]> {
  return (await client.call(GATEWAYS.listGateways)).items
}

function isUnconfirmed({ otherCluster, status }: Gateway): boolean {
  return typeof otherCluster === 'string' && status !== 'stopped'
}
