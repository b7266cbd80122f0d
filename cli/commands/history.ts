import { CONFIG, type History, type RegainedCredential } from '#shared/api/config.ts'
import type { WrittenMany } from '#shared/api/common.ts'
import { PAGE_ITEMS_MAX } from '#shared/base/bounds.ts'
import { CONTROL_OPTION, callOnce } from '../client/client-options.ts'
import { defineCommand, type ArgumentsOf, type Terminal } from '#shared/registry/command.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { UsageError } from '../command/failures.ts'
import { readKind, splitReference } from '../parse/kind-argument.ts'
import { printJson, OUTPUT_OPTION, printable } from '../command/output.ts'
import { regainedText } from '../render/regained.ts'
import { renderTable } from '../render/table.ts'
import { reportPropagation, writeOnce, WRITE_OPTIONS } from '../propagation.ts'
import { abbreviateNames } from '#shared/definitions/risks.ts'

/** `raftway history`. */
export const HISTORY_COMMANDS = [
  defineCommand({
    usage: 'history [kind] [name]',
    summary: 'Show who changed what and when, newest first',
    examples: [
      ['raftway history --limit 5', 'The last five revisions'],
      ['raftway history api petstore', 'The history of one definition'],
    ],
    positionals: {
      kind: { describe: 'only changes of this kind' },
      name: { describe: 'only changes of this definition' },
    },
    options: {
      limit: {
        type: 'number',
        default: 20,
        describe: `revisions to show, at most ${PAGE_ITEMS_MAX}`,
      },
      author: { type: 'string', describe: 'only revisions by this author, such as token:ci' },
      search: {
        type: 'string',
        describe: 'only revisions with these words in the message, author or changes',
      },
      'self-service': {
        type: 'boolean',
        describe:
          'include what callers of APIs have changed themselves, such as sign-ups; default only with a name or --author',
      },
      before: { type: 'number', describe: 'only revisions below this one, for the next page' },
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const { limit, before, author, search } = args
      const [word, name] = splitReference(args.kind, args.name)
      if (limit < 1 || limit > PAGE_ITEMS_MAX) {
        throw new UsageError(`--limit must be 1 to ${PAGE_ITEMS_MAX} (PAGE_ITEMS_MAX)`)
      }
      const kind = word === undefined ? undefined : readKind(word)
      const selfService = args['self-service'] === true ? 'true' : undefined
      const history = await callOnce(args, terminal, CONFIG.getHistory, {
        query: { kind, name, limit, before, author, search, selfService },
      })
      if (args.output === 'json') printJson(terminal, history)
      else if (history.items.length === 0)
        terminal.log(
          (author ?? search) === undefined ? 'nothing has changed yet' : 'no revision matches',
        )
      else terminal.out(historyTable(history))
      const { cursor } = history
      if (cursor !== null && cursor !== undefined) terminal.log(`older ones: --before ${cursor}`)
      return EXIT.ok
    },
  }),
]

const REVERT_OPTIONS = {
  to: {
    type: 'string',
    isFlagOnly: true,
    describe: 'restore the whole config of this revision, which undoes all later ones',
  },
  access: {
    type: 'boolean',
    describe:
      'with --to: also restore keys that were revoked since, Consumers that were disabled or deleted, and earlier Secrets; ' +
      'each is listed. Keys and Consumers created since are deleted',
  },
  'if-revision': {
    type: 'number',
    describe: 'with --to: only if the config is still at this revision',
  },
  message: { type: 'string', alias: 'm', describe: 'reason for the change, shown in the history' },
  'dry-run': { type: 'boolean', describe: 'check everything and print what would change' },
  ...WRITE_OPTIONS,
} as const

type RevertArguments = ArgumentsOf<typeof REVERT_OPTIONS>

/** `raftway revert`. */
export const REVERT_COMMANDS = [
  defineCommand({
    usage: 'revert [revision]',
    summary: 'Undo one revision, or go back to an earlier one, as a new revision',
    examples: [
      ['raftway revert 12 --wait -m "wrong path"', 'Undo revision 12, and keep later ones'],
      ['raftway revert --to 12 --wait', 'Undo everything after revision 12'],
      ['raftway revert --to 12 --access --dry-run', 'Which keys would work again?'],
    ],
    positionals: { revision: { describe: 'the revision to undo; `raftway history` lists them' } },
    options: REVERT_OPTIONS,
    run: ({ revision, ...args }, terminal) => {
      if (revision === undefined && args.to !== undefined)
        return rollBack(readRevision(args.to), args, terminal)
      if (revision === undefined || args.to !== undefined)
        throw new UsageError(
          'specify either the revision to undo, or --to with the revision to go back to',
        )
      if (args.access === true || args['if-revision'] !== undefined)
        throw new UsageError('--access and --if-revision need --to')
      return revert(readRevision(revision), args, terminal)
    },
  }),
]

async function rollBack(
  revision: number,
  args: RevertArguments,
  terminal: Terminal,
): Promise<ExitCode> {
  const isDry = args['dry-run'] === true
  const response = await writeOnce(args, terminal, CONFIG.rollBack, {
    query: { dryRun: isDry },
    body: {
      revision,
      access: args.access,
      message: args.message,
      ifConfigRevision: args['if-revision'],
    },
  })
  if (args.output === 'json') {
    printJson(terminal, response)
  } else {
    printRestored(response.results, terminal)
    for (const each of response.access ?? []) terminal.out(`${regainedText(each)} works again\n`)
    for (const each of response.shutOut ?? [])
      terminal.out(`${regainedText(each)} no longer works\n`)
    reportKept(response.kept ?? [], terminal)
    reportWithheld(response.withheld ?? [], terminal)
    const nothing = response.results.length === 0
    if (nothing && response.kept) terminal.log('nothing else to do')
    else if (nothing) terminal.log(`nothing to do: the config already matches revision ${revision}`)
    else if (isDry) terminal.log('dry run: nothing was changed')
    else terminal.log(`as at revision ${revision}, in revision ${response.revision}`)
  }
  return reportPropagation(response.rollout, terminal)
}

async function revert(
  revision: number,
  args: RevertArguments,
  terminal: Terminal,
): Promise<ExitCode> {
  const isDry = args['dry-run'] === true
  const response = await writeOnce(args, terminal, CONFIG.revert, {
    query: { dryRun: isDry },
    body: { revision, message: args.message ?? `revert revision ${revision}` },
  })
  if (args.output === 'json') {
    printJson(terminal, response)
  } else {
    printRestored(response.results, terminal)
    reportKept(response.kept, terminal)
    if (response.managed !== undefined)
      terminal.log(
        `managed by another program, and not reverted: ${printable(abbreviateNames(response.managed))}`,
      )
    if (response.unchanged) terminal.log(`nothing to undo in revision ${revision}`)
    else if (isDry) terminal.log('dry run: nothing was changed')
    else terminal.log(`reverted revision ${revision}, in revision ${response.revision}`)
  }
  return reportPropagation(response.rollout, terminal)
}

function printRestored(results: WrittenMany['results'], terminal: Terminal): void {
  for (const { op, kind, name } of results)
    terminal.out(`${printable(`${kind}/${name}`)} ${op === 'put' ? 'restored' : 'deleted'}\n`)
}

/** Parses a revision argument. Throws UsageError. */
export function readRevision(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text)
  throw new UsageError(`"${text}" is not a revision: expected a whole number`)
}

function reportWithheld(withheld: readonly RegainedCredential[], terminal: Terminal): void {
  if (withheld.length === 0) return
  terminal.log(
    `not restored: ${abbreviateNames(withheld.map(regainedText))}; use --access to restore them`,
  )
}

function reportKept(kept: readonly string[], terminal: Terminal): void {
  const byReason = Map.groupBy(kept, (key) =>
    key.startsWith('Certificate/')
      ? 'kept, so that no expired certificate is served'
      : 'changes of access are not reverted',
  )
  for (const [reason, keys] of byReason)
    terminal.log(`${reason}: ${printable(abbreviateNames(keys))}`)
}

const CHANGES_SHOWN = 3

/** One row for each revision. */
export function historyTable({ items }: History): string {
  return renderTable(
    ['REVISION', 'AT', 'AUTHOR', 'CHANGES', 'MESSAGE'],
    items.map(({ revision, at, author, message, changes }) => {
      const shown = changes
        .slice(0, CHANGES_SHOWN)
        .map(({ op, kind, name }) => `${op} ${kind}/${name}`)
        .join(', ')
      const more = changes.length - CHANGES_SHOWN
      return [revision, at, author ?? '', more > 0 ? `${shown} +${more}` : shown, message ?? '']
    }),
  )
}
