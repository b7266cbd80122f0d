import { definitionContracts } from '#shared/api/definitions.ts'
import { defineCommand, type ArgumentsOf, type Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { UsageError } from '../command/failures.ts'
import { counted, printJson } from '../command/output.ts'
import { isAccessKind, parseKind, writerOf, type Kind } from '#shared/definitions/kinds.ts'
import { hasManager, MANAGED_BY_LABEL } from '#shared/definitions/managed-by.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import type { ControlClient } from '../client/control-client.ts'
import { FORMATS, listAll, printDefinitions } from '../definitions.ts'
import { readKind, splitReference } from '../parse/kind-argument.ts'
import { terminalWidth } from '../render/table.ts'
import { parseKinds, parseSelection, SELECTION_OPTIONS } from '../selection.ts'

const OPTIONS = {
  output: {
    type: 'string',
    alias: 'o',
    choices: FORMATS,
    describe:
      'wide adds labels; yaml can be applied. Default: table, but yaml if `all` goes to a file or a pipe',
  },
  watch: {
    type: 'boolean',
    alias: 'w',
    describe: 'then print changes as they happen, until Ctrl-C',
  },
  ...SELECTION_OPTIONS,
  group: {
    type: 'string',
    isFlagOnly: true,
    describe: 'for gateways and targets: only of this gateway group',
  },
  revision: {
    type: 'number',
    describe: 'for all: the config at this revision. With --watch: the changes after it',
  },
  all: {
    type: 'boolean',
    describe: `for all: also definitions with the label ${MANAGED_BY_LABEL}, and Tokens and Revocations; applying those elsewhere grants the same access there`,
  },
  stale: {
    type: 'boolean',
    describe: 'for one kind: read from this node without contacting the leader',
  },
  ...CONTROL_OPTION,
} as const

type Get = {
  readonly client: ControlClient
  readonly terminal: Terminal
  readonly args: ArgumentsOf<typeof OPTIONS>
}

/** `raftway get`: shows definitions, or a list of what is running. */
export const GET_COMMANDS = [
  defineCommand({
    usage: 'get <kind> [name]',
    summary: 'List definitions, gateways, services or targets',
    examples: [
      ['raftway get apis', 'A table of all APIs'],
      ['raftway get api/petstore -o yaml', 'One API, in a form that can be edited and applied'],
      ['raftway get all > config.yaml', 'The whole config, ready for `raftway apply`'],
      ['raftway get gateways -w', 'Their revisions and alarms, as they change'],
      ['raftway get targets', 'The state and the last failure of each target, the worst first'],
    ],
    positionals: {
      kind: {
        describe:
          'api, upstream …, or KIND/NAME; the plural works too. Also all, gateways, services or targets',
        required: true,
        completes: async (line) => [
          ...(await (await import('../parse/complete.ts')).completeKind(line)),
          ...(await listOtherWords()),
        ],
      },
      name: { describe: 'only the one with this name' },
    },
    options: OPTIONS,
    run: async (args, terminal) => {
      const show = await chooseView(...splitReference(args.kind, args.name), args)
      await withClient(args, terminal, (client) => show({ client, terminal, args }))
      return EXIT.ok
    },
  }),
]

/** Other code is loaded only when it is needed, so that `raftway get apis` starts fast. Throws UsageError. */
async function chooseView(
  word: string,
  name: string | undefined,
  args: Get['args'],
): Promise<(get: Get) => Promise<void>> {
  const refuse = (...options: readonly (keyof typeof OPTIONS)[]): void => {
    const given = options.find((option) => args[option] !== undefined)
    if (given !== undefined) throw new UsageError(`--${given} does not apply to "get ${word}"`)
  }
  if (word.includes(',') && name === undefined) {
    refuse('kinds')
    const selected = { ...args, kinds: word }
    const show = await chooseView('all', undefined, selected)
    return (get) => show({ ...get, args: selected })
  }
  if (word !== 'all' && parseKind(word) === null) {
    const { findListing, showListing } = await import('../listings/listing.ts')
    const listing = await findListing(word)
    if (listing !== undefined) {
      const filters = (['group', 'label'] as const).filter(
        (each) => !listing.filters.includes(each),
      )
      refuse('kinds', 'team', 'revision', 'all', 'stale', ...filters)
      return (get) => showListing(get, listing, { ...args, name })
    }
    readKind(word, await listOtherWords())
  }
  const kind = word === 'all' ? null : readKind(word)
  if (kind === 'Rollout') throw new UsageError('to see rollouts, run: raftway rollout status')
  if (kind === null && name !== undefined)
    throw new UsageError(`specify a kind, as in: get api ${name}`)
  refuse('group', ...(kind === null ? (['stale'] as const) : (['kinds', 'all'] as const)))
  if (args.watch === true) {
    const { watchDefinitions } = await import('../watch.ts')
    return (get) => watchDefinitions(get, { ...args, kind, name })
  }
  if (kind === null) return showAll
  refuse('revision')
  return (get) => showKind(get, kind, name)
}

async function listOtherWords(): Promise<readonly string[]> {
  const { listListings } = await import('../listings/listing.ts')
  return ['all', ...(await listListings()).map(({ plural }) => plural)]
}

async function showKind(get: Get, kind: Kind, name: string | undefined): Promise<void> {
  const { client, terminal, args } = get
  const { label, output = 'table' } = args
  const consistency = args.stale === true ? 'stale' : undefined
  const found = await (name === undefined
    ? listAll(client, kind, { label, consistency })
    : client.call(definitionContracts(kind).get, { params: { name }, query: { consistency } }))
  const items = 'items' in found ? found.items.filter(parseSelection(args)) : [found]
  if (output === 'json') return printJson(terminal, 'items' in found ? { ...found, items } : found)
  if (items.length > 0) await printDefinitions(get, items, output, consistency)
  else
    terminal.log(
      (label ?? args.team) === undefined
        ? `there is no ${kind} yet`
        : `no ${kind} has ${label ? 'these labels' : 'this team'}`,
    )
}

/** Prints the config without what cannot or should not be applied elsewhere. */
async function showAll(get: Get): Promise<void> {
  const { client, terminal, args } = get
  const { all: keepsAll, output = terminalWidth() === Infinity ? 'yaml' : 'table' } = args
  const { CONFIG } = await import('#shared/api/config.ts')
  const config = await client.call(CONFIG.getConfig, { query: { revision: args.revision } })
  const writable = config.definitions.filter(({ kind }) => writerOf(kind) === null)
  const matching = writable.filter(parseSelection(args))
  const selected = matching.filter((each) => keepsAll === true || !hasManager(each))
  const named = parseKinds(args)
  const definitions = selected.filter(
    ({ kind }) => keepsAll === true || named?.has(kind) === true || !isAccessKind(kind),
  )
  if (output === 'json') printJson(terminal, { ...config, definitions })
  else await printDefinitions(get, definitions, output)
  const left = selected.length - definitions.length
  const rest = left === 0 ? '' : `; ${left} of kind Token or Revocation left out, --all prints them`
  terminal.log(`${counted(definitions.length, 'definition')} at revision ${config.revision}${rest}`)
  const managed = matching.length - selected.length
  if (managed > 0)
    terminal.log(`${managed} with the label ${MANAGED_BY_LABEL} left out, --all prints them`)
}
