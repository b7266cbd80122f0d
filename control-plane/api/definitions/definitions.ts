import { type DefinitionContracts, definitionContracts } from '#shared/api/definitions.ts'
import type { DefinitionResponse } from '#shared/api/common.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import {
  kindNames,
  toDefinitionInput,
  writerOf,
  type Definition,
  type DefinitionInput,
  type Kind,
} from '#shared/definitions/kinds.ts'
import { StoredDefinition } from '../../base/stored-definition.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { sealSecret } from '#shared/definitions/secrets/seal.ts'
import { callerName } from '../../access/caller.ts'
import { mayHoldSecrets } from '../../access/seal-definition.ts'
import { sendResponse } from '../response.ts'
import { type Call, type IncomingCall, rawCall, sendLong } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { type WriteIntent, type WriteHandler, runWrite } from '../write.ts'
import { patchDefinition } from './merge-patch.ts'
import { parseForCaller } from './parsing.ts'
import { sealAll } from './sealing.ts'
import { findShown, redactorFor, seenBy } from './shown.ts'
import { sliced } from '#shared/process/slices.ts'
import { lazy } from '#shared/base/lazy.ts'
import { invalidParameter } from '../input.ts'
import type { OperationResult } from '../../ports.ts'
import { stagedDefinition } from '../../admission/overlay.ts'
import { withOwner } from '../../admission/expand.ts'

/** One of the concurrent writes to a definition succeeds in each round, so this many clients can patch it at once. */
const PATCH_ATTEMPTS_MAX = 100

/** The calls for the definitions of every kind, such as `/v1/apis` and `/v1/apis/{name}`. */
export const definitionCalls = lazy((): readonly Call[] =>
  kindNames().flatMap((kind) => {
    // `rollouts.ts` serves this path.
    if (kind === 'Rollout') return []
    const contracts = definitionContracts(kind)
    const writes = [
      rawCall(contracts.put, (call) => putDefinition(kind, call)),
      rawCall(contracts.patch, (call) =>
        runWrite(
          call,
          (_call, body) => handlePatch(kind, call, body),
          definitionKey(kind, call.params.name),
        ),
      ),
      rawCall(contracts.delete, (call) => deleteDefinition(kind, call)),
    ]
    return [
      rawCall(contracts.get, (call) => getDefinition(kind, call)),
      ...(writerOf(kind) === null ? writes : []),
      rawCall(contracts.list, (call) => listDefinitions(kind, call)),
    ]
  }),
)

type CallOf<Name extends keyof DefinitionContracts> = IncomingCall<DefinitionContracts[Name]>

/** A precondition for one definition (RFC 9110 13.1). Null: none. A number: its revision, or 0 if it must not exist. */
type Guard = null | 'present' | number

/** The strong validator of a definition is its revision. */
function entityTag(definition: Definition): string {
  return `"${definition.revision}"`
}

function putDefinition(kind: Kind, call: CallOf<'put'>): Promise<void> {
  const { 'If-Match': ifMatch, 'If-None-Match': ifNoneMatch } = call.headers
  if (ifMatch !== undefined && ifNoneMatch !== undefined)
    throw invalidParameter('If-Match', 'cannot be combined with If-None-Match')
  return runWrite(
    call,
    (_call, body) => handlePut(kind, call, body),
    definitionKey(kind, call.params.name),
  )
}

async function handlePut(
  kind: Kind,
  call: CallOf<'put'>,
  body: unknown,
): Promise<WriteIntent<DefinitionResponse>> {
  const {
    api,
    params: { name },
    headers,
  } = call
  const definition = await readDefinition(call, { kind, name }, body)
  const guard = headers['If-None-Match'] === undefined ? parseGuard(headers['If-Match']) : 0
  const ifRevision = await resolveRevisionGuard(api, guard, kind, name)
  const operations = [{ op: 'put', definition, ifRevision }] as const
  return {
    action: { type: 'operations', operations, skipsUnchanged: true },
    hiddenPath: 'operations.0',
    async buildResponse({ revision, results: [result] }) {
      if (result === undefined) throw new RaftwayError('INTERNAL', 'The write returned no result.')
      const written = await writtenAs(call, definition, result)
      return { ...showWritten(call, written), status: result.created ? 201 : 200, revision }
    },
  }
}

/**
 * A PATCH is a GET and a PUT with a revision guard, so it has the rights and rules of both. If another write comes in between, it
 * starts again.
 */
async function handlePatch(
  kind: Kind,
  call: CallOf<'patch'>,
  patch: unknown,
  attempt = 1,
): Promise<WriteIntent<DefinitionResponse>> {
  const {
    api,
    params: { name },
    query,
  } = call
  // A new leader may not have applied the latest version yet.
  await api.plane.node.readBarrier(api.bounds.catchUpMs)
  const retry = attempt < PATCH_ATTEMPTS_MAX && (() => handlePatch(kind, call, patch, attempt + 1))
  const findRevision = () => api.plane.state.find(kind, name)?.revision
  const ifRevision = findRevision() ?? 0
  const definition = await readPatched(kind, call, patch).catch((error: unknown) => {
    if (isRaftwayError(error)) return error
    throw error
  })
  if (retry && (findRevision() ?? 0) !== ifRevision) return retry()
  // A patch that fails now may repeat one that succeeded. A write without operations finds that result.
  const isRefused = definition instanceof RaftwayError
  const operations = isRefused ? [] : ([{ op: 'put', definition, ifRevision }] as const)
  const asked = describePatch(kind, call, patch)
  return {
    action: { type: 'operations', operations, skipsUnchanged: true, asked },
    hiddenPath: 'operations.0',
    ...(retry && { retry }),
    async buildResponse({ revision, results: [result] }) {
      const stored = result && !query.dryRun ? await findWritten(api, result) : null
      if (stored !== null) return { ...showWritten(call, stored), status: 200, revision }
      if (isRefused) throw definition
      if (result === undefined) throw new RaftwayError('INTERNAL', 'The write returned no result.')
      const written = await writtenAs(call, definition, result)
      return { ...showWritten(call, written), status: 200, revision }
    },
  }
}

/** Applies a patch to the definition as the caller sees it. */
async function readPatched(
  kind: Kind,
  { api, request, params: { name }, headers }: CallOf<'patch'>,
  patch: unknown,
): Promise<DefinitionInput> {
  const current: Definition = findShown(api, request, { kind, name })
  const guard = parseGuard(headers['If-Match'])
  if (typeof guard === 'number' && guard !== current.revision) {
    const detail = `${kind} ${name} is at revision ${current.revision}, not ${guard}.`
    throw new RaftwayError('REVISION_CONFLICT', detail, {
      extra: { currentRevision: current.revision },
    })
  }
  const shown = toDefinitionInput(redactorFor(api, request)(current))
  return readDefinition({ api, request }, { kind, name }, patchDefinition(shown, patch))
}

/** Identifies the repeats of a PATCH. Its digest is stored, so secrets are sealed: they could be guessed otherwise. */
function describePatch(
  kind: Kind,
  { api, request, params: { name }, headers }: CallOf<'patch'>,
  patch: unknown,
): string {
  // The response shows more than the request contains, so only the same caller may get it again.
  const caller = callerName(api.authenticator.admitted(request).caller)
  const text = JSON.stringify([caller, kind, name, headers['If-Match'], patch])
  const [key] = mayHoldSecrets({ kind }) ? api.sealKeys : []
  return key === undefined ? text : sealSecret(key, { kind, name, path: '' }, text)
}

/** Validates the body of a PUT, and seals its secrets. */
async function readDefinition(
  call: Pick<IncomingCall, 'api' | 'request'>,
  { kind, name }: { readonly kind: Kind; readonly name: string },
  body: unknown,
): Promise<DefinitionInput> {
  const parsed = await parseForCaller(call, namedBody(body, kind, name), '')
  if (!parsed.ok) {
    const detail = `${kind} ${name} is not valid; nothing was changed.`
    throw new RaftwayError('INVALID_DEFINITION', detail, { issues: parsed.issues })
  }
  const [definition = parsed.value] = await sealAll(call.api, [parsed.value], () => '')
  return definition
}

function showWritten(
  { api, request }: Pick<IncomingCall, 'api' | 'request'>,
  written: StoredDefinition,
) {
  const shown = redactorFor(api, request)(written.value)
  return {
    // A definition without redactions already has its JSON text.
    body: shown === written.value ? Buffer.from(written.text) : shown,
    headers: { ETag: entityTag(written.value) },
  }
}

function deleteDefinition(kind: Kind, call: CallOf<'delete'>): Promise<void> {
  const {
    api,
    request,
    params: { name },
    headers,
  } = call
  if (request.headers['if-none-match'] !== undefined)
    throw invalidParameter('If-None-Match', 'is not allowed on a delete')
  const handler: WriteHandler<typeof call.contract, unknown> = async (_call, body) => {
    if (body !== undefined) {
      throw new RaftwayError('INVALID_REQUEST', 'A delete must not have a body.', {
        issues: [{ path: '', message: 'a delete must not have a body' }],
      })
    }
    const ifRevision = await resolveRevisionGuard(api, parseGuard(headers['If-Match']), kind, name)
    return {
      action: { type: 'operations', operations: [{ op: 'delete', kind, name, ifRevision }] },
      hiddenPath: 'operations.0',
      buildResponse: ({ revision }) => ({ status: 200, revision, body: { kind, name, revision } }),
    }
  }
  return runWrite(call, handler, definitionKey(kind, name))
}

function parseGuard(ifMatch: string | undefined): Guard {
  if (ifMatch === undefined) return null
  return ifMatch === '*' ? 'present' : Number(ifMatch.slice(1, -1))
}

function getDefinition(
  kind: Kind,
  { api, request, response, params, headers }: CallOf<'get'>,
): void {
  const definition: Definition = findShown(api, request, { kind, name: params.name })
  const tag = entityTag(definition)
  sendResponse(response, {
    status: matchesTag(headers['If-None-Match'], tag) ? 304 : 200,
    revision: api.plane.state.revision,
    body: redactorFor(api, request)(definition),
    headers: { ETag: tag },
  })
}

async function listDefinitions(kind: Kind, call: CallOf<'list'>): Promise<void> {
  const { api, request, query } = call
  const { limit } = query
  const labels = query.label.map(parseLabel)
  const { revision } = api.plane.state
  const sees = seenBy(api, request)
  const found: Definition[] = []
  const view = api.plane.state.view(kind)
  for await (const each of sliced(
    query.cursor === undefined ? view : view.after(readCursor(query.cursor)),
  )) {
    if (!sees(each) || !hasLabels(each, labels) || !fitsConsumerFilter(each, query)) continue
    found.push(each)
    if (found.length > limit) break
  }
  const items = found.slice(0, limit)
  const last = items.at(-1)
  const cursor = found.length > limit && last !== undefined ? cursorAfter(last.name) : null
  // A page may have up to a gigabyte, so it is streamed.
  await sendLong(
    call,
    'items',
    { cursor, items: items.values().map(redactorFor(api, request)) },
    revision,
  )
}

/** A missing parameter matches everything. */
function fitsConsumerFilter(
  definition: Definition,
  { plan, enabled }: CallOf<'list'>['query'],
): boolean {
  if (plan === undefined && enabled === undefined) return true
  return (
    definition.kind === 'Consumer' &&
    (plan === undefined || definition.spec.plans?.includes(plan) === true) &&
    (enabled === undefined || String(definition.spec.enabled ?? true) === enabled)
  )
}

/** Turns the body into a whole definition. Kind and name come from the path; the body may repeat them. */
function namedBody(body: unknown, kind: Kind, name: string): unknown {
  if (body === null || typeof body !== 'object' || Array.isArray(body)) {
    const issues = [{ path: '', message: 'must be an object with spec, and labels if any' }]
    throw new RaftwayError('INVALID_DEFINITION', 'The body must be an object.', { issues })
  }
  const given = body as Readonly<Record<string, unknown>>
  const issues = []
  for (const [member, value] of [
    ['kind', kind],
    ['name', name],
  ] as const) {
    if (given[member] === undefined || given[member] === value) continue
    issues.push({ path: member, message: `must be "${value}", as in the path, or omitted` })
  }
  if (issues.length > 0) {
    throw new RaftwayError('INVALID_DEFINITION', 'The body specifies a different definition.', {
      issues,
    })
  }
  return { ...given, kind, name }
}

/**
 * The revision guard of the command. `present` is checked here and not at commit time: if the definition is deleted in between, the
 * write creates it again.
 */
async function resolveRevisionGuard(
  api: ApiContext,
  guard: Guard,
  kind: Kind,
  name: string,
): Promise<number | null> {
  if (guard !== 'present') return guard
  if (api.plane.state.get(kind, name) !== undefined) return null
  // An earlier leader may have created it, and this one may not have applied that yet.
  await api.plane.node.readBarrier(api.bounds.catchUpMs)
  if (api.plane.state.get(kind, name) !== undefined) return null
  throw new RaftwayError('REVISION_CONFLICT', `There is no ${kind} named ${name}.`, {
    extra: { currentRevision: 0 },
  })
}

/** The definition as this put wrote it. A later write may already have changed it. */
async function writtenAs(
  { api, request }: Pick<IncomingCall, 'api' | 'request'>,
  definition: DefinitionInput,
  result: OperationResult,
): Promise<StoredDefinition> {
  const { revision, kind, name } = result
  const current = api.plane.state.find(kind, name)
  if (current?.revision === revision) return current
  const createdRevision = await createdAt(api, result)
  const owned = withOwner(definition, current?.value, api.authenticator.admitted(request).caller)
  return StoredDefinition.written(owned, { revision, createdRevision })
}

/** The revision that created a written definition. Later writes may already have replaced it. */
async function createdAt(api: ApiContext, result: OperationResult): Promise<number> {
  const { revision, kind, name, created } = result
  if (created) return revision
  const { state } = api.plane
  const current = state.get(kind, name)
  if (current !== undefined && current.createdRevision <= revision) return current.createdRevision
  return (await findWritten(api, result))?.value.createdRevision ?? revision
}

/** The version of a definition that a write stored or staged. Null if the history no longer has it. */
async function findWritten(
  { plane: { state } }: ApiContext,
  { revision, kind, name }: OperationResult,
): Promise<StoredDefinition | null> {
  const current = state.find(kind, name)
  if (current?.revision === revision) return current
  if (revision <= state.compactedRevision) return null
  const [record] = await state.history({ after: revision - 1, upTo: revision, limit: 1 })
  const after = record?.changes.find((each) => each.kind === kind && each.name === name)?.after
  if (after) return StoredDefinition.written(toDefinitionInput(after), after)
  const staged = record?.changes
    .flatMap((each) => (each.after ? stagedDefinition(each.after) : []))
    .find((each) => each.kind === kind && each.name === name)
  const createdRevision = current?.value.createdRevision ?? revision
  return staged ? StoredDefinition.written(staged, { revision, createdRevision }) : null
}

function matchesTag(header: string | undefined, tag: string): boolean {
  if (header === undefined) return false
  if (header.trim() === '*') return true
  return header.split(',').some((each) => each.trim().replace(/^W\//, '') === tag)
}

type LabelFilter = { readonly key: string; readonly value: string | null }

function parseLabel(text: string): LabelFilter {
  const at = text.indexOf('=')
  if (at === -1) return { key: text, value: null }
  return { key: text.slice(0, at), value: text.slice(at + 1) }
}

function hasLabels(definition: Definition, filters: readonly LabelFilter[]): boolean {
  if (filters.length === 0) return true
  const labels = definition.labels ?? {}
  return filters.every(({ key, value }) => {
    if (!Object.hasOwn(labels, key)) return false
    return value === null || labels[key] === value
  })
}

function cursorAfter(name: string): string {
  return Buffer.from(`after:${name}`).toString('base64url')
}

function readCursor(text: string): string {
  const plain = Buffer.from(text, 'base64url').toString()
  if (plain.startsWith('after:') && cursorAfter(plain.slice(6)) === text) return plain.slice(6)
  throw invalidParameter('cursor', 'must be a cursor from an earlier response')
}
