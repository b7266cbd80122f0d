import { type DefinitionContracts, definitionContracts } from '#shared/api/definitions.ts'
import type { DefinitionResponse } from '#shared/api/common.ts'
import type { InputOf } from '#shared/api/contract.ts'
import { isAccessKind, KIND_NAMES, writerOf, type Kind } from '#shared/definitions/kinds.ts'
import { PAGE_ITEMS_MAX } from '#shared/limits.ts'
import { CONTROL_OPTION, withClient, callOnce, type ClientArguments } from '../client-options.ts'
import type { ControlClient } from '../client.ts'
import { defineCommand, type OptionSpecs, type Terminal } from '#shared/command/command.ts'
import { EXIT, type ExitCode } from '#shared/command/exit-codes.ts'
import { readKind } from '../parse/kind-argument.ts'
import { printJson, printYaml } from '#shared/command/output.ts'
import { fetchCurrency } from '../consumers/words.ts'
import { definitionTable, type Status } from '../render/definition-table.ts'
import { parseKinds, SELECTION_OPTIONS, parseSelection } from '../selection.ts'
import { writeOnce, WRITE_OPTIONS, reportWrite, type WaitArguments } from '../rollout.ts'
import { UsageError } from '#shared/command/failures.ts'
import { hasManager, MANAGED_BY_LABEL } from '#shared/definitions/managed-by.ts'

/** A table for humans, YAML for editing, or JSON for programs. */
export const SHOW_OPTIONS = {
  output: {
    type: 'string',
    alias: 'o',
    choices: ['table', 'yaml', 'json'],
    default: 'table',
    describe: 'json prints machine-readable output on stdout and nothing else',
  },
} as const satisfies OptionSpecs

/** `raftway get`: shows one definition, or all of a kind. */
export const GET_COMMANDS = [
  defineCommand({
    usage: 'get <kind> [name]',
    summary: 'Show definitions',
    examples: [
      ['raftway get apis', 'A table of all APIs'],
      ['raftway get api petstore -o yaml', 'One API, in a form that can be edited and applied'],
    ],
    positionals: {
      kind: { describe: 'api, upstream …; the plural works too', required: true },
      name: { describe: 'one definition; without it, all of the kind' },
    },
    options: {
      label: {
        type: 'list',
        alias: 'l',
        describe: 'only with this label: KEY=VALUE, or KEY; may be repeated',
      },
      stale: {
        type: 'boolean',
        describe: 'read from this node without contacting the leader',
      },
      ...CONTROL_OPTION,
      ...SHOW_OPTIONS,
    },
    run: (args, terminal) => showDefinitions(readKind(args.kind), args, terminal),
  }),
]

/** `raftway delete`. */
export const DELETE_COMMANDS = [
  defineCommand({
    usage: 'delete <kind> <name>',
    summary: 'Delete a definition',
    examples: [['raftway delete api petstore --wait', 'Wait until gateways no longer route to it']],
    positionals: {
      kind: { describe: 'api, upstream …', required: true },
      name: { describe: 'the definition', required: true },
    },
    options: {
      'if-revision': {
        type: 'number',
        describe: 'delete only if the definition still has this revision, else exit 4',
      },
      'dry-run': { type: 'boolean', describe: 'check everything, change nothing' },
      ...WRITE_OPTIONS,
    },
    run: (args, terminal) => deleteByName(readKind(args.kind), args, terminal),
  }),
]

const ACCESS_KINDS: ReadonlySet<string> = new Set(KIND_NAMES.filter(isAccessKind))
/** Kinds that nobody can apply. */
const UNWRITABLE: ReadonlySet<string> = new Set(
  KIND_NAMES.filter((kind) => writerOf(kind) !== null),
)

/** `raftway export`: prints the whole config, to keep in git or to apply elsewhere. */
export const EXPORT_COMMANDS = [
  defineCommand({
    usage: 'export',
    summary: 'Print all definitions, ready for `raftway apply`',
    examples: [
      ['raftway export > config.yaml', 'All but Tokens and Revocations, as YAML documents'],
      ['raftway export --revision 12 -o json', 'The config at revision 12'],
    ],
    positionals: {},
    options: {
      revision: { type: 'number', describe: 'the config at this revision; default the newest' },
      ...SELECTION_OPTIONS,
      all: {
        type: 'boolean',
        describe: `include definitions with the label ${MANAGED_BY_LABEL}, and Tokens and Revocations; applying those elsewhere grants the same access there`,
      },
      ...CONTROL_OPTION,
      output: {
        type: 'string',
        alias: 'o',
        choices: ['yaml', 'json'],
        default: 'yaml',
        describe: 'json prints machine-readable output on stdout and nothing else',
      },
    },
    run: async (args, terminal) => {
      // Loaded only here, so that `raftway get` starts faster.
      const { CONFIG } = await import('#shared/api/config.ts')
      const config = await callOnce(args, terminal, CONFIG.getConfig, {
        query: { revision: args.revision },
      })
      const writable = config.definitions.filter(({ kind }) => !UNWRITABLE.has(kind))
      const matching = writable.filter(parseSelection(args))
      const selected = matching.filter((each) => args.all === true || !hasManager(each))
      const named = parseKinds(args)
      const definitions = selected.filter(
        ({ kind }) => args.all === true || named?.has(kind) === true || !ACCESS_KINDS.has(kind),
      )
      if (args.output === 'json') printJson(terminal, { ...config, definitions })
      else await printYaml(terminal, definitions)
      const left = selected.length - definitions.length
      const rest =
        left === 0 ? '' : `; ${left} of kind Token or Revocation left out, --all prints them`
      const what = definitions.length === 1 ? 'definition' : 'definitions'
      terminal.log(`${definitions.length} ${what} at revision ${config.revision}${rest}`)
      const managed = matching.length - selected.length
      if (managed > 0)
        terminal.log(`${managed} with the label ${MANAGED_BY_LABEL} left out, --all prints them`)
      return EXIT.ok
    },
  }),
]

type ShowArguments = ClientArguments & {
  readonly name: string | undefined
  readonly label?: readonly string[] | undefined
  readonly stale?: boolean | undefined
  readonly output: 'table' | 'yaml' | 'json'
}

/** Shows one definition, or all of a kind. Throws as the client does. */
export async function showDefinitions(
  kind: Kind,
  args: ShowArguments,
  terminal: Terminal,
): Promise<ExitCode> {
  if (kind === 'Rollout') throw new UsageError('to see rollouts, run: raftway rollout status')
  const { name } = args
  const consistency = args.stale === true ? ('stale' as const) : undefined
  const query = { label: args.label, consistency }
  const [found, statuses, currency] = await withClient(
    args,
    terminal,
    async (client) =>
      [
        await (name === undefined
          ? listAll(client, kind, query)
          : client.call(definitionContracts(kind).get, {
              params: { name },
              query: { consistency },
            })),
        args.output === 'table' ? await readStatuses(client, kind, { consistency }) : undefined,
        kind === 'Plan' ? await fetchCurrency(client) : undefined,
      ] as const,
  )
  const items = 'items' in found ? found.items : [found]
  if (args.output === 'json') printJson(terminal, found)
  else if (args.output === 'yaml') await printYaml(terminal, items)
  else if (items.length > 0) terminal.out(definitionTable(kind, items, statuses, currency))
  else terminal.log(`there is no ${kind} yet`)
  return EXIT.ok
}

async function readStatuses(
  client: ControlClient,
  kind: Kind,
  query: { readonly consistency: 'stale' | undefined },
): Promise<ReadonlyMap<string, Status> | undefined> {
  if (kind !== 'Certificate' && kind !== 'Secret') return undefined
  const { CERTIFICATES } = await import('#shared/api/certificates.ts')
  const { items } = await (kind === 'Secret'
    ? client.call(CERTIFICATES.listSecretStatus, { query })
    : client.call(CERTIFICATES.listCertificateStatus, { query }))
  return new Map(items.map((each) => [each.name, each]))
}

type DeleteArguments = ClientArguments &
  WaitArguments & {
    readonly name: string
    readonly 'if-revision'?: number | undefined
    readonly 'dry-run'?: boolean | undefined
    readonly output: 'text' | 'json'
  }

/** Deletes one definition and reports the rollout. Throws as the client does. */
export async function deleteByName(
  kind: Kind,
  args: DeleteArguments,
  terminal: Terminal,
): Promise<ExitCode> {
  const guard = args['if-revision']
  const isDry = args['dry-run'] === true
  const call = {
    params: { name: args.name },
    query: { dryRun: isDry },
    headers: guard === undefined ? {} : { 'If-Match': `"${guard}"` },
  } as const
  const response = await writeOnce(args, terminal, definitionContracts(kind).delete, call)
  return reportWrite(
    args,
    terminal,
    response,
    `${kind}/${args.name} deleted${isDry ? ' (dry run)' : ''}`,
  )
}

/** Lists every definition of a kind, page by page. */
export async function listAll(
  client: ControlClient,
  kind: Kind,
  query: InputOf<DefinitionContracts['list']>['query'],
): Promise<{ readonly items: readonly DefinitionResponse[] }> {
  const items: DefinitionResponse[] = []
  const { list } = definitionContracts(kind)
  let cursor: string | undefined
  do {
    const page = await client.call(list, { query: { ...query, limit: PAGE_ITEMS_MAX, cursor } })
    items.push(...page.items)
    cursor = page.cursor ?? undefined
  } while (cursor !== undefined)
  return { items }
}
