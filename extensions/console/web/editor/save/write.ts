import type { WrittenMany } from '#shared/api/common.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import type { Comparable } from '#shared/definitions/comparable.ts'
import { call, type ApiError, type Issue } from '../../shell/api.ts'
import { announce } from '../../shell/live.ts'
import { isObject, asObject } from '#shared/text/json.ts'

/** A definition as the node has it. */
export type StoredDefinition = Comparable & { readonly revision: number }

export type WriteOptions = {
  /** Revision of the definition that was edited; 0 if it is new. Undefined: whatever is there is replaced. */
  readonly ifRevision?: number
  /** The reason, recorded in the history. */
  readonly message?: string
  /** New definitions that are created in the same transaction. */
  readonly others?: readonly Comparable[]
}

/** How long a save waits for gateways, in milliseconds. */
const WAIT_MS = 15_000

/** Checks everything that a save checks, and changes nothing. Throws ApiError. */
export function tryWrite(value: unknown, options: WriteOptions = {}): Promise<WrittenMany> {
  return write('dryRun=true', value, options)
}

/** Saves a definition, and waits until gateways serve it. All pages show it at once. Throws ApiError. */
export async function saveDefinition(
  value: Comparable,
  options: WriteOptions,
): Promise<WrittenMany> {
  const written = await write(`wait=applied&timeoutMs=${WAIT_MS}`, value, options)
  const changes = [value, ...(options.others ?? [])].map(({ kind, name }) => ({ kind, name }))
  announce({ revision: written.revision, changes })
  return written
}

async function write(
  query: string,
  value: unknown,
  { ifRevision, message = '', others = [] }: WriteOptions,
): Promise<WrittenMany> {
  const operation = {
    ...asObject(value),
    op: 'put',
    ...(ifRevision === undefined ? {} : { ifRevision }),
  }
  const created = others.map((each) => ({ ...each, op: 'put', ifRevision: 0 }))
  const json = { operations: [operation, ...created], ...(message === '' ? {} : { message }) }
  return call<WrittenMany>(`POST v1/transactions?${query}`, { json })
}

/** The call writes a list of one. Its issues are about the definition. */
export function extractIssues(error: ApiError): readonly Issue[] {
  return error.issues.map(({ path, message }) => ({
    path: path.replace(/^operations\.0\.?/, ''),
    message,
  }))
}

/** Returns errors that only an editor can detect: a definition's kind and name cannot change. */
export function identityIssues(
  value: unknown,
  { kind, name }: { readonly kind: Kind; readonly name: string | null },
): readonly Issue[] {
  if (!isObject(value)) return [{ path: '', message: 'must have kind, name and spec' }]
  const issues: Issue[] = []
  if (value['kind'] !== kind) issues.push({ path: 'kind', message: `must stay ${kind}` })
  if (name !== null && value['name'] !== name) {
    const message = `must stay "${name}". To rename it, add a new definition and delete this one`
    issues.push({ path: 'name', message })
  }
  return issues
}
