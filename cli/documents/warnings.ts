import type { DefinitionInput } from '../../shared/definitions/kinds.ts'
import type { Issue } from '../../shared/errors.ts'
import { certificateWarnings } from '../../shared/definitions/certificate-checks.ts'
import { documentIssues } from '../../shared/definitions/document-issues.ts'
import { documentsIn } from '../../shared/openapi/documents.ts'
import { withPart } from '../../shared/openapi/foreign-documents.ts'

/** Names of environment variables. Web pages and scripts use `${name}` for their own purposes. */
const VARIABLE = /\$\{([A-Z][A-Z0-9_]*)\}/

/**
 * Finds text that is valid but probably a mistake: `${HOST}` that nothing replaces, paths in the syntax of other
 * gateways, tolerated flaws of OpenAPI documents, and certificates that clients would reject.
 */
export function warningsOf(definition: DefinitionInput): readonly Issue[] {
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
