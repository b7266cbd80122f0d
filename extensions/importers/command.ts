import { definitionContracts } from '../../shared/api/definitions.ts'
import type { Definition } from '../../shared/definitions/kinds.ts'
import { replaceFile } from '../../shared/process/files.ts'
import { CONTROL_OPTION, callOnce, type ClientArguments } from '../../cli/client-options.ts'
import { defineCommand, type Terminal } from '../../shared/command/command.ts'
import { EXIT } from '../../shared/command/exit-codes.ts'
import {
  ApiProblem,
  CommandFailure,
  InvalidInput,
  offline,
  UsageError,
} from '../../shared/command/failures.ts'
import { ALLOW_FILES_OPTION } from '../../cli/documents/allowed-files.ts'
import type { FileArguments } from '../../cli/documents/load-definitions.ts'
import { listedVariables } from '../../cli/documents/variables.ts'
import { readOriginal } from './read-original.ts'
import { repairRefused } from './repair.ts'
import {
  ImportFault,
  type ImportedDefinition,
  type ImportOutput,
  type ImportInput,
} from './source.ts'
import { SOURCES } from './sources.ts'
import { validate } from './validate.ts'
import { importWithDocuments } from './with-documents.ts'
import { importedYaml } from './yaml.ts'
import { checkAgainst, oldGateway } from './check/report.ts'
import { counted, printJson, OUTPUT_OPTION } from '../../shared/command/output.ts'

/** `raftway import`: turns the configuration of another gateway into definitions. */
export const IMPORT_COMMANDS = [
  defineCommand({
    usage: 'import <source> <path>',
    summary: 'Convert the configuration of another gateway into definitions',
    examples: [
      ['raftway import kong kong.yml --out shop.yaml', 'Exit 8 if something does not carry over'],
      ['raftway import nginx /etc/nginx/nginx.conf --partial', 'Skip whatever does not carry over'],
      [
        'raftway import kong kong.yml --out shop.yaml --check http://localhost:8000',
        'Compare with the Kong running at that URL',
      ],
    ],
    positionals: {
      source: { describe: Object.keys(SOURCES).join(', '), required: true },
      path: { describe: 'a file, a folder, or a URL', required: true },
    },
    options: {
      out: { type: 'string', describe: 'write the definitions to this file instead of stdout' },
      partial: {
        type: 'boolean',
        default: false,
        describe:
          'continue even if something does not carry over; paths that it may have protected respond with 503',
      },
      defaults: {
        type: 'boolean',
        default: false,
        describe:
          'put settings shared by all APIs into Defaults instead of each API; rejected if the cluster has Defaults',
      },
      'keep-errors': {
        type: 'boolean',
        default: false,
        describe: 'clients get the error bodies and statuses of the old gateway',
      },
      target: { type: 'string', describe: 'the target URL, for documents that specify none' },
      check: {
        type: 'string',
        describe:
          'URL of the old gateway: send it and a trial gateway the same harmless requests, and exit 3 if they respond differently',
      },
      env: {
        type: 'string',
        describe: 'environment variables that the configuration may read: NAME,NAME',
      },
      ...ALLOW_FILES_OPTION,
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const source = SOURCES[args.source]
      if (source === undefined) {
        throw new UsageError(
          `cannot import from "${args.source}": expected one of ${Object.keys(SOURCES).join(', ')}`,
        )
      }
      const old = args.check === undefined ? null : oldGateway(args.check)
      const options = {
        defaults: args.defaults,
        keepErrors: args['keep-errors'],
        ...(args.target === undefined ? {} : { target: args.target }),
      }
      const output = await runImporter(source, args, { options, variables: terminal.env })
      const { definitions, losses, notes } = output
      sayRemarks(output, terminal)
      if (losses.length > 0 && !args.partial) {
        if (args.output === 'json') printJson(terminal, { definitions: [], losses, notes })
        const what = `${counted(losses.length, 'thing')} ${losses.length === 1 ? 'does' : 'do'}`
        throw new CommandFailure(
          EXIT.invalid,
          `${what} not carry over, so no definition was written; use --partial to import the rest`,
        )
      }
      const parsed = checkImported(definitions)
      if (definitions.some(({ kind }) => kind === 'Defaults')) await refuseSecond(args, terminal)
      const check =
        old === null
          ? null
          : await checkAgainst(
              old,
              { definitions, parsed, hasErrors: options.keepErrors },
              terminal,
            )
      const whole = { definitions, losses, notes, ...(check !== null && { check }) }
      const text =
        args.output === 'json' ? `${JSON.stringify(whole, null, 2)}\n` : importedYaml(definitions)
      if (args.out === undefined) terminal.out(text)
      else await writeOut(args.out, text, definitions.length, terminal)
      return check !== null && check.differences.length > 0 ? EXIT.different : EXIT.ok
    },
  }),
]

/** Runs an importer on what the command line allows it to read, and reports what was withheld. */
async function runImporter(
  source: (typeof SOURCES)[string],
  args: FileArguments & { readonly path: string },
  { options, variables }: Pick<ImportInput, 'options'> & { readonly variables: ImportInput['env'] },
): Promise<ImportOutput> {
  const denied = new Set<string>()
  const original = await readOriginal(args.path, source.files, {
    allowFiles: args['allow-files'],
    onDenied: (reason) => void denied.add(reason),
  })
  const { env, withheld } = listedVariables(args.env, variables)
  const importer = await source.load()
  const input = { ...original, env, options }
  const output = repairRefused(await faultAsFailure(() => importWithDocuments(importer, input)))
  const unlisted = [...withheld].map(
    (name) => `$${name} is set, but is read only with --env ${name}`,
  )
  const notes = [...denied, ...unlisted, ...output.notes]
  return { ...output, notes }
}

async function faultAsFailure<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    if (!(error instanceof ImportFault)) throw error
    throw new CommandFailure(EXIT.invalid, `${error.place}: ${error.message}`)
  }
}

function sayRemarks({ losses, notes }: ImportOutput, terminal: Pick<Terminal, 'say'>): void {
  for (const { place, kind, text } of losses) terminal.say(`${place}: ${kind}: ${text}`)
  for (const note of notes) terminal.say(`note: ${note}`)
}

/** Checks definitions as a node does. Throws InvalidInput. */
export function checkImported(definitions: readonly ImportedDefinition[]): readonly Definition[] {
  const { issues, parsed } = validate(definitions)
  if (issues.length === 0) return parsed
  throw new InvalidInput(
    issues.map(({ kind, name, ...issue }) => ({ ...issue, place: `${kind} ${name}` })),
  )
}

/** Refuses an import of Defaults if the cluster already has Defaults, because they would be replaced. */
async function refuseSecond(args: ClientArguments, terminal: Terminal): Promise<void> {
  try {
    await callOnce(args, terminal, definitionContracts('Defaults').get, {
      params: { name: 'default' },
    })
  } catch (error) {
    if (!(error instanceof ApiProblem)) throw error
    if (error.status === 404) return
    terminal.say(
      `note: could not check whether the cluster has Defaults: ${error.message}. These would replace them`,
    )
    return
  }
  throw new CommandFailure(
    EXIT.conflict,
    'the cluster has Defaults, which these would replace; omit --defaults to write the settings into each API',
  )
}

async function writeOut(
  path: string,
  text: string,
  count: number,
  terminal: Pick<Terminal, 'say'>,
): Promise<void> {
  await offline(() => replaceFile(path, text))
  terminal.say(`${path}: ${counted(count, 'definition')}`)
}
