import { resolve } from 'node:path'
import type { InputText } from '../../shared/documents/read-files.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'
import {
  findRepeats,
  type PlacedDefinition,
  type PlacedIssue,
  placeIssues,
} from '../../shared/documents/placed-definitions.ts'
import { splitText, type Candidate } from '../../shared/documents/split-text.ts'
import { withRevision } from '../../shared/definitions/parse.ts'
import type { Issue } from '../../shared/errors.ts'
import type { Terminal, OptionSpecs } from '../../shared/command/command.ts'
import { EXIT } from '../../shared/command/exit-codes.ts'
import { CommandFailure, InvalidInput, UsageError } from '../../shared/command/failures.ts'
import { ALLOW_FILES_OPTION, AllowedFiles } from './allowed-files.ts'
import { readInputs } from './read-inputs.ts'
import { warningsOf } from './warnings.ts'
import { parseWithFiles, type TextFiles } from './text-files.ts'
import {
  forgottenVariables,
  readVariables,
  withVariableRemedy,
  withVariables,
} from './variables.ts'
import { compileTable, type RoutingTable } from '../../shared/routing/table.ts'

/** The arguments that allow definitions to read variables and files. */
export type FileArguments = {
  readonly env?: string | undefined
  readonly 'allow-files'?: string | undefined
}

/** Maximum number of notes that are printed individually. */
const DOUBTS_MAX = 20

/**
 * Reads and validates every definition that the `-f` options name, in order. `env` lists environment variables that
 * replace `${NAME}`, separated by commas. Files that a definition names by `{file: PATH}` hold texts, not definitions.
 *
 * Throws UsageError if a file is unreadable or a definition occurs twice. Throws InvalidInput with the issues of all
 * files.
 */
export async function loadDefinitions(
  paths: readonly string[],
  terminal: Pick<Terminal, 'stdin'> & Partial<Pick<Terminal, 'env' | 'say'>>,
  { env, 'allow-files': allowFiles }: FileArguments = {},
): Promise<readonly PlacedDefinition[]> {
  const variables = readVariables(env, terminal.env ?? {})
  const files: LoadedFile[] = []
  const textFiles = { allowed: new AllowedFiles(paths, allowFiles), used: new Set<string>() }
  for (const input of await readInputs(paths, terminal.stdin, textFiles.allowed)) {
    files.push(await loadFile(input, variables, textFiles))
  }
  // A folder may hold the texts of its definitions, such as OpenAPI documents.
  const own = files.filter(({ file }) => !textFiles.used.has(resolve(file)))
  for (const { place, path, message } of own.flatMap((file) => file.notes))
    terminal.say?.(`note: ${place}: ${path}: ${message}`)
  const issues = own.flatMap((file) => file.issues)
  if (issues.length > 0) throw new InvalidInput(issues)
  const loaded = own.flatMap((file) => file.loaded)
  const repeats = findRepeats(loaded)
  if (repeats.length > 0) throw new CommandFailure(EXIT.invalid, repeats.join('\n'))
  printWarnings(loaded, terminal)
  return loaded
}

type LoadedFile = {
  readonly file: string
  readonly loaded: readonly PlacedDefinition[]
  readonly issues: readonly PlacedIssue[]
  readonly notes: readonly PlacedIssue[]
}

async function loadFile(
  input: InputText,
  variables: ReadonlyMap<string, string>,
  textFiles: TextFiles,
): Promise<LoadedFile> {
  const split = splitText(input)
  const loaded: PlacedDefinition[] = []
  const issues = [...split.issues]
  const notes: PlacedIssue[] = []
  for (const candidate of split.candidates) {
    const given = withVariables(candidate.value, variables)
    const { parsed, value, ...read } = await parseWithFiles(given, input.file, textFiles)
    notes.push(...read.notes.map((note) => placed(note, candidate)))
    const faults = parsed.ok
      ? forgottenVariables(parsed.value)
      : parsed.issues.map((issue) => withVariableRemedy(issue, value))
    issues.push(...faults.map((issue) => placed(issue, candidate)))
    if (parsed.ok) loaded.push({ definition: parsed.value, place: candidate.place })
  }
  return { file: input.file, loaded, issues, notes }
}

function printWarnings(
  loaded: readonly PlacedDefinition[],
  terminal: Partial<Pick<Terminal, 'say'>>,
): void {
  let said = 0
  for (const { definition, place } of loaded) {
    for (const { path, message } of warningsOf(definition)) {
      if (said++ < DOUBTS_MAX) terminal.say?.(`note: ${place(path)}: ${path}: ${message}`)
    }
  }
  if (said > DOUBTS_MAX) terminal.say?.(`note: … and ${said - DOUBTS_MAX} more like these`)
}

function placed(issue: Issue, candidate: Candidate): PlacedIssue {
  return { ...issue, place: candidate.place(issue.path) }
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

/** Options for files of definitions. */
export const FILE_OPTION = {
  file: {
    type: 'list',
    alias: 'f',
    describe: 'a YAML or JSON file, a folder of them, or - for standard input; may be repeated',
  },
  env: {
    type: 'string',
    describe: 'environment variables that replace ${NAME} in the files: NAME,NAME',
  },
  ...ALLOW_FILES_OPTION,
  ...PLUGINS_OPTION,
} as const satisfies OptionSpecs

/** Returns the files of `-f`, at least one. Throws UsageError. */
export function requireFiles(files: readonly string[] | undefined): readonly string[] {
  if (files !== undefined && files.length > 0) return files
  throw new UsageError('specify a file with -f PATH, or -f - for standard input')
}
