import { CONFIG } from '#shared/api/config.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import type { ControlClient } from '../client/control-client.ts'
import { defineCommand, type Command, type Terminal } from '#shared/registry/command.ts'
import { loadDefinitions, FILE_OPTION, type FileArguments } from '../documents/load-definitions.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { UsageError } from '../command/failures.ts'
import { countWords, printJson, OUTPUT_OPTION } from '../command/output.ts'
import { planChanges } from '../plan.ts'
import { userPart, type Comparable, withPresentTeam } from '#shared/definitions/comparable.ts'
import { colours } from '../command/colour.ts'
import { prunable, PRUNE_OPTIONS, parseSelection, type SelectionArguments } from '../selection.ts'
import { withoutSecrets } from '../secrets.ts'
import { renderDifference, type DefinitionDifference } from '../render/difference.ts'
import type { WrittenOperation } from '../batches.ts'
import { loadDiffReports } from '../diff-reports.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { readRevision } from './history.ts'

type Differences = {
  readonly from: string | number
  readonly to: string | number
  readonly changes: readonly DefinitionDifference[]
  /** The definitions in the files, with their secrets. */
  readonly given?: readonly Comparable[]
  /** Secrets whose values cannot be compared. */
  readonly uncompared?: readonly string[]
}

const INPUT_OPTIONS = {
  ...FILE_OPTION,
  ...PRUNE_OPTIONS,
  kinds: {
    type: 'string',
    describe: 'only these kinds: Api,Upstream; with --prune what may be deleted, as in `apply`',
  },
  label: {
    type: 'list',
    alias: 'l',
    describe:
      'only with this label: KEY=VALUE, or KEY; with --prune what may be deleted; may be repeated',
  },
} as const

/** `raftway diff`: compares files with the cluster, or two revisions. */
export async function loadDiffCommands(): Promise<readonly Command[]> {
  const available = await loadDiffReports()
  return [
    defineCommand({
      usage: 'diff [from] [to]',
      summary: 'Compare files with the cluster, or two revisions; exit 3 if they differ',
      examples: [
        ['raftway diff -f definitions/', 'What would "raftway apply -f definitions/" change?'],
        ['raftway diff 12 15', 'What changed between revisions 12 and 15?'],
        ...available.flatMap(({ examples }) => examples),
      ],
      positionals: {
        from: { describe: 'a revision' },
        to: { describe: 'the revision to compare with; default the newest' },
      },
      options: {
        ...INPUT_OPTIONS,
        ...available.reduce<object>((all, { options }) => ({ ...all, ...options }), {}),
        ...CONTROL_OPTION,
        ...OUTPUT_OPTION,
      },
      run: async (args, terminal) => {
        const { file = [], from, to, prune } = args
        if ((file.length === 0) === (from === undefined)) {
          throw new UsageError('specify either files with -f or revisions, not both')
        }
        const reports = available.flatMap((each) => each.prepare(args) ?? [])
        return withClient(args, terminal, async (client) => {
          const all = await (from === undefined
            ? againstFiles(client, { ...args, file, prune: prune === true }, terminal)
            : betweenRevisions(
                client,
                readRevision(from),
                to === undefined ? null : readRevision(to),
              ))
          const {
            given = [],
            uncompared = [],
            ...differences
          } = prune === true ? all : selected(all, args)
          if (args.output !== 'json') print(differences, terminal)
          const json = { ...differences }
          const exitCodes: ExitCode[] = []
          for (const report of reports) {
            const made = await report(client, toOperations(differences, given), uncompared)
            Object.assign(json, made.json)
            if (args.output !== 'json') terminal.out(made.text)
            if (made.verdict === undefined) continue
            terminal.log(made.verdict.message)
            exitCodes.push(made.verdict.exitCode)
          }
          if (args.output === 'json') printJson(terminal, json)
          if (exitCodes.length > 0) return exitCodes.find((code) => code !== EXIT.ok) ?? EXIT.ok
          return differences.changes.length === 0 ? EXIT.ok : EXIT.different
        })
      },
    }),
  ]
}

/** The operations that would make these changes. */
function toOperations(
  { changes }: Differences,
  given: readonly Comparable[],
): readonly WrittenOperation[] {
  const byKey = new Map(given.map((each) => [definitionKey(each.kind, each.name), each]))
  return changes.map(({ kind, name }) => {
    const definition = byKey.get(definitionKey(kind, name))
    return definition === undefined ? { op: 'delete', kind, name } : { op: 'put', ...definition }
  })
}

/** Keeps only differences of selected definitions. Either version may match the selection. */
function selected(differences: Differences, args: SelectionArguments): Differences {
  const isMeant = parseSelection(args)
  const changes = differences.changes.filter(({ before, after }) =>
    [before, after].some((each) => each !== null && isMeant(each)),
  )
  return { ...differences, changes }
}

async function againstFiles(
  client: ControlClient,
  input: {
    readonly file: readonly string[]
    readonly prune: boolean
  } & FileArguments &
    SelectionArguments,
  terminal: Terminal,
): Promise<Differences> {
  const loaded = await loadDefinitions(input.file, terminal, input)
  const standing = await client.call(CONFIG.getConfig)
  const given = loaded.map(({ definition }) => definition)
  const wanted = withoutSecrets(given, standing.definitions)
  if (wanted.unsure.size > 0)
    terminal.log('secrets are not compared where only one side shows them in plain text')
  const ops = { created: 'added', changed: 'changed', deleted: 'removed' } as const
  const changes = planChanges(
    wanted.definitions,
    standing.definitions,
    input.prune ? prunable(input, given) : null,
  ).flatMap(({ change, kind, name, before, after }): readonly DefinitionDifference[] =>
    change === 'unchanged'
      ? []
      : [
          {
            op: ops[change],
            kind,
            name,
            before: bare(before),
            after: bare(before && after ? withPresentTeam(before, after) : after),
          },
        ],
  )
  const uncompared = [...wanted.unsure].flatMap(({ kind, name }) => (kind === 'Secret' ? name : []))
  return { from: standing.revision, to: 'files', changes, given, uncompared }
}

async function betweenRevisions(
  client: ControlClient,
  from: number,
  to: number | null,
): Promise<Differences> {
  const query = { from, to: to ?? undefined }
  const response = await client.call(CONFIG.getDiff, { query })
  const changes = response.changes.map(
    ({ op, kind, name, before, after }): DefinitionDifference => ({
      op,
      kind,
      name,
      before: before ?? null,
      after: after ?? null,
    }),
  )
  return { from: response.from, to: response.to, changes }
}

function bare(definition: Comparable | null): Comparable | null {
  return definition === null ? null : userPart(definition)
}

function print({ from, to, changes }: Differences, terminal: Terminal): void {
  const styles = colours(terminal)
  for (const change of changes) terminal.out(`${renderDifference(change, styles)}\n`)
  const target = to === 'files' ? 'the files' : `revision ${to}`
  if (changes.length === 0) terminal.log(`no difference between revision ${from} and ${target}`)
  else terminal.log(`revision ${from} → ${target}: ${countWords(changes.map(({ op }) => op))}`)
}
