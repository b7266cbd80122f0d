import { listVariableFiles, type EnvironmentArguments } from '../contexts/environment.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'
import { AllowedFiles } from '#shared/documents/allowed-files.ts'
import {
  findRepeats,
  placeIssues,
  type PlacedDefinition,
  type PlacedIssue,
} from '#shared/documents/placed-definitions.ts'
import { readDefinitions, readFound, type InputValues } from '#shared/documents/read-definitions.ts'
import {
  findDefinitionFiles,
  holdsNothing,
  isModuleFile,
  readStream,
  type InputText,
} from '#shared/documents/read-files.ts'
import { readVariables, type Variables } from '#shared/documents/variables.ts'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import type { Issue } from '#shared/base/errors.ts'
import type { OptionSpecs, Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { asUsageError, CommandFailure, InvalidInput, UsageError } from '../command/failures.ts'
import { compileTable, type RoutingTable } from '#shared/routing/table.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { certificateWarnings } from '#shared/definitions/certificate-checks.ts'
import { documentIssues } from '#shared/definitions/document-issues.ts'
import { documentsIn } from '#shared/definitions/embedded/documents.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { statSync } from 'node:fs'
import { checkPaths } from '../command/local-paths.ts'

/** The arguments that allow definitions to read variables and files. */
export type FileArguments = EnvironmentArguments & { readonly env?: string | undefined }

type InputTerminal = Pick<Terminal, 'stdin'> & Partial<Pick<Terminal, 'env' | 'log'>>

/** Maximum number of notes that are printed individually. */
const DOUBTS_MAX = 20

/**
 * Reads and validates every definition that the `-f` options name, in order. **Runs** each path that is a TypeScript file, so the paths
 * must come from the user. Files that a definition names by `{file: PATH}` hold texts, not definitions.
 *
 * Throws UsageError if a file is unreadable, CommandFailure if a definition occurs twice, and InvalidInput with the issues of all files.
 */
export async function loadDefinitions(
  paths: readonly string[],
  terminal: InputTerminal,
  args: FileArguments = {},
): Promise<readonly PlacedDefinition[]> {
  if (paths.filter((path) => path === '-').length > 1)
    throw new UsageError('standard input (-f -) can be read only once')
  checkPaths(paths, args['allow-files'])
  await loadSchemas()
  const variables = await loadVariables(args, terminal.env ?? {})
  const options = {
    variables,
    allowed: new AllowedFiles(paths, args['allow-files']),
    parse: parseDefinition,
  }
  const inputs = readInputs(paths, terminal, options)
  const { loaded, issues, notes } = await readDefinitions(inputs, options).catch(asUsageError)
  printNotes(notes, terminal)
  if (issues.length > 0) throw new InvalidInput(issues)
  const repeats = findRepeats(loaded)
  if (repeats.length > 0) throw new CommandFailure(EXIT.invalid, repeats.join('\n'))
  const warnings = loaded.flatMap(({ definition, place }) =>
    findWarnings(definition).map((issue) => ({ ...issue, place: place(issue.path) })),
  )
  printNotes(warnings, terminal)
  return loaded
}

/** Reads the variables of `--environment`, `--variables` and `--env`. Throws UsageError. */
export async function loadVariables(
  args: FileArguments,
  environment: Terminal['env'],
): Promise<Variables> {
  const { env: allowed = '', 'allow-files': allowFiles } = args
  const names = allowed.split(',').flatMap((name) => name.trim() || [])
  const files = listVariableFiles(args)
  return readVariables({ files, names, environment, allowFiles }).catch(asUsageError)
}

async function* readInputs(
  paths: readonly string[],
  terminal: InputTerminal,
  { variables, allowed }: { readonly variables: Variables; readonly allowed: AllowedFiles },
): AsyncGenerator<InputText | InputValues> {
  for (const path of paths) {
    if (path === '-') yield await readStream(terminal.stdin)
    else if (isModuleFile(path) && statSync(path, { throwIfNoEntry: false })?.isFile() === true)
      yield await runNamedModule(path, terminal, variables)
    else {
      const { files, notes } = await findDefinitionFiles(path)
      for (const note of notes) terminal.log?.(`note: ${note}`)
      if (files.length === 0) throw await holdsNothing(path)
      yield* readFound(path, files, allowed)
    }
  }
}

/** `-f` may also come from a variable, which a pipeline could have from anywhere. */
async function runNamedModule(
  path: string,
  { env }: InputTerminal,
  variables: Variables,
): Promise<InputValues> {
  if (env?.['RAFTWAY_FILE']?.split(',').includes(path) === true)
    throw new UsageError(
      `TypeScript runs only if the command line names it: unset RAFTWAY_FILE, and use -f ${path}`,
    )
  return (await import('./run-module.ts')).runModule(path, variables)
}

function printNotes(notes: readonly PlacedIssue[], terminal: InputTerminal): void {
  for (const { place, path, message } of notes.slice(0, DOUBTS_MAX))
    terminal.log?.(`note: ${place}: ${path}: ${message}`)
  if (notes.length > DOUBTS_MAX)
    terminal.log?.(`note: … and ${notes.length - DOUBTS_MAX} more like these`)
}

/**
 * Compiles the routing table of a gateway that has only these definitions. Throws InvalidInput with every issue and its location:
 * missing references, unreachable routes, invalid expressions.
 */
export function compileLoaded(loaded: readonly PlacedDefinition[]): RoutingTable {
  const numbers = { revision: 1, createdRevision: 1 }
  const compiled = compileTable(loaded.map(({ definition }) => withRevision(definition, numbers)))
  if (compiled.ok) return compiled.table
  throw new InvalidInput(placeIssues(compiled.issues, loaded))
}

/** For commands whose input can name files. */
export const ALLOW_FILES_OPTION = {
  'allow-files': {
    type: 'string',
    describe: 'folders whose files the input may reference, in addition to its own folder: DIR,…',
  },
} as const satisfies OptionSpecs

/** Options for files of definitions. */
export const FILE_OPTION = {
  file: {
    type: 'list',
    alias: 'f',
    describe:
      'a YAML or JSON file, a folder of them, a TypeScript file to run, or - for standard input; may be repeated',
  },
  environment: {
    type: 'string',
    alias: 'e',
    describe:
      'use the variables in environments/NAME.env and the context NAME, and refuse any other cluster',
  },
  variables: {
    type: 'list',
    describe:
      'a file with lines of NAME=value that replace ${NAME} in the files; may be repeated, and the last one wins',
  },
  env: {
    type: 'string',
    describe:
      'environment variables that replace ${NAME} in the files, and override --variables: NAME,NAME',
  },
  ...ALLOW_FILES_OPTION,
  ...PLUGINS_OPTION,
} as const satisfies OptionSpecs

/** Returns the files of `-f`, at least one. Throws UsageError. */
export function requireFiles(files: readonly string[] | undefined): readonly string[] {
  if (files !== undefined && files.length > 0) return files
  throw new UsageError('specify a file with -f PATH, or -f - for standard input')
}

/**
 * Finds text that is valid but probably a mistake: paths in the syntax of other gateways, tolerated flaws of OpenAPI documents,
 * and certificates that clients would reject.
 */
function findWarnings(definition: DefinitionInput): readonly Issue[] {
  const doubts: Issue[] = []
  if (documentsIn(definition.spec, ['spec'], ['base64']).some(({ isSchema }) => !isSchema))
    Array.from(documentIssues(definition.spec, 'spec', doubts))
  if (definition.kind === 'Certificate')
    doubts.push(...certificateWarnings(definition.spec, Date.now()))
  if (definition.kind !== 'Api') return doubts
  for (const [at, { path, match = 'prefix' }] of definition.spec.routes.entries()) {
    const message = match === 'regex' ? null : pathWarning(path, match)
    if (message !== null) doubts.push({ path: `spec.routes.${at}.path`, message })
  }
  return doubts
}

function pathWarning(path: string, match: string): string | null {
  if (/\/:[A-Za-z_]\w*/.test(path) && !path.includes('{'))
    return '":" is matched literally: write a parameter as {name}'
  if (/\.\*|\\[dws]|\[.-./.test(path))
    return 'is not treated as a regular expression without `match: regex`'
  if (path.endsWith('*') && match === 'prefix')
    return '"*" is matched literally: a prefix already matches everything below it'
  return null
}
