import { secretPathsOf } from '#shared/definitions/kinds.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { mapSecrets } from '#shared/definitions/secrets/secret-values.ts'
import type { Issue } from '#shared/errors.ts'
import { UsageError } from '#shared/command/failures.ts'

const VARIABLE = /\$\{([A-Za-z_][A-Za-z0-9_]*)\}/g

/** Reads the environment variables that `--env NAME,NAME` lists. Throws UsageError if one does not exist. */
export function readVariables(
  names: string | undefined,
  env: Readonly<Record<string, string | undefined>>,
): ReadonlyMap<string, string> {
  const variables = new Map<string, string>()
  for (const name of (names ?? '').split(',').map((each) => each.trim())) {
    if (name === '') continue
    const value = env[name]
    if (value === undefined) throw new UsageError(`--env ${name}: the environment has no ${name}`)
    variables.set(name, value)
  }
  return variables
}

/** An environment with only the variables of `--env`. `withheld` collects the names of others that were asked for. */
export function listedVariables(
  names: string | undefined,
  all: Readonly<Record<string, string | undefined>>,
): {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly withheld: ReadonlySet<string>
} {
  const listed = readVariables(names, all)
  const withheld = new Set<string>()
  const get = (_: object, name: string): string | undefined => {
    if (!listed.has(name) && Object.hasOwn(all, name)) withheld.add(name)
    return listed.get(name)
  }
  return { env: new Proxy({}, { get }), withheld }
}

/** Replaces `${NAME}` in all texts of a value by the variable's value. Unknown names stay as they are. */
export function withVariables(value: unknown, variables: ReadonlyMap<string, string>): unknown {
  if (variables.size === 0) return value
  if (typeof value === 'string') {
    return value.replaceAll(VARIABLE, (text, name: string) => variables.get(name) ?? text)
  }
  if (Array.isArray(value)) return value.map((each) => withVariables(each, variables))
  if (value === null || typeof value !== 'object') return value
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [name, withVariables(each, variables)]),
  )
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
  return `is the literal text \${${name}}: use --env ${name} to substitute the variable`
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
