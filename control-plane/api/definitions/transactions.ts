import type { z } from 'zod'
import { CONFIG, deletedSchema, operationSchema } from '#shared/api/config.ts'
import type { WrittenMany } from '#shared/api/common.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { ISSUES_MAX, OPERATIONS_PER_TRANSACTION_MAX } from '#shared/base/bounds.ts'
import { mayHoldSecrets, withOpenSecrets } from '../../access/seal-definition.ts'
import { sliced } from '#shared/process/slices.ts'
import { rawCall, sendLong, type Call, type IncomingCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { manyWritten, runWrite, type WriteIntent } from '../write.ts'
import { invalidParameter, Issues } from '../input.ts'
import type { RequestedOperation } from '../../ports.ts'
import { isObject } from '#shared/text/json.ts'
import {
  credentialTerms,
  type CredentialTerm,
} from '#shared/definitions/consumers/consumer-access.ts'
import type { Issue } from '#shared/base/errors.ts'
import { parseForCaller } from './parsing.ts'
import { sealAll } from './sealing.ts'
import { seenBy, shownTo, type Sees } from './shown.ts'

/** Revisions in one read of the history. */
const PAGE_REVISIONS = 100

const REMEDY = 'omit it, or use --access to restore it'
const REVOKED = `was revoked or rotated in the cluster: ${REMEDY}`
const UNKNOWN = `may have been revoked in a revision that is no longer in the history: ${REMEDY}`

/** Calls that read or write many definitions at once. A write is one revision: all or nothing. */
export const TRANSACTION_CALLS: readonly Call[] = [
  rawCall(CONFIG.transact, (call) =>
    runWrite(
      call,
      async (_call, body = {}) => (await readTransaction(call, body, CONFIG.transact.body)).intent,
    ),
  ),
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
  rawCall(CONFIG.replaceConfig, (call) => runWrite(call, replaceConfig)),
]

/** Plans the operations in a body. `head` has its other members. Throws INVALID_DEFINITION with all issues. */
export async function readTransaction<Head extends z.output<typeof CONFIG.transact.body>>(
  call: Pick<IncomingCall, 'api' | 'request'>,
  body: unknown,
  schema: z.ZodType<Head>,
): Promise<{ readonly intent: WriteIntent<WrittenMany>; readonly head: Head }> {
  const { api, request } = call
  const { head, items } = await parseOperations(call, schema, body)
  // Sealing also restores redacted hashes, so it comes first.
  const operations = await withSealed(api, items)
  if (head.refuseRevoked === true) {
    const issues = new Issues()
    for (const { path, message } of await findRevoked(api, operations, seenBy(api, request)))
      issues.add(path, message)
    issues.finishBody('INVALID_DEFINITION')
  }
  const { message, ifConfigRevision } = head
  const action = { type: 'operations', operations } as const
  return { intent: { action, message, ifConfigRevision, buildResponse: manyWritten }, head }
}

async function replaceConfig(
  call: Pick<IncomingCall, 'api' | 'request'>,
  body: unknown = {},
): Promise<WriteIntent<WrittenMany>> {
  const { head, items } = await parseBatch(
    CONFIG.replaceConfig.body,
    body,
    'definitions',
    (...item) => parseOne(call, ...item),
  )
  const definitions = await sealAll(call.api, items, (at) => `definitions.${at}`)
  const { message, ifConfigRevision } = head
  return {
    action: { type: 'replace', definitions },
    message,
    ifConfigRevision,
    buildResponse: manyWritten,
  }
}

/** Validates a body with `operations`. `head` has its other members. Throws INVALID_DEFINITION with all issues. */
export function parseOperations<Head>(
  call: Pick<IncomingCall, 'api' | 'request'>,
  schema: z.ZodType<Head>,
  body: unknown,
): Promise<{ readonly head: Head; readonly items: readonly RequestedOperation[] }> {
  return parseBatch(schema, body, 'operations', (...item) => parseOperation(call, ...item))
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
    const isShortList = Array.isArray(value) && value.length <= ISSUES_MAX
    top.set(name, typeof value === 'object' && value !== null && !isShortList ? {} : value)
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
  call: Pick<IncomingCall, 'api' | 'request'>,
  issues: Issues,
  input: unknown,
  at: string,
): Promise<DefinitionInput | null> {
  const parsed = await parseForCaller(call, input, at)
  if (parsed.ok) return parsed.value
  for (const { path, message } of parsed.issues) issues.add(path, message)
  return null
}

/** Validates one operation of a transaction. Returns null if it has added issues. */
async function parseOperation(
  call: Pick<IncomingCall, 'api' | 'request'>,
  issues: Issues,
  input: unknown,
  at: string,
): Promise<RequestedOperation | null> {
  if (!isObject(input)) {
    issues.add(at, 'must be an object with op, kind and name')
    return null
  }
  const { op, ifRevision: guard, ifChanged, ...rest } = input
  const head = issues.check(operationSchema, { op, ifRevision: guard, ifChanged }, at)
  if (head === null) return null
  const { ifRevision = null } = head
  if (head.op === 'put') {
    const definition = await parseOne(call, issues, rest, at)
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
  operations: readonly RequestedOperation[],
): Promise<readonly RequestedOperation[]> {
  const isSecret = (each: RequestedOperation): boolean =>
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

/** A credential that a write would add to a Consumer, or whose life it would extend. */
type Addition = {
  readonly path: string
  readonly secret: string
  /** When it stops working without the write, in milliseconds since 1970. Never in the past. */
  readonly currentEndMs: number
}

type ChangedDefinition = {
  readonly createdRevision: number
  readonly additions: readonly Addition[]
}

/**
 * Finds credentials in a transaction that an existing Consumer once had, and that were revoked, disabled or rotated since. New
 * credentials are distinguished from revoked ones by the history. If it no longer covers the whole life of the Consumer, each added
 * credential is an issue. Call it on the leader.
 */
async function findRevoked(
  api: ApiContext,
  operations: readonly RequestedOperation[],
  sees: Sees,
): Promise<readonly Issue[]> {
  const changed = await changedConsumers(api, operations, sees)
  const { state } = api.plane
  const issues = new Map<string, string>()
  let after = state.revision
  for (const { createdRevision, additions } of changed.values()) {
    if (createdRevision >= state.compactedRevision) after = Math.min(after, createdRevision)
    else for (const { path } of additions) issues.set(path, UNKNOWN)
  }
  for (const upTo = state.revision; after < upTo; after += PAGE_REVISIONS) {
    const records = await state.history({ after, upTo, limit: PAGE_REVISIONS })
    for (const { before } of records.flatMap(({ changes }) => changes)) {
      if (before?.kind !== 'Consumer') continue
      const additions = changed.get(before.name)?.additions ?? []
      const earlier = additions.length === 0 ? [] : collectTerms(api, before)
      for (const { path, secret, currentEndMs } of additions) {
        if (earlier.some((each) => each.secret === secret && each.endMs > currentEndMs))
          issues.set(path, REVOKED)
      }
    }
  }
  return [...issues].map(([path, message]) => ({ path, message }))
}

async function changedConsumers(
  api: ApiContext,
  operations: readonly RequestedOperation[],
  sees: Sees,
): Promise<ReadonlyMap<string, ChangedDefinition>> {
  const { plane, bounds, clock } = api
  const changed = new Map<string, ChangedDefinition>()
  let caughtUp: Promise<unknown> | null = null
  for await (const [at, operation] of sliced(operations.entries())) {
    if (operation.op !== 'put' || operation.definition.kind !== 'Consumer') continue
    const { name, spec } = operation.definition
    if (spec.credentials === undefined) continue
    // A new leader may not have applied the revocation yet.
    await (caughtUp ??= plane.node.readBarrier(bounds.catchUpMs))
    const current = plane.state.get('Consumer', name)
    // A write to another team's Consumer is rejected later, and this check must not leak anything about it.
    if (current?.kind !== 'Consumer' || !sees(current)) continue
    const ends = new Map(collectTerms(api, current).map(({ secret, endMs }) => [secret, endMs]))
    const additions = collectTerms(api, operation.definition).flatMap(({ path, secret, endMs }) => {
      const currentEndMs = Math.max(clock.now(), ends.get(secret) ?? 0)
      return endMs > currentEndMs
        ? [{ path: `operations.${at}.${path}`, secret, currentEndMs }]
        : []
    })
    if (additions.length > 0)
      changed.set(name, { createdRevision: current.createdRevision, additions })
  }
  return changed
}

function collectTerms(
  { sealKeys }: ApiContext,
  consumer: DefinitionInput & { readonly kind: 'Consumer' },
): readonly CredentialTerm[] {
  return credentialTerms(withOpenSecrets(consumer, sealKeys).spec)
}
