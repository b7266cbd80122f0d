import { dirname, resolve } from 'node:path'
import { readText, UnreadableInput, type InputText } from '#shared/documents/read-files.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'
import {
  findRepeats,
  placeIssues,
  type PlacedDefinition,
  type PlacedIssue,
} from '#shared/documents/placed-definitions.ts'
import { splitText, type Candidate } from '#shared/documents/split-text.ts'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import type { Issue } from '#shared/errors.ts'
import type { OptionSpecs, Terminal } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { CommandFailure, InvalidInput, UsageError } from '#shared/command/failures.ts'
import { compileTable, type RoutingTable } from '#shared/routing/table.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { certificateWarnings } from '#shared/definitions/certificate-checks.ts'
import { documentIssues } from '#shared/definitions/document-issues.ts'
import { documentsIn } from '#shared/definitions/embedded/documents.ts'
import { withPart } from '#shared/definitions/embedded/foreign-documents.ts'
import { withJsonDocuments } from '#shared/definitions/embedded/json-text.ts'
import { getOwnMember } from '#shared/text/json.ts'
import { ALLOW_FILES_OPTION, AllowedFiles } from './allowed-files.ts'
import { readInputs } from './read-inputs.ts'
import {
  forgottenVariables,
  readVariables,
  withVariableRemedy,
  withVariables,
} from './variables.ts'

/** The files that definitions may name, and the absolute paths of those that they have named. */
type TextFiles = { readonly allowed: AllowedFiles; readonly used: Set<string> }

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
  terminal: Pick<Terminal, 'stdin'> & Partial<Pick<Terminal, 'env' | 'log'>>,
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
    terminal.log?.(`note: ${place}: ${path}: ${message}`)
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
  terminal: Partial<Pick<Terminal, 'log'>>,
): void {
  let reported = 0
  for (const { definition, place } of loaded) {
    for (const { path, message } of findWarnings(definition)) {
      if (reported++ < DOUBTS_MAX) terminal.log?.(`note: ${place(path)}: ${path}: ${message}`)
    }
  }
  if (reported > DOUBTS_MAX) terminal.log?.(`note: … and ${reported - DOUBTS_MAX} more like these`)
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

/** Names of environment variables. Web pages and scripts use `${name}` for their own purposes. */
const VARIABLE = /\$\{([A-Z][A-Z0-9_]*)\}/

/**
 * Finds text that is valid but probably a mistake: `${HOST}` that nothing replaces, paths in the syntax of other
 * gateways, tolerated flaws of OpenAPI documents, and certificates that clients would reject.
 */
function findWarnings(definition: DefinitionInput): readonly Issue[] {
  const doubts: Issue[] = []
  const documents = documentsIn(definition.spec, []).filter(({ isSchema }) => !isSchema)
  // `--env` does not apply to files, and descriptions often contain shell commands.
  const rest = documents.reduce<unknown>(
    (spec, { path }) => withPart(spec, path, ''),
    definition.spec,
  )
  findVariables(rest, 'spec', doubts)
  if (documents.length > 0) Array.from(documentIssues(definition.spec, 'spec', doubts))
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

function findVariables(value: unknown, path: string, doubts: Issue[]): void {
  if (typeof value === 'string') {
    const name = VARIABLE.exec(value)?.[1]
    if (name !== undefined)
      doubts.push({ path, message: `\${${name}} is not substituted: --env ${name} replaces it` })
  } else if (value !== null && typeof value === 'object') {
    for (const [name, each] of Object.entries(value)) findVariables(each, `${path}.${name}`, doubts)
  }
}

type ParseResult = ReturnType<typeof parseDefinition>

/** A parsed definition, and the value that it was parsed from, with the texts of its files. */
type WithFiles = {
  readonly parsed: ParseResult
  readonly value: unknown
  readonly notes: readonly Issue[]
}

/**
 * Parses a definition from `source`, a file or `<stdin>`. Where a definition needs a text, `{file: PATH}` stands for the text of that
 * file, without the line break at its end. The path is relative to `source`. Adds the absolute path of each file to `used`.
 *
 * The parser reports where a string is expected. So this works for every kind and plugin, and an object that only looks like a file
 * stays as it is.
 */
async function parseWithFiles(
  given: unknown,
  source: string,
  { allowed, used }: TextFiles,
): Promise<WithFiles> {
  let value = given
  const failed: Issue[] = []
  const notes = new Map<string, Issue>()
  // Each round replaces at least one object by a text, so the loop ends.
  for (;;) {
    const read = withJsonDocuments(value)
    value = read.value
    failed.push(...read.issues)
    for (const note of read.notes) if (!notes.has(note.path)) notes.set(note.path, note)
    const parsed = parseDefinition(value)
    if (failed.length > 0)
      return { parsed: { ok: false, issues: failed }, value, notes: [...notes.values()] }
    const places = parsed.ok ? [] : filesAt(value, parsed.issues)
    if (places.length === 0) return { parsed, value, notes: [...notes.values()] }
    for (const { path, file } of places) {
      const from = resolve(source === '<stdin>' ? '.' : dirname(source), file)
      used.add(from)
      try {
        allowed.check(from)
        const { text } = await readText(from)
        // Editors end a file with a line break, which would be part of a secret.
        value = withPart(value, path, text.replace(/\r?\n$/, ''))
      } catch (error) {
        if (!(error instanceof UnreadableInput)) throw error
        failed.push({ path: path.join('.'), message: error.message })
      }
    }
  }
}

type FileReference = { readonly path: readonly string[]; readonly file: string }

/** Returns the paths that have an issue and contain `{file: PATH}`. */
function filesAt(value: unknown, issues: readonly Issue[]): readonly FileReference[] {
  const found = new Map<string, FileReference>()
  for (const issue of issues) {
    const path = issue.path.split('.')
    const file = fileIn(path.reduce(getOwnMember, value))
    if (file !== null) found.set(path.join('.'), { path, file })
  }
  return [...found.values()]
}

function fileIn(value: unknown): string | null {
  if (value === null || typeof value !== 'object' || Object.keys(value).join() !== 'file')
    return null
  const file = getOwnMember(value, 'file')
  return typeof file === 'string' ? file : null
}
