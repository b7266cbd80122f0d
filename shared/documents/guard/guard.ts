// Nodes and the Kubernetes controller never compile a tenant's document on their own thread. See README.md.
import { boundsIssue } from '../../definitions/bounds.ts'
import { listDocumentPaths } from '../../definitions/embedded/documents.ts'
import type { CheckResult } from '../../definitions/issues.ts'
import type { DefinitionInput } from '../../definitions/kinds.ts'
import { parseDefinitionInSteps } from '../../definitions/parse.ts'
import { rememberInput } from '../../definitions/text.ts'
import type { Issue } from '../../base/errors.ts'
import { runInSlices } from '../../process/slices.ts'
import { getOwnMember } from '../../text/json.ts'
import {
  DOCUMENTS_MIB_MAX,
  DOCUMENTS_MS_MAX,
  DOCUMENTS_RULES_MS_MAX,
  DOCUMENTS_STEP_MS_MAX,
} from './bounds.ts'
import { Compiler, type Requester } from './compiler.ts'
import type { Limit } from './protocol.ts'

/** Documents that a message lists. */
const LISTED_MAX = 3

const EXCESSES: Readonly<Record<Limit, string>> = {
  time: `more than ${DOCUMENTS_MS_MAX} ms to compile (DOCUMENTS_MS_MAX)`,
  step: `more than ${DOCUMENTS_STEP_MS_MAX} ms without a pause to compile (DOCUMENTS_STEP_MS_MAX)`,
  rules: `more than ${DOCUMENTS_RULES_MS_MAX} ms in the rules of plugins (DOCUMENTS_RULES_MS_MAX)`,
  memory: `more than ${DOCUMENTS_MIB_MAX} MiB of memory to compile (DOCUMENTS_MIB_MAX)`,
}

const COMPILER = new Compiler()

/**
 * Like `parseDefinition`, for a JSON value from a tenant. A definition with documents is validated in another process, and is invalid if
 * it exceeds a limit there. Any other is validated here, in slices. Rejects as `Compiler.compile`.
 */
export async function parseGuarded(
  input: unknown,
  at: string,
  requester: Requester,
): Promise<CheckResult<DefinitionInput>> {
  const paths = listDocumentPaths(getOwnMember(input, 'spec'))
  if (paths.length === 0) return runInSlices(parseDefinitionInSteps(input, at))
  const excess = boundsIssue(input, at)
  if (excess !== null) return { ok: false, issues: [excess] }
  const result = await COMPILER.compile({ text: JSON.stringify(input), at }, requester)
  if (result.type === 'invalid') return { ok: false, issues: result.issues }
  if (result.type === 'exceeded') {
    const { path, message } = describeExcess(result.limit, paths)
    return { ok: false, issues: [{ path: at === '' ? path : `${at}.${path}`, message }] }
  }
  const value: DefinitionInput = JSON.parse(result.text)
  rememberInput(value, result.text)
  return { ok: true, value }
}

/** The documents of a definition share the limits, so none of several can be blamed. */
function describeExcess(limit: Limit, paths: readonly (readonly string[])[]): Issue {
  const [first = '', ...others] = paths.slice(0, LISTED_MAX).map((path) => path.join('.'))
  if (others.length === 0)
    return { path: first, message: `needs ${EXCESSES[limit]}: remove what the API does not use` }
  const listed = [first, ...others, ...(paths.length > LISTED_MAX ? ['…'] : [])].join(', ')
  return {
    path: 'spec',
    message: `has documents (${listed}) that need ${EXCESSES[limit]}: remove what the API does not use, or divide them among several APIs`,
  }
}
