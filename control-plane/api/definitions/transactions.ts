import { KIND_NAMES, type DefinitionInput, type Kind } from '../../../shared/definitions/kinds.ts'
import { nameSchema } from '../../../shared/definitions/common.ts'
import { parseDefinitionInSteps } from '../../../shared/definitions/parse.ts'
import { OPERATIONS_PER_TRANSACTION_MAX } from '../../../shared/limits.ts'
import { suggest } from '../../../shared/text/suggest.ts'
import { mayHoldSecrets } from '../../access/seal-definition.ts'
import type { AskedOperation, Operation, WriteResponse } from '../../ports.ts'
import type { ResponseContent } from '../response.ts'
import { runInSlices, sliced } from '../../../shared/process/slices.ts'
import type { FastCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import type { ApiRequest } from '../exchange.ts'
import { Envelope, isRevision } from './envelope.ts'
import type { WritePlan } from './carry-out-write.ts'
import { findRevoked } from './revoked-credentials.ts'
import { sealAll } from './sealing.ts'
import { seenBy } from './shown.ts'
import { writing } from './writes.ts'

/** `POST /v1/transactions`: several writes in one revision, all or nothing. */
export const TRANSACTION_CALLS: readonly FastCall[] = [
  {
    path: '/v1/transactions',
    methods: { post: { need: { right: 'write' }, handle: writing(planTransaction) } },
  },
]

/** The response for a write of many definitions. */
export function manyWritten(written: WriteResponse): ResponseContent {
  const { revision, results, unchanged } = written
  return { status: 200, revision, body: { revision, results, unchanged } }
}

/** Parses a definition from a body. Adds issues to the envelope, and returns null if there are any. */
export async function takeDefinition(
  envelope: Envelope,
  input: unknown,
  at: string,
): Promise<DefinitionInput | null> {
  const parsed = await runInSlices(parseDefinitionInSteps(input, at))
  if (parsed.ok) return parsed.value
  for (const { path, message } of parsed.issues) envelope.issue(path, message)
  return null
}

async function planTransaction(
  api: ApiContext,
  body: unknown,
  request: ApiRequest,
): Promise<WritePlan> {
  const envelope = new Envelope(body, [
    'operations',
    'message',
    'ifConfigRevision',
    'refuseRevoked',
  ])
  const range = { min: 1, max: OPERATIONS_PER_TRANSACTION_MAX }
  const given = envelope.array('operations', range)
  const message = envelope.message()
  const ifConfigRevision = envelope.revision('ifConfigRevision')
  const refusesRevoked = envelope.flag('refuseRevoked')
  const operations: AskedOperation[] = []
  for await (const [at, input] of sliced(given.entries())) {
    const operation = await takeOperation(envelope, input, `operations.${at}`)
    if (operation !== null) operations.push(operation)
    if (envelope.isFull) break
  }
  envelope.finish('INVALID_DEFINITION')
  // Sealing also restores redacted hashes, so it comes first.
  const sealed = await withSealed(api, operations)
  const revoked = refusesRevoked ? await findRevoked(api, sealed, seenBy(api, request)) : []
  for (const issue of revoked) envelope.issue(issue.path, issue.message)
  envelope.finish('INVALID_DEFINITION')
  return {
    action: { type: 'operations', operations: sealed },
    message,
    ifConfigRevision,
    answer: manyWritten,
  }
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

async function takeOperation(
  envelope: Envelope,
  input: unknown,
  at: string,
): Promise<AskedOperation | null> {
  if (input === null || typeof input !== 'object' || Array.isArray(input)) {
    envelope.issue(at, 'must be an object with op, kind and name')
    return null
  }
  const {
    op,
    ifRevision = null,
    ifChanged = false,
    ...rest
  } = input as Readonly<Record<string, unknown>>
  if (ifRevision !== null && !isRevision(ifRevision)) {
    envelope.issue(`${at}.ifRevision`, 'must be a revision: an integer from 0')
    return null
  }
  if (typeof ifChanged !== 'boolean' || (ifChanged && op !== 'put')) {
    envelope.issue(`${at}.ifChanged`, 'must be true or false, and is for puts')
    return null
  }
  if (op === 'put') {
    const definition = await takeDefinition(envelope, rest, at)
    const asked = ifChanged ? { ifChanged } : {}
    return definition === null ? null : { op, definition, ifRevision, ...asked }
  }
  if (op === 'delete') return takeDelete(envelope, { rest, ifRevision, at })
  envelope.issue(`${at}.op`, op === undefined ? 'is required' : 'must be put or delete')
  return null
}

const DELETE_MEMBERS = ['op', 'kind', 'name', 'ifRevision']

function takeDelete(
  envelope: Envelope,
  input: {
    readonly rest: Readonly<Record<string, unknown>>
    readonly ifRevision: number | null
    readonly at: string
  },
): Operation | null {
  const { rest, ifRevision, at } = input
  const { name } = rest
  const isMore = envelope.refuseUnknown(rest, DELETE_MEMBERS, `${at}.`)
  const kind = takeKind(envelope, rest['kind'], `${at}.kind`)
  const parsed = nameSchema.safeParse(name)
  if (!parsed.success) {
    const message = name === undefined ? 'is required' : parsed.error.issues[0]?.message
    envelope.issue(`${at}.name`, message ?? 'is not a name')
    return null
  }
  if (kind === null || isMore) return null
  return { op: 'delete', kind, name: parsed.data, ifRevision }
}

function takeKind(envelope: Envelope, given: unknown, at: string): Kind | null {
  const kind = KIND_NAMES.find((known) => known === given)
  if (kind !== undefined) return kind
  const meant = typeof given === 'string' ? suggest(given, KIND_NAMES) : null
  const hint = meant === null ? '' : `; did you mean "${meant}"?`
  envelope.issue(at, `must be one of ${KIND_NAMES.join(', ')}${hint}`)
  return null
}
