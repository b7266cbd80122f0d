// How files become definitions. The command line and gateways without a control plane both use it, so they accept the same folders.
import { dirname, resolve } from 'node:path'
import { boundsIssue } from '../definitions/bounds.ts'
import { withPart } from '../definitions/embedded/foreign-documents.ts'
import { withJsonDocuments } from '../definitions/embedded/json-text.ts'
import type { CheckResult } from '../definitions/issues.ts'
import type { DefinitionInput } from '../definitions/kinds.ts'
import type { Issue } from '../base/errors.ts'
import { listOptionsByFormat } from '../registry/sections.ts'
import { getOwnMember } from '../text/json.ts'
import type { AllowedFiles } from './allowed-files.ts'
import { checkLeftovers, withVariableRemedy } from './leftovers.ts'
import type { PlacedDefinition, PlacedIssue } from './placed-definitions.ts'
import { readBase64, readText, UnreadableInput, type InputText } from './read-files.ts'
import { splitText, type Candidate, type SplitText } from './split-text.ts'
import { Substitution, type Variables } from './variables.ts'

/** The values that a module has exported. They are final: `${NAME}` in them is not replaced. */
export type InputValues = SplitText & { readonly file: string }

/** How to read definitions. */
export type ReadOptions<Parsed> = {
  readonly variables: Variables
  /** The files that `{file: PATH}` may name. */
  readonly allowed: AllowedFiles
  /** `parseDefinition`, or a function that adds to it. */
  readonly parse: (value: unknown) => CheckResult<Parsed>
}

/** The contents of all inputs. The definitions must not be used if there are issues. */
export type ReadResult<Parsed> = {
  readonly loaded: readonly (PlacedDefinition & { readonly definition: Parsed })[]
  readonly issues: readonly PlacedIssue[]
  readonly notes: readonly PlacedIssue[]
  /** The absolute paths that `{file: PATH}` names, including unreadable ones. */
  readonly referenced: ReadonlySet<string>
}

type Reading<Parsed> = ReadOptions<Parsed> & {
  readonly file: string
  readonly referenced: Set<string>
}

/** Validates every definition of the inputs, in order. Files that a definition names by `{file: PATH}` hold texts, not definitions. */
export async function readDefinitions<Parsed extends DefinitionInput>(
  inputs: AsyncIterable<InputText | InputValues>,
  options: ReadOptions<Parsed>,
): Promise<ReadResult<Parsed>> {
  const referenced = new Set<string>()
  const results = []
  for await (const input of inputs) {
    const { file } = input
    results.push({ file, ...(await readInput(input, { ...options, file, referenced })) })
  }
  // A folder may hold the texts of its definitions, such as OpenAPI documents.
  const own = results.filter(({ file }) => !referenced.has(resolve(file)))
  return {
    loaded: own.flatMap(({ loaded }) => loaded),
    issues: own.flatMap(({ issues }) => issues),
    notes: own.flatMap(({ notes }) => notes),
    referenced,
  }
}

/** Reads the files that `findDefinitionFiles` found for a path. Throws UnreadableInput, also for a link that leaves the allowed folders. */
export async function* readFound(
  path: string,
  files: readonly string[],
  allowed: AllowedFiles,
): AsyncGenerator<InputText> {
  for (const file of files) {
    if (file !== path) allowed.check(file)
    yield await readText(file)
  }
}

async function readInput<Parsed extends DefinitionInput>(
  input: InputText | InputValues,
  reading: Reading<Parsed>,
): Promise<Omit<ReadResult<Parsed>, 'referenced'>> {
  const isText = 'text' in input
  const split = isText ? splitText(input) : input
  const { variables } = reading
  const mayHaveVariables = isText && input.text.includes('${')
  const loaded = []
  const issues = [...split.issues]
  const notes: PlacedIssue[] = []
  for (const candidate of split.candidates) {
    // The files and the JSON of nodes contain what they have accepted, without escapes. With variables, they are meant as templates.
    const isStored = getOwnMember(candidate.value, 'createdRevision') !== undefined
    const text = isText && (!isStored || variables.size > 0) ? input.text : null
    // `parse` reports a value that is out of bounds, such as a cycle of YAML anchors.
    const isReplaced =
      mayHaveVariables && text !== null && boundsIssue(candidate.value, '') === null
    const substitution = new Substitution(candidate, isReplaced ? variables : null)
    const { parsed, value, ...read } = await parseWithFiles(substitution, reading)
    const origin = { variables, substitution, text }
    const explain = (issue: Issue): Issue =>
      substitution.explain(issue) ?? (isText ? withVariableRemedy(issue, value, origin) : issue)
    const { issues: faults, notes: doubts } = parsed.ok
      ? checkLeftovers(parsed.value.kind, value, origin)
      : { issues: parsed.issues.map(explain), notes: [] }
    notes.push(...[...read.notes, ...doubts].map((note) => placed(note, candidate)))
    issues.push(...faults.map((issue) => placed(issue, candidate)))
    if (parsed.ok) loaded.push({ definition: parsed.value, place: candidate.place })
  }
  return { loaded, issues, notes }
}

function placed(issue: Issue, candidate: Candidate): PlacedIssue {
  return { ...issue, place: candidate.place(issue.path) }
}

/** A parsed definition, and the value that it was parsed from, with the texts of its files. */
type WithFiles<Parsed> = {
  readonly parsed: CheckResult<Parsed>
  readonly value: unknown
  readonly notes: readonly Issue[]
}

/**
 * Parses a definition. Where it needs a text, `{file: PATH}` stands for the text of that file, without the line break at its end. The
 * path is relative to the definition's own file. Adds the absolute path of each file to `referenced`.
 *
 * The parser reports where a string is expected. So this works for every kind and plugin, and an object that only looks like a file
 * stays as it is.
 */
async function parseWithFiles<Parsed>(
  substitution: Substitution,
  { file: source, allowed, referenced, parse }: Reading<Parsed>,
): Promise<WithFiles<Parsed>> {
  let { value } = substitution
  const failed = [...substitution.issues]
  const notes = new Map<string, Issue>()
  // Each round replaces at least one object by a text, or tries the last type of a variable. So the loop ends.
  for (;;) {
    const read = withJsonDocuments(value)
    failed.push(...read.issues)
    for (const note of read.notes) if (!notes.has(note.path)) notes.set(note.path, note)
    if (failed.length > 0)
      return { parsed: { ok: false, issues: failed }, value, notes: [...notes.values()] }
    const parsed = parse(read.value)
    const issues = parsed.ok ? [] : parsed.issues
    value = substitution.retype(read.value, issues)
    const places = filesAt(value, issues)
    if (places.length === 0 && value === read.value)
      return { parsed, value, notes: [...notes.values()] }
    for (const { path, file } of places) {
      const from = resolve(source === '<stdin>' ? '.' : dirname(source), file)
      referenced.add(from)
      try {
        allowed.check(from)
        const text = isBinaryOption(path) ? await readBase64(from) : (await readText(from)).text
        // Editors end a file with a line break, which would be part of a secret.
        value = withPart(value, path, text.replace(/\r?\n$/, ''))
      } catch (error) {
        if (!(error instanceof UnreadableInput)) throw error
        failed.push({ path: path.join('.'), message: error.message })
      }
    }
  }
}

function isBinaryOption(path: readonly string[]): boolean {
  const [holder, plugin = '', option = ''] = path.slice(-3)
  return holder === 'plugins' && listOptionsByFormat(plugin, 'base64').includes(option)
}

type FileReference = { readonly path: readonly string[]; readonly file: string }

/** Returns the paths that have an issue and contain `{file: PATH}`. */
function filesAt(value: unknown, issues: readonly Issue[]): readonly FileReference[] {
  const found = new Map<string, FileReference>()
  for (const issue of issues) {
    const steps = issue.path.split('.')
    // Where a field accepts a text or an object, the parser takes the reference for that object.
    const isMember = steps.at(-1) === 'file' && /^(unknown field|belongs in)/.test(issue.message)
    const path = isMember ? steps.slice(0, -1) : steps
    const file = fileIn(path.reduce(getOwnMember, value))
    if (file !== null) found.set(path.join('.'), { path, file })
  }
  return [...found.values()]
}

function fileIn(value: unknown): string | null {
  if (value === null || typeof value !== 'object' || Object.keys(value).join() !== 'file')
    return null
  const file = getOwnMember(value, 'file')
  // A variable may have become a number.
  return typeof file === 'string' || typeof file === 'number' ? String(file) : null
}
