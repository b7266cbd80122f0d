// Reads, prints and deletes definitions, for the commands that share this.
import { type DefinitionContracts, definitionContracts } from '#shared/api/definitions.ts'
import type { DefinitionResponse } from '#shared/api/common.ts'
import type { InputOf } from '#shared/api/contract.ts'
import type { OptionSpecs, Terminal } from '#shared/registry/command.ts'
import type { ExitCode } from '#shared/registry/exit-codes.ts'
import { printable, printYaml } from './command/output.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import { PAGE_ITEMS_MAX } from '#shared/base/bounds.ts'
import type { ClientArguments } from './client/client-options.ts'
import type { ControlClient } from './client/control-client.ts'
import { fetchCurrency } from './consumers/words.ts'
import { definitionTable, type Status } from './render/definition-table.ts'
import { writeOnce, reportWrite, type WaitArguments } from './propagation.ts'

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

/** The formats of `raftway get`. */
export const FORMATS = ['table', 'wide', 'name', 'yaml', 'json'] as const

export type Format = (typeof FORMATS)[number]

/** Prints definitions, with a table for each kind. Throws as the client does. */
export async function printDefinitions(
  { client, terminal }: { readonly client: ControlClient; readonly terminal: Terminal },
  definitions: readonly DefinitionResponse[],
  format: Exclude<Format, 'json'>,
  consistency?: 'stale',
): Promise<void> {
  if (format === 'yaml') return printYaml(terminal, definitions)
  if (format === 'name')
    return terminal.out(
      definitions.map(({ kind, name }) => `${printable(`${kind}/${name}`)}\n`).join(''),
    )
  const byKind = Map.groupBy(definitions, ({ kind }) => kind)
  const tables = [...byKind].map(async ([kind, items]) =>
    definitionTable(kind, items, {
      statuses: await readStatuses(client, kind, { consistency }),
      currency: kind === 'Plan' ? await fetchCurrency(client) : undefined,
      isWide: format === 'wide',
      showsKind: byKind.size > 1,
    }),
  )
  terminal.out((await Promise.all(tables)).join('\n'))
}

/** Returns what the nodes report about Certificates or Secrets, by name. Undefined for other kinds. */
export async function readStatuses(
  client: ControlClient,
  kind: Kind,
  query: { readonly consistency?: 'stale' | undefined },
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
