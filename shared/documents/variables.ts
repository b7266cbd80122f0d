import { parseEnv } from 'node:util'
import { documentsIn } from '../definitions/embedded/documents.ts'
import { withPart } from '../definitions/embedded/foreign-documents.ts'
import type { Issue } from '../base/errors.ts'
import { getOwnMember } from '../text/json.ts'
import { PLACEHOLDER, VARIABLE } from '../text/placeholders.ts'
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

/** A variable, or only the start of another placeholder. Either may follow the `$` that escapes it. */
const TOKEN = new RegExp(String.raw`(\$)?(?:${VARIABLE.source}|${PLACEHOLDER.source})`, 'g')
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
      throw new UnreadableInput(
        `--env ${name}: the environment has no ${name}${/[a-z]/.test(name) ? `. For environments/${name}.env, use -e ${name}` : ''}`,
      )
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

/** `isComplete`: no placeholder is left in the text. */
type Expansion = {
  readonly text: string
  readonly names: readonly string[]
  readonly isComplete: boolean
}

/** Messages that only say that a value has the wrong type. */
const WRONG_TYPE = /^must be (text|a number|true or false)/

/** A value that YAML and JSON both read as a part of one scalar. */
const INERT = /^\w([\w./:@+-]*[\w/])?$/

/**
 * Replaces `${NAME}` and `${NAME:-default}` in the values of one parsed definition, so no value can change its structure. Unknown names stay as they are.
 *
 * An unquoted variable that is a whole value has up to two readings, such as the number 5 and the text "5". The parser of definitions
 * decides: `retype` switches to the second where it rejects the first. So this works for every kind and plugin.
 */
export class Substitution {
  /** The definition with the first reading of each variable. */
  readonly value: unknown
  /** Variables that cannot be inserted safely. */
  readonly issues: Issue[] = []
  /** The positions of the placeholders that were written as `$${…}`, by resulting text. */
  readonly escaped = new Map<string, number[]>()
  /** A variable whose default was used, by dotted path. */
  readonly defaults = new Map<string, string>()
  readonly #variables: Variables
  readonly #styleAt: Candidate['styleAt']
  readonly #documents: ReadonlySet<string>
  /** By dotted path, as in issues. */
  readonly #uses = new Map<string, Use>()

  /** The value must be within the bounds of `boundsIssue`. If `variables` is null, it may be anything, and stays as it is. */
  constructor({ value, styleAt }: Candidate, variables: Variables | null) {
    const documents = variables === null ? [] : documentsIn(getOwnMember(value, 'spec'))
    this.#variables = variables ?? new Map()
    this.#styleAt = styleAt
    this.#documents = new Set(documents.map(({ path }) => path.join('.')))
    this.value = variables === null ? value : this.#replace(value, [])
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
      Object.entries(value).map(([name, each]) => [
        this.#expand(name, null).text,
        this.#replace(each, [...path, name]),
      ]),
    )
  }

  #replaceText(written: string, path: readonly string[]): unknown {
    const key = path.join('.')
    const { text, names, isComplete } = this.#expand(written, key)
    const [name] = names
    if (name === undefined) return text
    if (!WHOLE_VARIABLE.test(written)) {
      if (this.#documents.has(key)) this.#checkInert(names, key)
      // If one is not set, that is the likely cause of an issue.
      if (isComplete) this.#uses.set(key, { path, name, form: 'part' })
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

  /** Returns the new text, and the names of the variables in it. `path` is null for a key, in which only escapes are resolved. */
  #expand(written: string, path: string | null): Expansion {
    const names: string[] = []
    const escapes: number[] = []
    let [text, end, isComplete] = ['', 0, true]
    for (const match of written.includes('${') ? written.matchAll(TOKEN) : []) {
      const { 0: all, 1: escape, 2: name = '', 3: fallback, index } = match
      const value = this.#variables.get(name)
      // As in a shell, an empty variable gets the default too.
      const result = value === '' ? (fallback ?? value) : (value ?? fallback)
      text += written.slice(end, index)
      end = index + all.length
      if (escape !== undefined && (result !== undefined || all.search(PLACEHOLDER) === 1)) {
        escapes.push(text.length)
        text += all.slice(1)
      } else if (result === undefined || path === null) {
        isComplete = false
        text += all
      } else {
        if (result !== value) this.defaults.set(path, name)
        names.push(name)
        text += result
      }
    }
    text += written.slice(end)
    if (escapes.length > 0) this.escaped.set(text, escapes)
    return { text, names, isComplete }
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
