import { loadServices } from '../../extensions.ts'
import { withClient } from '../../client/client-options.ts'
import type { ControlClient } from '../../client/control-client.ts'
import { defineCommand, type Command, type Terminal } from '#shared/registry/command.ts'
import { readStream, readText } from '#shared/documents/read-files.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { asUsageError, InvalidInput, UsageError } from '../../command/failures.ts'
import { importBar } from '../../consumers/import/bar.ts'
import { planImport } from '../../consumers/import/import.ts'
import { KeyFile } from '../../consumers/import/key-file.ts'
import { readRows, type Row, type RowIssue } from '../../consumers/import/rows.ts'
import { sendRows } from '../../consumers/import/send.ts'
import { counted, printJson } from '../../command/output.ts'
import { reportPropagation, WRITE_OPTIONS, type WaitArguments } from '../../propagation.ts'
import { checkPaths } from '../../command/local-paths.ts'

/** Rows of one Consumer import. @limit Command line */
const IMPORT_ROWS_MAX = 1_000_000
/** Maximum number of node issues that are printed individually. */
const PRINTED_ISSUES_MAX = 1_000
/** Line numbers printed for each ignored field. */
const PRINTED_LINES_MAX = 5

const EXAMPLES: Command['examples'] = [
  ['raftway consumer import -f all.csv --keys plain', 'With their existing keys'],
  ['raftway consumer import -f all.csv --keys generate --out keys.csv', 'With new keys'],
  ['raftway consumer import -f all.csv --dry-run', 'Check everything, change nothing'],
]

/** `raftway consumer import`. */
export async function loadImportCommand(): Promise<Command> {
  const formats = new Map(
    (await loadServices()).findAll('consumerFormat').map((format) => [format.name, format]),
  )
  const formatNotes = [...formats].map(([name, { describe }]) => `${name}: ${describe}`)
  return defineCommand({
    usage: 'consumer import',
    summary: 'Create or change many consumers from CSV or JSON lines',
    examples: EXAMPLES,
    positionals: {},
    options: {
      file: {
        type: 'string',
        alias: 'f',
        required: true,
        describe: 'a file, or - for standard input',
      },
      format: {
        type: 'string',
        choices: ['csv', 'ndjson', ...formats.keys()],
        describe: ['default by file extension; csv for standard input', ...formatNotes].join('. '),
      },
      keys: {
        type: 'string',
        choices: ['hashed', 'plain', 'generate'],
        default: 'hashed',
        describe:
          'content of the column "key": hashes, or keys to hash here; generate creates keys and writes them to --out',
      },
      out: {
        type: 'string',
        describe: 'file for new keys; appended to if it exists',
      },
      access: {
        type: 'boolean',
        describe: 'also restore credentials that were revoked since an earlier import',
      },
      'dry-run': { type: 'boolean', describe: 'check everything, change nothing' },
      message: {
        type: 'string',
        alias: 'm',
        default: 'import',
        describe: 'reason for the change, shown in the history',
      },
      ...WRITE_OPTIONS,
    },
    run: async (args, terminal) => {
      if ((args.keys === 'generate') !== (args.out !== undefined))
        throw new UsageError('--keys generate and --out FILE go together')
      checkPaths([args.file, args.out ?? ''])
      const reading = args.file === '-' ? readStream(terminal.stdin) : readText(args.file)
      const input = await reading.catch(asUsageError)
      const name = args.format ?? (/\.(nd)?jsonl?$/i.test(args.file) ? 'ndjson' : 'csv')
      const format = (await formats.get(name)?.load()) ?? (name === 'csv' ? 'csv' : 'ndjson')
      await loadSchemas()
      const { rows, issues, leftOut } = readRows(input.text, format, args.keys)
      if (issues.length > 0)
        throw new InvalidInput(issues.map((issue) => placed(issue, input.file)))
      if (rows.length > IMPORT_ROWS_MAX)
        throw new UsageError(
          `${rows.length} rows exceed the limit of ${IMPORT_ROWS_MAX} (IMPORT_ROWS_MAX)`,
        )
      const keyFile = args.out === undefined ? null : await KeyFile.open(args.out)
      return withClient(args, terminal, (client) =>
        importRows({ client, terminal }, rows, { ...args, keyFile, leftOut, file: input.file }),
      )
    },
  })
}

type ImportArguments = WaitArguments & {
  readonly keyFile: KeyFile | null
  readonly file: string
  readonly leftOut: readonly RowIssue[]
  readonly message: string
  readonly access: boolean | undefined
  readonly 'dry-run': boolean | undefined
  readonly output: 'text' | 'json'
}

async function importRows(
  context: { readonly client: ControlClient; readonly terminal: Terminal },
  rows: readonly Row[],
  args: ImportArguments,
): Promise<ExitCode> {
  const { terminal } = context
  const isDry = args['dry-run'] === true
  const startMs = performance.now()
  for (const line of leftOutText(args.leftOut, args.file)) terminal.log(line)
  const { keyFile } = args
  const { merged, made } = await terminal.progress.aside(
    () => 'reading the existing consumers',
    () => planImport(context.client, rows, { keyFile, nowMs: Date.now() }),
  )
  if (!isDry) await keyFile?.add(made)
  const writes = merged.filter((each) => each.merged.change !== 'unchanged')
  const sendingMs = performance.now()
  let done = 0
  const sent = await terminal.progress.during(
    () => importBar(done, writes.length, performance.now() - sendingMs),
    () =>
      sendRows(context, writes, {
        isDry,
        refuseRevoked: args.access !== true,
        message: args.message,
        args,
        onDone: (count) => void (done += count),
      }),
  )
  const count = (change: string): number =>
    sent.written.filter((each) => each.merged.change === change).length
  const report = {
    rows: rows.length,
    created: count('created'),
    changed: count('changed'),
    unchanged: merged.length - writes.length,
    failed: sent.issues.length,
    keysMade: made.length,
    dryRun: isDry,
  }
  for (const issue of sent.issues.slice(0, PRINTED_ISSUES_MAX)) {
    const { place, path, message } = placed(issue, args.file)
    terminal.log([place, path, message].filter((part) => part !== '').join(': '))
  }
  if (sent.issues.length > PRINTED_ISSUES_MAX)
    terminal.log(
      `… and ${sent.issues.length - PRINTED_ISSUES_MAX} more rows; -o json lists them all`,
    )
  if (args.output === 'json') {
    const leftOut = args.leftOut.length === 0 ? {} : { leftOut: args.leftOut }
    printJson(terminal, { ...report, issues: sent.issues, ...leftOut })
  } else {
    const { created, changed, unchanged, failed } = report
    const counts = `${created} created, ${changed} changed, ${unchanged} unchanged`
    const refused = failed === 0 ? '' : `, ${failed} refused`
    terminal.out(`${rows.length} rows: ${counts}${refused}${isDry ? ' (dry run)' : ''}\n`)
  }
  terminal.log(`in ${((performance.now() - startMs) / 1_000).toFixed(1)} s`)
  const rollout = reportPropagation(sent.answer?.rollout, terminal)
  return sent.issues.length > 0 ? EXIT.invalid : rollout
}

/** Prints one line for each ignored field, with the first lines that had it. */
function leftOutText(leftOut: readonly RowIssue[], file: string): readonly string[] {
  const byPath = Map.groupBy(leftOut, ({ path, message }) => `${path}: ${message}`)
  return [...byPath].map(([text, issues]) => {
    const lines = issues.slice(0, PRINTED_LINES_MAX).map(({ line }) => line)
    const more = issues.length - lines.length
    const users = counted(issues.length, 'user')
    const noun = lines.length === 1 ? 'line' : 'lines'
    return `${file}: ${users} (${noun} ${lines.join(', ')}${more === 0 ? '' : ` and ${more} more`}): ${text}`
  })
}

function placed(issue: RowIssue, file: string): RowIssue & { readonly place: string } {
  return { ...issue, place: `${file}:${issue.line}` }
}
