// Finds the placeholders that are left after variables were replaced, so that none is stored in silence.
import { documentsIn } from '../definitions/embedded/documents.ts'
import { withPart } from '../definitions/embedded/foreign-documents.ts'
import { secretPathsOf, type Kind } from '../definitions/kinds.ts'
import { mapSecrets } from '../definitions/secrets/secret-values.ts'
import type { Issue } from '../base/errors.ts'
import { getOwnMember } from '../text/json.ts'
import { PLACEHOLDER, VARIABLE } from '../text/placeholders.ts'
import type { Substitution, Variables } from './variables.ts'

/** Where a value comes from. */
export type Origin = {
  readonly variables: Variables
  readonly substitution: Pick<Substitution, 'escaped' | 'defaults'>
  /** The text of the file. Null if its values are final: a node has written it, or it is a module. */
  readonly text: string | null
}

type Finding = {
  /** `unset`: `${NAME}`. `foreign`: another syntax, or a key. `doubtful`: `$NAME`, and there is no such variable. */
  readonly type: 'unset' | 'foreign' | 'doubtful'
  readonly message: string
  /** Whether it is in the file itself, where it can be escaped. */
  readonly isWritten?: boolean
}

/** `isWord`: the rest of its text has no spaces or quotation marks, so it is not a script or a page. */
type Leftover = Issue & Finding & { readonly isWord: boolean }

/** A route for `/${PREFIX}/admin` would protect nothing. */
const MATCHED_FIELD = /^spec\.routes\.\d+\.(path|headers|query)\b/

/** A whole secret in the syntax of any template language. */
const TEMPLATE = /^(\$[{(].*[})]|\{\{.*\}\})$/

const SUPPORTED = 'write ${NAME} or ${NAME:-default}'

/** Reports the placeholders in a valid definition: as errors where a literal text is unlikely or dangerous, and otherwise as notes. */
export function checkLeftovers(
  kind: Kind,
  value: unknown,
  origin: Origin,
): { readonly issues: readonly Issue[]; readonly notes: readonly Issue[] } {
  const spec = getOwnMember(value, 'spec')
  // Descriptions in OpenAPI documents often contain shell commands.
  const documents = documentsIn(spec).filter(({ isSchema }) => !isSchema)
  const own = documents.reduce((rest, { path }) => withPart(rest, path, ''), value)
  const found = findLeftovers(own, origin)
  const [issues, notes]: [Issue[], Issue[]] = [[], []]
  const secrets = new Set<string>()
  mapSecrets(spec, secretPathsOf(kind), (secret, path) => {
    if (typeof secret !== 'string') return secret
    secrets.add(path)
    const name = origin.substitution.defaults.get(path)
    if (name !== undefined) issues.push({ path, message: explainDefault(name, origin) })
    const isKnown = found.some((each) => each.path === path) || isEscaped(secret, 0, origin)
    if (!isKnown && TEMPLATE.test(secret)) issues.push({ path, message: explainTemplate(secret) })
    return secret
  })
  for (const { path, message, type, isWord, isWritten } of found) {
    const isExpected = type !== 'unset' || origin.variables.size > 0 || MATCHED_FIELD.test(path)
    const isMistake = origin.text !== null && type !== 'doubtful' && isWord && isExpected
    const list = isMistake || (secrets.has(path) && (isWord || isWritten)) ? issues : notes
    list.push({ path, message })
  }
  return { issues, notes }
}

/** Finds the first placeholder in each key and text of a value. */
export function findLeftovers(value: unknown, origin: Origin): readonly Leftover[] {
  const found: Leftover[] = []
  const search = (each: unknown, path: string): void => {
    if (typeof each === 'string') {
      const finding = inspect(each, origin)
      if (finding !== null) found.push({ ...finding, path, isWord: isWord(each) })
    } else if (each !== null && typeof each === 'object') {
      for (const [key, part] of Object.entries(each)) {
        const below = path === '' ? key : `${path}.${key}`
        if (isPlaceholderKey(key, origin)) {
          const message = 'variables are not replaced in keys: write the key itself'
          found.push({ type: 'foreign', path: below, message, isWord: true })
        }
        search(part, below)
      }
    }
  }
  search(value, '')
  return found
}

/** Replaces an issue about a text with a placeholder by the real cause. `value` is what the path of the issue starts from. */
export function withVariableRemedy(issue: Issue, value: unknown, origin: Origin): Issue {
  let here = value
  for (const step of issue.path.split('.')) {
    if (here === null || typeof here !== 'object' || !Object.hasOwn(here, step)) break
    here = getOwnMember(here, step)
  }
  // Documents, scripts and templates use `${NAME}` for their own purposes, so their issues have other causes.
  if (typeof here !== 'string' || !isWord(here)) return issue
  const name = /(?<!\$)\$\{([a-z_]\w*)\}/.exec(here)?.[1]
  const message = inspect(here, origin)?.message ?? (name === undefined ? null : notSet(name))
  return message === null ? issue : { path: issue.path, message }
}

/** Messages quote only names, because the rest may be a secret. */
function inspect(text: string, origin: Origin): Finding | null {
  if (!text.includes('$')) return null
  for (const { 0: start, index } of text.matchAll(PLACEHOLDER)) {
    if (isEscaped(text, index, origin)) continue
    const isWritten = origin.text?.includes(start) === true
    const name = /^\$\{(\w+)\}/.exec(text.slice(index))?.[1]
    if (name === undefined) {
      const message = `has a placeholder that is not supported: ${SUPPORTED}, or $\${ for a literal \${`
      return { type: 'foreign', message, isWritten }
    }
    const message = origin.variables.has(name)
      ? `\${${name}} is not replaced in a referenced file, in the value of a variable, or in TypeScript`
      : notSet(name)
    return { type: 'unset', message, isWritten }
  }
  for (const [written, name = ''] of text.matchAll(/(?<![\w$])\$\(?([A-Z][A-Z0-9_]*)\b\)?/g)) {
    // A password from a file or a variable may look like this.
    if (origin.text?.includes(written) !== true) continue
    if (origin.variables.has(name))
      return {
        type: 'foreign',
        message: `${written} is not replaced: write \${${name}}`,
        isWritten: true,
      }
    if (written !== text) continue
    const message = `looks like a variable: ${SUPPORTED}, or use {file: PATH} for a literal text`
    return { type: 'doubtful', message }
  }
  return null
}

function isPlaceholderKey(key: string, origin: Origin): boolean {
  if (!key.includes('$')) return false
  const isSet = [...key.matchAll(VARIABLE)].some(
    ({ 1: name = '', index }) => origin.variables.has(name) && !isEscaped(key, index, origin),
  )
  return isSet || (inspect(key, origin)?.type ?? 'doubtful') !== 'doubtful'
}

function isEscaped(text: string, index: number, { substitution }: Origin): boolean {
  return substitution.escaped.get(text)?.includes(index) === true
}

function isWord(text: string): boolean {
  return !/[\s"'`]/.test(text.replaceAll(/\$\{[^}]{0,256}\}/g, ''))
}

/** Everyone who can read the file knows the default. */
function explainDefault(name: string, { variables }: Origin): string {
  const remedy = variables.has(name) ? `${name} is empty` : toSet(name)
  return `is a secret, so it cannot use the default of \${${name}}: ${remedy}`
}

function explainTemplate(secret: string): string {
  const name = /^\$\{(\w+)\}$/.exec(secret)?.[1]
  return name === undefined ? `has a placeholder that is not supported: ${SUPPORTED}` : notSet(name)
}

function notSet(name: string): string {
  return `is the literal text \${${name}}: ${toSet(name)}`
}

function toSet(name: string): string {
  return `use --env ${name} to substitute the variable, or set it in a file of -e or --variables`
}
