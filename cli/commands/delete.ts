import { CONFIG } from '#shared/api/config.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { UsageError } from '../command/failures.ts'
import { printable } from '../command/output.ts'
import { deleteByName } from '../definitions.ts'
import { FILE_OPTION, loadDefinitions } from '../documents/load-definitions.ts'
import { readReference, type Reference } from '../parse/kind-argument.ts'
import { reportWrite, WRITE_OPTIONS, writeOnce } from '../propagation.ts'

/** `raftway delete`. */
export const DELETE_COMMANDS = [
  defineCommand({
    usage: 'delete [kind] [names..]',
    summary: 'Delete definitions, in one transaction',
    examples: [
      ['raftway delete api petstore --wait', 'Wait until gateways no longer route to it'],
      ['raftway delete api/shop upstream/shop', 'Both or neither'],
      ['raftway delete -f petstore.yaml --dry-run', 'What would be deleted for a file?'],
    ],
    positionals: {
      kind: { describe: 'api, upstream …, or KIND/NAME' },
      names: { describe: 'definitions of this kind, or more of KIND/NAME', isList: true },
    },
    options: {
      ...FILE_OPTION,
      // A variable that is meant for `apply` must not choose what is deleted.
      file: { ...FILE_OPTION.file, isFlagOnly: true },
      'if-revision': {
        type: 'number',
        describe: 'delete one definition only if it still has this revision, else exit 4',
      },
      'dry-run': { type: 'boolean', describe: 'check everything, change nothing' },
      ...WRITE_OPTIONS,
    },
    run: async (args, terminal) => {
      if ((args.kind === undefined) === (args.file === undefined))
        throw new UsageError('specify either KIND NAME, or files with -f PATH')
      const references =
        args.kind === undefined
          ? (await loadDefinitions(args.file ?? [], terminal, args)).map(
              ({ definition }) => definition,
            )
          : readReferences(args.kind, args.names)
      const [first, second] = references
      if (first === undefined) throw new UsageError(`no definition in ${args.file?.join(', ')}`)
      if (second === undefined)
        return deleteByName(first.kind, { ...args, name: first.name }, terminal)
      if (args['if-revision'] !== undefined)
        throw new UsageError('--if-revision needs a single definition')
      const isDry = args['dry-run'] === true
      const operations = references.map(({ kind, name }) => ({ op: 'delete', kind, name }) as const)
      const input = { query: { dryRun: isDry }, body: { operations } }
      const response = await writeOnce(args, terminal, CONFIG.transact, input)
      const lines = response.results.map(
        ({ kind, name }) => `${printable(`${kind}/${name}`)} deleted${isDry ? ' (dry run)' : ''}`,
      )
      return reportWrite(args, terminal, response, lines.join('\n'))
    },
  }),
]

/** Parses `KIND NAME …` or `KIND/NAME …`. Throws UsageError. */
function readReferences(first: string, others: readonly string[]): readonly Reference[] {
  if (first.includes('/') || others.length === 0)
    return [first, ...others].map((each) => readReference(each))
  return others.map((name) => readReference(first, name))
}
