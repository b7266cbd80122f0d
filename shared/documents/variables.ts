import { parseEnv } from 'node:util'
import { documentsIn } from '../definitions/embedded/documents.ts'
import { withPart } from '../definitions/embedded/foreign-documents.ts'
import { secretPathsOf, type DefinitionInput } from '../definitions/kinds.ts'
import { mapSecrets } from '../definitions/secrets/secret-values.ts'
import type { Issue } from '../errors.ts'
import { getOwnMember } from '../text/json.ts'
import { AllowedFiles } from './allowed-files.ts'
import { readText, UnreadableInput, type InputText } from './read-files.ts'
import type { Candidate } from './split-text.ts'

/** The values that replace `${NAME}`, by name. */
export type Variables = ReadonlyMap<string, string>

/** Where variables come from. */
export type VariableSources = {
  /** `--variables`: files in the dotenv format. */
  readonly files: readonly string[]
  /** `--env`: the only names that are read from `environment`. */
  readonly names: readonly string[]
  readonly environment: Readonly<Record<string, string | undefined>>
  /** `--allow-files`: where a symbolic link may lead, besides its own folder. */
  readonly allowFiles?: string | undefined
}

const VARIABLE = /\$\{([A-Za-z_]\w*)\}/g
const WHOLE_VARIABLE = new RegExp(`^${VARIABLE.source}$`)

/** Reads all variables. A later file overrides an earlier one, and the environment overrides the files. Throws UnreadableInput. */
export async function readVariables(sources: VariableSources): Promise<Variables> {
  const variables = new Map<string, string>()
  for (const file of sources.files) {
    new AllowedFiles([file], sources.allowFiles).check(file)
    const input = await readText(file)
    checkLines(input)
    for (const [name, value = ''] of Object.entries(parseEnv(input.text)))
      variables.set(name, value)
  }
  for (const name of sources.names) {
    const value = sources.environment[name]
    if (value === undefined)
      throw new UnreadableInput(`--env ${name}: the environment has no ${name}`)
    variables.set(name, value)
  }
  return variables
}

/** `parseEnv` skips a malformed line and cuts a value at `#`, both silently. The message never quotes the line, which may be a secret. */
function checkLines({ file, text }: InputText): void {
  const withoutQuoted = text.replaceAll(
    /^([^#=\n]*=)[ \t]*(["'`])([^]*?)\2(.*)/gm,
    (_, start: string, _quote, value: string, rest: string) =>
      `${/^\s*(#|$)/.test(rest) ? start : '?'}${value.replaceAll(/[^\n]/g, '')}`,
  )
  const at = withoutQuoted
    .split('\n')
    .findIndex(
      (line) => !/^((export )?[A-Za-z_]\w* *=(?!\s*["'`])[^#]*)?((?<!\S)#.*)?$/.test(line.trim()),
    )
  if (at === -1) return
  throw new UnreadableInput(
    `${file}:${at + 1}: must be NAME=value: put a value with "#" or line breaks in a pair of quotation marks`,
  )
}

/** A value of a definition that contained variables. */
type Use = {
  readonly path: readonly string[]
  /** The first of its variables. */
  readonly name: string
  readonly form: 'whole' | 'quoted' | 'part'
  /** The same value in another type, until it has been tried. */
  other?: string | number | boolean | undefined
  /** Why the field rejected the first type. */
  rejection?: string
}

/** Messages that only say that a value has the wrong type. */
const WRONG_TYPE = /^must be (text|a number|true or false)/

/** A value that YAML and JSON both read as a part of one scalar. */
const INERT = /^\w([\w./:@+-]*[\w/])?$/

/**
 * Replaces `${NAME}` in the values of one parsed definition, so no value can change its structure. Unknown names stay as they are.
 *
 * An unquoted variable that is a whole value has up to two readings, such as the number 5 and the text "5". The parser of definitions
 * decides: `retype` switches to the second where it rejects the first. So this works for every kind and plugin.
 */
export class Substitution {
  /** The definition with the first reading of each variable. */
  readonly value: unknown
  /** Variables that cannot be inserted safely. */
  readonly issues: Issue[] = []
  readonly #variables: Variables
  readonly #styleAt: Candidate['styleAt']
  readonly #documents: ReadonlySet<string>
  /** By dotted path, as in issues. */
  readonly #uses = new Map<string, Use>()

  /** The value must be within the bounds of `boundsIssue`, unless there are no variables. */
  constructor({ value, styleAt }: Candidate, variables: Variables) {
    const documents = variables.size === 0 ? [] : documentsIn(getOwnMember(value, 'spec'))
    this.#variables = variables
    this.#styleAt = styleAt
    this.#documents = new Set(documents.map(({ path }) => path.join('.')))
    this.value = variables.size === 0 ? value : this.#replace(value, [])
  }

  /** Returns the definition with the second reading wherever there is an issue. Returns the same object if there is none left to try. */
  retype(value: unknown, issues: readonly Issue[]): unknown {
    let retyped = value
    for (const { path, message } of issues) {
      const use = this.#uses.get(path)
      if (use?.other === undefined) continue
      retyped = withPart(retyped, use.path, use.other)
      use.other = undefined
      use.rejection = message
    }
    return retyped
  }

  /** Names the variable in an issue about its value, which the file does not show. Returns null for other issues. */
  explain({ path, message }: Issue): Issue | null {
    const use = this.#uses.get(path)
    if (use === undefined) return null
    const { name, form, rejection = message } = use
    const reason = WRONG_TYPE.test(rejection) ? message : rejection
    const type = /^must be (a number|true or false)/.exec(reason)?.[0]
    if (type === undefined || form === 'whole')
      return { path, message: `${reason} (the value comes from \${${name}})` }
    const remedy =
      form === 'quoted'
        ? `remove the quotation marks around \${${name}}`
        : `\${${name}} must be the whole value`
    return { path, message: `${type}: ${remedy}` }
  }

  #replace(value: unknown, path: readonly string[]): unknown {
    if (typeof value === 'string') return this.#replaceText(value, path)
    if (Array.isArray(value))
      return value.map((each, at) => this.#replace(each, [...path, `${at}`]))
    if (value === null || typeof value !== 'object') return value
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => [name, this.#replace(each, [...path, name])]),
    )
  }

  #replaceText(written: string, path: readonly string[]): unknown {
    const names = Array.from(written.matchAll(VARIABLE), ([, name = '']) => name)
    const name = names.find((each) => this.#variables.has(each))
    if (name === undefined) return written
    const key = path.join('.')
    const text = written.replaceAll(
      VARIABLE,
      (all, each: string) => this.#variables.get(each) ?? all,
    )
    if (!WHOLE_VARIABLE.test(written)) {
      if (this.#documents.has(key)) this.#checkInert(names, key)
      // If one is not set, that is the likely cause of an issue.
      if (names.every((each) => this.#variables.has(each)))
        this.#uses.set(key, { path, name, form: 'part' })
      return text
    }
    const style = this.#styleAt(path)
    const typed = style === 'quoted' ? undefined : parseScalar(text)
    // Where a field accepts both types, the value means what it would mean in the file. But `007` and `1.10` must not lose digits.
    const isTypedFirst = style === 'plain' && typed !== undefined && String(typed) === text
    const form = style === 'quoted' ? 'quoted' : 'whole'
    this.#uses.set(key, { path, name, form, other: isTypedFirst ? text : typed })
    return isTypedFirst ? typed : text
  }

  /** The text of an embedded document is parsed after its variables are replaced. */
  #checkInert(names: readonly string[], path: string): void {
    const name = names.find((each) => !INERT.test(this.#variables.get(each) ?? each))
    if (name === undefined) return
    const message = `the value of \${${name}} could change the structure of this document: use only letters, digits and . / : @ + - _`
    this.issues.push({ path, message })
  }
}

function parseScalar(text: string): number | boolean | undefined {
  if (text === 'true' || text === 'false') return text === 'true'
  return /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(text) ? Number(text) : undefined
}

/**
 * Replaces an issue about a text with `${NAME}` by the real cause: the variable was not replaced. `value` is what the
 * path of the issue starts from.
 */
export function withVariableRemedy(issue: Issue, value: unknown): Issue {
  let here = value
  for (const step of issue.path.split('.')) {
    if (here === null || typeof here !== 'object' || !Object.hasOwn(here, step)) break
    here = (here as Readonly<Record<string, unknown>>)[step]
  }
  // Documents, scripts and templates use `${NAME}` for their own purposes, so their issues have other causes.
  if (typeof here !== 'string' || /[\s"'`]/.test(here)) return issue
  const name = new RegExp(VARIABLE.source).exec(here)?.[1]
  return name === undefined ? issue : { path: issue.path, message: standsForItself(name) }
}

function standsForItself(name: string): string {
  return `is the literal text \${${name}}: use --env ${name} to substitute the variable, or set it in a file of --variables`
}

/** Reports secrets that consist only of `${NAME}`. The user probably expects them to be replaced. */
export function forgottenVariables({ kind, spec }: DefinitionInput): readonly Issue[] {
  const issues: Issue[] = []
  mapSecrets(spec, secretPathsOf(kind), (value, path) => {
    const name = typeof value === 'string' ? /^\$\{(\w+)\}$/.exec(value)?.[1] : undefined
    if (name !== undefined) {
      issues.push({ path, message: standsForItself(name) })
    }
    return value
  })
  return issues
}

/**
 * Reports the unset variables that are errors: a route for `/${PREFIX}/admin` would protect nothing. Outside of what routes match, a
 * literal `${NAME}` may be intended unless the files use variables, and in longer texts even then.
 */
export function findRequiredVariables(
  definition: DefinitionInput,
  variables: Variables,
): readonly Issue[] {
  return findUnsetVariables(definition)
    .filter(({ path, isWord }) => isWord && (variables.size > 0 || MATCHED_FIELD.test(path)))
    .map(({ path, message }) => ({ path, message }))
}

const MATCHED_FIELD = /^spec\.routes\.\d+\.(path|headers|query)\b/

/** Finds `${HOST}` that nothing replaced. Only names in capitals count: web pages and scripts use `${name}` for their own purposes. */
export function findUnsetVariables({
  spec,
}: DefinitionInput): readonly (Issue & { readonly isWord: boolean })[] {
  const issues: (Issue & { isWord: boolean })[] = []
  const search = (value: unknown, path: string): void => {
    if (typeof value === 'string') {
      const name = /\$\{([A-Z][A-Z0-9_]*)\}/.exec(value)?.[1]
      if (name !== undefined)
        issues.push({
          path,
          message: `\${${name}} is not substituted: set it in a file of --variables, or use --env ${name}`,
          isWord: !/[\s"'`]/.test(value),
        })
    } else if (value !== null && typeof value === 'object') {
      for (const [name, each] of Object.entries(value)) search(each, `${path}.${name}`)
    }
  }
  // Variables do not apply to files, and descriptions often contain shell commands.
  const documents = documentsIn(spec, []).filter(({ isSchema }) => !isSchema)
  search(
    documents.reduce<unknown>((rest, { path }) => withPart(rest, path, ''), spec),
    'spec',
  )
  return issues
}
