import type { z } from 'zod'
import { CONFIG, deletedSchema, operationSchema } from '../../../shared/api/config.ts'
import type { WrittenMany } from '../../../shared/api/common.ts'
import type { DefinitionInput } from '../../../shared/definitions/kinds.ts'
import { parseDefinitionInSteps } from '../../../shared/definitions/parse.ts'
import { OPERATIONS_PER_TRANSACTION_MAX, ISSUES_MAX } from '../../../shared/limits.ts'
import { mayHoldSecrets } from '../../access/seal-definition.ts'
import { runInSlices, sliced } from '../../../shared/process/slices.ts'
import { type Call, type Incoming, sendLong, rawCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { type WritePlan, runWrite, manyWritten } from '../write.ts'
import { findRevoked } from './revoked-credentials.ts'
import { sealAll } from './sealing.ts'
import { seenBy, shownTo } from './shown.ts'
import { Issues, invalidParameter } from '../input.ts'
import type { AskedOperation } from '../../ports.ts'
import { isObject } from '../../../shared/text/json.ts'

/** Calls that read or write many definitions at once. A write is one revision: all or nothing. */
export const TRANSACTION_CALLS: readonly Call[] = [
  rawCall(CONFIG.transact, (call) => runWrite(call, planTransaction)),
  rawCall(CONFIG.getConfig, async (call) => {
    const { api, request, query } = call
    const { state } = api.plane
    const { revision = state.revision } = query
    const isCurrent = revision === state.revision
    const head = isCurrent ? { revision, hash: state.hash } : { revision }
    const definitions = shownTo(
      api,
      request,
      isCurrent ? state.view() : await state.configAt(revision),
    )
    await sendLong(call, 'definitions', { ...head, definitions }, revision)
  }),
  rawCall(CONFIG.replaceConfig, (call) => runWrite(call, planReplacement)),
]

async function planTransaction(
  { api, request }: Incoming,
  body: unknown = {},
): Promise<WritePlan<WrittenMany>> {
  const { head, items } = await parseBatch(CONFIG.transact.body, body, 'operations', parseOperation)
  // Sealing also restores redacted hashes, so it comes first.
  const operations = await withSealed(api, items)
  if (head.refuseRevoked === true) {
    const issues = new Issues()
    for (const { path, message } of await findRevoked(api, operations, seenBy(api, request)))
      issues.add(path, message)
    issues.finishBody('INVALID_DEFINITION')
  }
  const { message, ifConfigRevision } = head
  return {
    action: { type: 'operations', operations },
    message,
    ifConfigRevision,
    answer: manyWritten,
  }
}

async function planReplacement(
  { api }: Incoming,
  body: unknown = {},
): Promise<WritePlan<WrittenMany>> {
  const { head, items } = await parseBatch(CONFIG.replaceConfig.body, body, 'definitions', parseOne)
  const definitions = await sealAll(api, items, (at) => `definitions.${at}`)
  const { message, ifConfigRevision } = head
  return {
    action: { type: 'replace', definitions },
    message,
    ifConfigRevision,
    answer: manyWritten,
  }
}

/**
 * Validates a body with a long list in `member`. The body may have 64 MiB, so the schema sees only its top level, and
 * the items are parsed in slices. Throws INVALID_DEFINITION with all issues.
 */
async function parseBatch<Head, Item>(
  schema: z.ZodType<Head>,
  body: unknown,
  member: string,
  parseItem: (issues: Issues, input: unknown, at: string) => Promise<Item | null>,
): Promise<{ readonly head: Head; readonly items: readonly Item[] }> {
  if (!isObject(body)) throw invalidParameter('', `must be an object with ${member}`)
  const list: readonly unknown[] = Array.isArray(body[member]) ? body[member] : []
  const top = new Map<string, unknown>()
  for (const name in body) {
    if (top.size > 2 * ISSUES_MAX) break
    const value = body[name]
    top.set(name, typeof value === 'object' && value !== null ? {} : value)
  }
  const isTooLong = list.length > OPERATIONS_PER_TRANSACTION_MAX
  const length = isTooLong ? OPERATIONS_PER_TRANSACTION_MAX + 1 : Math.min(list.length, 1)
  if (Array.isArray(body[member])) top.set(member, Array.from({ length }))
  const issues = new Issues()
  const head = issues.check(schema, Object.fromEntries(top))
  const items: Item[] = []
  for await (const [at, input] of sliced((isTooLong ? [] : list).entries())) {
    if (issues.isFull) break
    const item = await parseItem(issues, input, `${member}.${at}`)
    if (item !== null) items.push(item)
  }
  issues.finishBody('INVALID_DEFINITION')
  return { head: head as Head, items } // There were no issues.
}

async function parseOne(
  issues: Issues,
  input: unknown,
  at: string,
): Promise<DefinitionInput | null> {
  const parsed = await runInSlices(parseDefinitionInSteps(input, at))
  if (parsed.ok) return parsed.value
  for (const { path, message } of parsed.issues) issues.add(path, message)
  return null
}

async function parseOperation(
  issues: Issues,
  input: unknown,
  at: string,
): Promise<AskedOperation | null> {
  if (!isObject(input)) {
    issues.add(at, 'must be an object with op, kind and name')
    return null
  }
  const { op, ifRevision: guard, ifChanged, ...rest } = input
  const head = issues.check(operationSchema, { op, ifRevision: guard, ifChanged }, at)
  if (head === null) return null
  const { ifRevision = null } = head
  if (head.op === 'put') {
    const definition = await parseOne(issues, rest, at)
    return (
      definition && { op: 'put', definition, ifRevision, ...(ifChanged === true && { ifChanged }) }
    )
  }
  if (ifChanged === true)
    issues.add(`${at}.ifChanged`, 'must be true or false, and applies only to puts')
  const deleted = issues.check(deletedSchema, rest, at)
  return deleted && { op: 'delete', ...deleted, ifRevision }
}

/** Returns the operations with sealed secrets. */
async function withSealed(
  api: ApiContext,
  operations: readonly AskedOperation[],
): Promise<readonly AskedOperation[]> {
  const isSecret = (each: AskedOperation): boolean =>
    each.op === 'put' && mayHoldSecrets(each.definition)
  if (!operations.some(isSecret)) return operations
  const places = [...operations.keys()].filter((at) => operations[at]?.op === 'put')
  const definitions = places.flatMap((at) => {
    const operation = operations[at]
    return operation?.op === 'put' ? [operation.definition] : []
  })
  const sealed = await sealAll(api, definitions, (at) => `operations.${places[at] ?? 0}`)
  const byPlace = new Map(places.map((place, at) => [place, sealed[at]]))
  return operations.map((operation, at) => {
    const definition = byPlace.get(at)
    return operation.op === 'delete' || definition === undefined
      ? operation
      : { ...operation, definition }
  })
}
