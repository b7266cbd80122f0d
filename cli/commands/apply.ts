import { CONFIG } from '#shared/api/config.ts'
import type { PlacedDefinition, PlacedIssue } from '#shared/documents/placed-definitions.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { isAccessKind, type DefinitionInput } from '#shared/definitions/kinds.ts'
import type { Issue } from '#shared/base/errors.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import { confirmBatches } from '../batch-risks.ts'
import { splitIntoBatches, checkTogether, type WrittenOperation } from '../batches.ts'
import type { ControlClient } from '../client/control-client.ts'
import {
  defineCommand,
  type ArgumentsOf,
  type Command,
  type OptionSpecs,
  type Terminal,
} from '#shared/registry/command.ts'
import { loadServices } from '../extensions.ts'
import { loadDefinitions, FILE_OPTION, requireFiles } from '../documents/load-definitions.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { ApiProblem, InvalidInput, UsageError } from '../command/failures.ts'
import { countWords, printJson, OUTPUT_OPTION, printable } from '../command/output.ts'
import { planChanges, type PlannedChange } from '../plan.ts'
import { userPart, type Comparable } from '#shared/definitions/comparable.ts'
import { colours } from '../command/colour.ts'
import { findRegainedCredentials, regainedText, shutOutBy } from '../render/regained.ts'
import { warnOfLentCredentials } from '../lent-credentials.ts'
import { warnOfUnserved } from '../unserved.ts'
import { withoutSecrets } from '../secrets.ts'
import { prunable, PRUNE_OPTIONS, type SelectionArguments } from '../selection.ts'
import {
  awaitGateways,
  readTimeoutMs,
  reportPropagation,
  WAIT_OPTIONS,
  writeAndWait,
  type WaitArguments,
} from '../propagation.ts'
import { followRollout } from '../follow-rollout.ts'
import { readStagingQuery } from '../staged-write.ts'
import { ROLLOUTS } from '#shared/api/rollouts.ts'
import {
  ROLLOUT_OPTIONS,
  type RolloutArguments,
  exitCodeOfRollout,
  readRolloutOptions,
} from './rollout.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import type { RolloutOptions } from '#shared/definitions/rollout.ts'
import { asObject } from '#shared/text/json.ts'

type ApplyArguments = WaitArguments &
  RolloutArguments &
  SelectionArguments & {
    readonly prune: boolean | undefined
    readonly access: boolean | undefined
    readonly 'dry-run': boolean | undefined
    readonly 'if-revision': number | undefined
    readonly message: string | undefined
    readonly output: 'text' | 'json'
  }

/** A place other than the cluster that an extension lets `raftway apply` write to. */
export type ApplyDestination = {
  readonly options: OptionSpecs
  /** The options that only `--help-all` shows. */
  readonly tuning: readonly string[]
  readonly examples: Command['examples']
  /** Returns what runs in place of the usual command. Null: the arguments do not ask for this destination. Throws UsageError. */
  prepare(
    args: ApplyArguments & ArgumentsOf<typeof FILE_OPTION>,
  ): ((terminal: Terminal) => Promise<ExitCode>) | null
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In commands: loads a destination for `raftway apply`. */
    applyDestination: () => Promise<ApplyDestination>
  }
}

const EXAMPLES: Command['examples'] = [
  ['raftway apply -f petstore.yaml --wait', 'Push, and wait until gateways serve it'],
  ['raftway apply -f definitions/ -e staging', 'With the variables of staging, to its cluster'],
  ['raftway apply -f definitions/ --prune --dry-run', 'Preview the changes for a whole folder'],
  [
    'raftway apply -f definitions/ --rollout 10,50 --bake 2m',
    'Try it on 10 % of the gateways, then on 50 %',
  ],
]

/** `raftway apply`: makes the cluster's definitions match files, in one transaction. */
export async function loadApplyCommands(): Promise<readonly Command[]> {
  const destinations = await Promise.all(
    (await loadServices()).findAll('applyDestination').map((load) => load()),
  )
  const destinationOptions = Object.fromEntries(
    destinations.flatMap(({ options }) => Object.entries(options)),
  )
  return [
    defineCommand({
      usage: 'apply',
      summary: 'Push definitions from files, in one transaction',
      examples: [...EXAMPLES, ...destinations.flatMap(({ examples }) => examples)],
      positionals: {},
      tuning: destinations.flatMap(({ tuning }) => tuning),
      options: {
        ...FILE_OPTION,
        ...PRUNE_OPTIONS,
        access: {
          type: 'boolean',
          describe:
            'also write Tokens and Revocations, which control access to the cluster, and restore revoked credentials of Consumers',
        },
        'dry-run': { type: 'boolean', describe: 'check everything and print what would change' },
        'if-revision': {
          type: 'number',
          describe: 'write only if the config is still at this revision, else exit 4',
        },
        message: {
          type: 'string',
          alias: 'm',
          describe: 'reason for the change, shown in the history',
        },
        ...WAIT_OPTIONS,
        ...ROLLOUT_OPTIONS,
        ...(destinationOptions as object),
        ...CONTROL_OPTION,
        ...OUTPUT_OPTION,
      },
      run: async (args, terminal) => {
        const [elsewhere] = destinations.flatMap((destination) => destination.prepare(args) ?? [])
        if (elsewhere !== undefined) return elsewhere(terminal)
        if (args.prune !== true && (args.kinds ?? args.label) !== undefined) {
          throw new UsageError(
            '--kinds and --label select what --prune may delete, not what is applied: add --prune, or omit them',
          )
        }
        const rollout = readRolloutOptions(args)
        // It is a mistake even if there is nothing to write.
        readTimeoutMs(args)
        readStagingQuery(args)
        const loaded = await loadDefinitions(requireFiles(args.file), terminal, args)
        if (loaded.length === 0) throw new UsageError(`no definition in ${args.file?.join(', ')}`)
        return withClient(args, terminal, async (client) => {
          client.announce()
          const context = { client, terminal, written: new Map(), rollout }
          return finish(await apply(context, loaded, args), { context, args, loaded })
        })
      },
    }),
  ]
}

/** Files from another cluster must not admit its administrators. Throws with every location. */
function assertNoAccess(changing: readonly PlacedDefinition[]): void {
  const issues = changing.flatMap(({ definition: { kind, name }, place }) => {
    if (!isAccessKind(kind)) return []
    const message = `${kind} "${name}" controls access to the cluster: add --access, or omit it`
    return [{ place: place(''), path: '', message }]
  })
  if (issues.length > 0) throw new InvalidInput(issues)
}

/** How many times to plan again if others write meanwhile. */
const PLANS_MAX = 5

type Context = {
  readonly client: ControlClient
  readonly terminal: Terminal
  /** Changes written so far, by `definitionKey`. Several transactions may need several plans. */
  readonly written: Map<string, PlannedChange>
  readonly rollout: RolloutOptions | null
}

type RolloutResponse = ResponseOf<typeof ROLLOUTS.startRollout>

type ApplyResult = {
  readonly plan: readonly PlannedChange[]
  readonly answer: Pick<RolloutResponse, 'revision' | 'rollout' | 'id' | 'state'>
  /** The config before the write. */
  readonly before: readonly Comparable[]
}

async function apply(
  context: Context,
  loaded: readonly PlacedDefinition[],
  args: ApplyArguments,
): Promise<ApplyResult> {
  let plans = 1
  // Each step of another rollout is a revision, so plans do not count while the command waits for one.
  const patient = { ...context, onWait: () => (plans = 1) }
  for (; ; plans++) {
    try {
      return await applyOnce(patient, loaded, args)
    } catch (error) {
      // The plan for pruning is based on an older config.
      const isLate = error instanceof ApiProblem && error.code === 'REVISION_CONFLICT'
      const mayPlan = args.prune === true && args['if-revision'] === undefined
      if (isLate && mayPlan && plans < PLANS_MAX) continue
      const { size } = context.written
      if (size > 0)
        context.terminal.log(
          `${size} definitions were written; run the same command again to write the rest`,
        )
      throw error
    }
  }
}

async function applyOnce(
  context: Context,
  loaded: readonly PlacedDefinition[],
  args: ApplyArguments,
): Promise<ApplyResult> {
  const standing = await context.client.call(CONFIG.getConfig)
  const given = loaded.map(({ definition }) => definition)
  const { definitions: wanted, unsure } = withoutSecrets(given, standing.definitions)
  const prune = args.prune === true ? prunable(args, given) : null
  const plan = planChanges(wanted, standing.definitions, prune)
  const staged = stagedKeys(standing.definitions)
  // Only nodes can compare secrets. They also refuse a definition that a rollout is about to replace.
  const mayChange = (at: number): boolean => {
    const definition = given[at]
    if (plan[at]?.change !== 'unchanged' || definition === undefined) return true
    return unsure.has(definition) || staged.has(definitionKey(definition.kind, definition.name))
  }
  const sent = loaded.filter((_, at) => mayChange(at))
  if (args.access !== true) assertNoAccess(sent)
  const surplus = plan.slice(loaded.length)
  if (sent.length + surplus.length === 0) {
    await checkGuard(context.client, args['if-revision'], standing.revision)
    const { revision } = standing
    return { plan: asWritten(plan, context), answer: { revision }, before: standing.definitions }
  }
  const operations = [
    ...sent.map(({ definition }) => toPutOperation(definition, unsure)),
    ...surplus.map(toDeleteOperation),
  ]
  const guard = args['if-revision'] ?? (args.prune === true ? standing.revision : undefined)
  try {
    const response = await write(context, operations, { args, guard, loaded, plan, standing })
    // The revision of a dry run does not exist.
    const revision = args['dry-run'] === true ? standing.revision : response.revision
    return {
      plan: asWritten(plan, context),
      answer: { ...response, revision },
      before: standing.definitions,
    }
  } catch (error) {
    throw withPlaces(error, sent, surplus)
  }
}

/** Prints what was done, and follows its rollout. JSON is printed last, because it holds the outcome. */
async function finish(
  { plan, answer: response, before }: ApplyResult,
  how: {
    readonly context: Context
    readonly args: ApplyArguments
    readonly loaded: readonly PlacedDefinition[]
  },
): Promise<ExitCode> {
  const { context, args, loaded } = how
  const { terminal } = context
  if (args.output === 'text') printReport({ plan, args, terminal, answer: response })
  const given = loaded.map(({ definition }) => definition)
  await warnOfUnserved(context, given)
  // Nodes have validated them.
  const stored = before as readonly DefinitionInput[]
  warnOfLentCredentials(terminal, stored, { written: given, deleted: plan.slice(loaded.length) })
  const { id, state = 'running' } = response
  if (id !== undefined && args.detach === true && context.rollout !== null)
    terminal.log(`rollout ${id} has started. See: raftway rollout status ${id}`)
  const ended = id === undefined || args.detach === true ? null : await followRollout(context, id)
  const waited = ended === null ? response.rollout : await awaitGateways(context, ended, args)
  const exit = reportPropagation(waited, terminal) || (await reportQuarantined(context, plan, args))
  const staged = ended ?? (id === undefined ? {} : { id, state })
  if (args.output === 'json')
    printReport({ plan, args, terminal, answer: { ...response, rollout: waited }, staged })
  return ended === null || exit !== EXIT.ok ? exit : exitCodeOfRollout(ended)
}

/** With `--wait`, a repeated `apply` must not succeed while gateways still reject a definition. A write reports only those that it changes. */
async function reportQuarantined(
  { client, terminal }: Context,
  plan: readonly PlannedChange[],
  args: ApplyArguments,
): Promise<ExitCode> {
  const unchanged = new Set(
    plan.flatMap(({ kind, name, change }) =>
      change === 'unchanged' ? definitionKey(kind, name) : [],
    ),
  )
  if (args.wait !== true || args['dry-run'] === true || unchanged.size === 0) return EXIT.ok
  const { GATEWAYS } = await import('#shared/api/gateways.ts')
  const lines = (await client.call(GATEWAYS.listGateways)).items.flatMap((gateway) =>
    (gateway.connected ? gateway.quarantined : []).flatMap(({ kind, name, reason }) => {
      const key = definitionKey(kind, name)
      return unchanged.has(key) ? `${gateway.name} has quarantined ${key}: ${reason}` : []
    }),
  )
  for (const line of lines) terminal.log(printable(line))
  return lines.length === 0 ? EXIT.ok : EXIT.unavailable
}

function stagedKeys(definitions: readonly Comparable[]): ReadonlySet<string> {
  return new Set(
    definitions.flatMap(({ kind, spec }) => {
      const staged = asObject(asObject(spec)['definition'])
      return kind === 'StagedChange' ? `${String(staged['kind'])}/${String(staged['name'])}` : []
    }),
  )
}

function toPutOperation(
  definition: DefinitionInput,
  unsure: ReadonlySet<Comparable>,
): WrittenOperation {
  const put = { op: 'put', ...userPart(definition) } as const
  return unsure.has(definition) ? { ...put, ifChanged: true } : put
}

function toDeleteOperation({ kind, name }: PlannedChange): WrittenOperation {
  return { op: 'delete', kind, name }
}

/**
 * Writes everything in one transaction. If that would be too large, checks the whole first, and then writes several.
 */
async function write(
  context: Context,
  operations: readonly WrittenOperation[],
  how: {
    readonly args: ApplyArguments
    readonly guard: number | undefined
    readonly loaded: readonly PlacedDefinition[]
    readonly plan: readonly PlannedChange[]
    readonly standing: { readonly definitions: readonly Comparable[] }
  },
): Promise<RolloutResponse> {
  const { loaded, standing } = how
  let { args } = how
  const batches = splitIntoBatches(operations, standing.definitions)
  const { rollout } = context
  if (batches.length > 1) {
    if (rollout !== null)
      throw new UsageError('the change is too large for one transaction: roll it out in parts')
    checkTogether(loaded, standing.definitions, operations)
    args = await confirmBatches(context, batches, standing.definitions, args)
    if (args['dry-run'] === true) return { revision: 0, results: [], unchanged: false }
    const count = `${operations.length} definitions`
    context.terminal.log(`${count} are checked, and written in ${batches.length} transactions`)
  }
  const planned = new Map(how.plan.map((each) => [definitionKey(each.kind, each.name), each]))
  let { guard } = how
  for (const [at, batch] of batches.entries()) {
    const body = {
      operations: batch,
      refuseRevoked: args.access !== true,
      ...(args.message === undefined ? {} : { message: args.message }),
      ...(guard === undefined ? {} : { ifConfigRevision: guard }),
    }
    const input = { query: { dryRun: args['dry-run'], ...(at > 0 && { allGroups: true }) }, body }
    // `finish` follows the rollout of the last transaction.
    const isLast = at === batches.length - 1
    const response: RolloutResponse = await context.terminal.progress.aside(
      () => `writing: ${at} of ${batches.length} transactions`,
      () =>
        rollout === null
          ? writeAndWait(context, CONFIG.transact, input, {
              ...args,
              wait: isLast && args.wait,
              detach: isLast,
            })
          : writeAndWait(
              context,
              ROLLOUTS.startRollout,
              { ...input, body: { ...body, ...rollout } },
              args,
            ),
    )
    for (const { kind, name } of [...response.results, ...(response.changes ?? [])]) {
      const key = definitionKey(kind, name)
      const each = planned.get(key)
      // If only a node can compare a secret, the plan says unchanged.
      if (each?.change === 'unchanged') context.written.set(key, { ...each, change: 'changed' })
      else if (each !== undefined) context.written.set(key, each)
    }
    if (isLast) return response
    if (guard !== undefined) guard = response.revision
  }
  throw new UsageError('there is nothing to write')
}

/** Returns the last plan, combined with everything written so far. */
function asWritten(plan: readonly PlannedChange[], { written }: Context): readonly PlannedChange[] {
  const planned = new Set(plan.map(({ kind, name }) => definitionKey(kind, name)))
  const earlier = [...written].filter(([key]) => !planned.has(key)).map(([, each]) => each)
  return [
    ...plan.map((each) => written.get(definitionKey(each.kind, each.name)) ?? each),
    ...earlier,
  ]
}

/** Checks `--if-revision` if there is nothing to write. As on the nodes, self-service revisions do not count. */
async function checkGuard(
  client: ControlClient,
  ifRevision: number | undefined,
  revision: number,
): Promise<void> {
  if (ifRevision === undefined || ifRevision === revision) return
  const { items } = await client.call(CONFIG.getHistory, { query: { limit: 1 } })
  if (ifRevision < revision && ifRevision >= (items[0]?.revision ?? revision)) return
  const detail = `the config is at revision ${revision}, not ${ifRevision}`
  throw new ApiProblem({ code: 'REVISION_CONFLICT', status: 412, detail })
}

/** Nodes report issues by the position of a definition in the call. Translates them to file and line. */
export function withPlaces(
  error: unknown,
  sent: readonly PlacedDefinition[],
  pruned: readonly PlannedChange[],
): unknown {
  if (!(error instanceof ApiProblem) || error.issues.length === 0) return error
  const places = [
    ...sent,
    ...pruned.map(({ kind, name }) => ({ place: () => `--prune would delete ${kind}/${name}` })),
  ]
  const issues = error.issues.map((issue) => placedIn(places, issue))
  if (error.code === 'INVALID_DEFINITION') return new InvalidInput(issues)
  if (error.code !== 'FORBIDDEN') return error
  const { code, status, message: detail, document } = error
  const placed = issues.map(({ place, path, message }) => ({
    path: [place, path].filter((part) => part !== '').join(': '),
    message,
  }))
  return new ApiProblem({ code, status, detail, document, issues: placed, cause: error })
}

function placedIn(
  sent: readonly Pick<PlacedDefinition, 'place'>[],
  { path, message }: Issue,
): PlacedIssue {
  const named = /^(?:operations|definitions)\.(?<at>\d+)(?:\.(?<below>.*))?$/.exec(path)?.groups
  const item = named === undefined ? undefined : sent[Number(named['at'])]
  const below = named?.['below'] ?? ''
  return item === undefined
    ? { place: '', path, message }
    : { place: item.place(below), path: below, message }
}

function printReport(report: {
  readonly plan: readonly PlannedChange[]
  readonly args: ApplyArguments
  readonly terminal: Terminal
  readonly answer: ApplyResult['answer']
  readonly staged?: object
}): void {
  const { plan, args, terminal, answer: response, staged } = report
  const isDry = args['dry-run'] === true
  if (args.output === 'json') {
    const results = plan.map((each) => {
      const { kind, name, change } = each
      const [access, shutOut] = [findRegainedCredentials(each), shutOutBy(each)]
      return {
        kind,
        name,
        change,
        ...(access.length === 0 ? {} : { access }),
        ...(shutOut.length === 0 ? {} : { shutOut }),
      }
    })
    const rollout = response.rollout === undefined ? {} : { rollout: response.rollout }
    printJson(terminal, {
      revision: response.revision,
      dryRun: isDry,
      results,
      ...rollout,
      ...staged,
    })
    return
  }
  const { green, yellow, red, dim } = colours(terminal)
  const paint = { created: green, changed: yellow, deleted: red, unchanged: dim }
  for (const { kind, name, change } of plan) {
    terminal.out(
      `${printable(`${kind}/${name}`)} ${paint[change](change)}${isDry ? ' (dry run)' : ''}\n`,
    )
  }
  for (const each of plan.flatMap(findRegainedCredentials))
    terminal.log(`grants access to ${regainedText(each)}`)
  for (const each of plan.flatMap(shutOutBy))
    terminal.log(`removes access for ${regainedText(each)}`)
  const counts = countWords(plan.map(({ change }) => change))
  if (plan.every(({ change }) => change === 'unchanged')) {
    terminal.log(`nothing to do: ${counts}, revision ${response.revision}`)
  } else if (isDry) {
    terminal.log(`dry run: ${counts}; nothing was changed`)
  } else if (response.id !== undefined) {
    terminal.log(`${counts}, in rollout ${response.id}`)
  } else {
    terminal.log(`${counts}, revision ${response.revision}`)
  }
}
