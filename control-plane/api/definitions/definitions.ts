import type { Request, Response } from 'express'
import { definitionKey } from '../../../shared/changes.ts'
import {
  KIND_NAMES,
  KINDS,
  writerOf,
  type Definition,
  type DefinitionInput,
  type Kind,
} from '../../../shared/definitions/kinds.ts'
import { parseDefinitionInSteps } from '../../../shared/definitions/parse.ts'
import { StoredDefinition } from '../../../shared/definitions/stored.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import { PAGE_ITEMS_DEFAULT } from '../../limits.ts'
import { NAME_CHARS_MAX, PAGE_ITEMS_MAX } from '../../../shared/limits.ts'
import type { OperationResult } from '../../ports.ts'
import { sendResponse, streamResponse, type ResponseContent } from '../response.ts'
import { noteSubject } from '../audit.ts'
import { pathName, type Call, type FastCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import type { ApiRequest, ApiResponse } from '../exchange.ts'
import { Query } from '../bodies/query.ts'
import { CONSISTENCY, finishRead } from './reads.ts'
import { readGuard, type Guard } from './write-options.ts'
import type { WritePlan } from './carry-out-write.ts'
import { sealAll } from './sealing.ts'
import { findShown, redactorFor, seenBy } from './shown.ts'
import { runInSlices, sliced } from '../../../shared/process/slices.ts'
import { runWrite } from './writes.ts'

const LABEL_FILTERS_MAX = 16

/** Calls for single definitions: `/v1/apis/{name}`, and the same for every other kind. */
export const DEFINITION_CALLS: readonly FastCall[] = KIND_NAMES.map((kind) => ({
  path: `/v1/${KINDS[kind].plural}/{name}`,
  methods: {
    get: {
      need: { right: 'read', kind },
      handle: (api, request, response) => getDefinition(api, kind, request, response),
    },
    ...(writerOf(kind) === null && writeMethods(kind)),
  },
}))

function writeMethods(kind: Kind): Pick<FastCall['methods'], 'put' | 'delete'> {
  return {
    put: {
      need: { right: 'write', kind },
      handle: (api, request, response) => putDefinition(api, kind, request, response),
    },
    delete: {
      need: { right: 'write', kind },
      handle: (api, request, response) => deleteDefinition(api, kind, request, response),
    },
  }
}

/** Calls for lists of definitions: `/v1/apis`, and the same for every other kind. */
export const COLLECTION_CALLS: readonly Call[] = KIND_NAMES.map((kind) => ({
  path: `/v1/${KINDS[kind].plural}`,
  methods: {
    get: {
      need: { right: 'read', kind },
      handle: (api, request, response) => listDefinitions(api, kind, request, response),
    },
  },
}))

/** The strong validator of a definition is its revision. */
function entityTag(definition: Definition): string {
  return `"${definition.revision}"`
}

function putDefinition(
  api: ApiContext,
  kind: Kind,
  request: ApiRequest,
  response: ApiResponse,
): Promise<void> {
  const name = pathName(request)
  const guard = readGuard(request)
  noteSubject(request, definitionKey(kind, name))
  return runWrite(api, request, response, async (_api, body): Promise<WritePlan> => {
    const parsed = await runInSlices(parseDefinitionInSteps(namedBody(body, kind, name)))
    if (!parsed.ok) {
      const detail = `${kind} ${name} is not valid; nothing was changed.`
      throw new RaftwayError('INVALID_DEFINITION', detail, { issues: parsed.issues })
    }
    const [definition = parsed.value] = await sealAll(api, [parsed.value], () => '')
    const ifRevision = await revisionOf(api, guard, kind, name)
    return {
      action: { type: 'operations', operations: [{ op: 'put', definition, ifRevision }] },
      message: null,
      ifConfigRevision: null,
      hiddenPath: 'operations.0',
      async answer({ results }): Promise<ResponseContent> {
        const [result] = results
        if (result === undefined)
          throw new RaftwayError('INTERNAL', 'The write returned no result.')
        const written = await writtenAs(api, definition, result)
        const shown = redactorFor(api, request)(written.value)
        return {
          status: result.created ? 201 : 200,
          revision: result.revision,
          // An unchanged definition already has its JSON text.
          body: shown === written.value ? Buffer.from(written.text) : shown,
          headers: { ETag: entityTag(written.value) },
        }
      },
    }
  })
}

function deleteDefinition(
  api: ApiContext,
  kind: Kind,
  request: ApiRequest,
  response: ApiResponse,
): Promise<void> {
  const name = pathName(request)
  const guard = readGuard(request)
  if (guard === 'absent') {
    const issues = [{ path: 'If-None-Match', message: 'has no meaning on a delete' }]
    throw new RaftwayError('INVALID_REQUEST', 'If-None-Match has no meaning on a delete.', {
      issues,
    })
  }
  noteSubject(request, definitionKey(kind, name))
  return runWrite(api, request, response, async (_api, body): Promise<WritePlan> => {
    if (body !== undefined) {
      throw new RaftwayError('INVALID_REQUEST', 'A delete takes no body.', {
        issues: [{ path: '', message: 'a delete takes no body' }],
      })
    }
    const ifRevision = await revisionOf(api, guard, kind, name)
    return {
      action: { type: 'operations', operations: [{ op: 'delete', kind, name, ifRevision }] },
      message: null,
      ifConfigRevision: null,
      hiddenPath: 'operations.0',
      answer: ({ revision }) => ({ status: 200, revision, body: { kind, name, revision } }),
    }
  })
}

async function getDefinition(
  api: ApiContext,
  kind: Kind,
  request: ApiRequest,
  response: ApiResponse,
): Promise<void> {
  const name = pathName(request)
  const query = new Query(request.url, [CONSISTENCY])
  await finishRead(api, query)
  const { revision } = api.plane.state
  const definition: Definition = findShown(api, request, { kind, name })
  const tag = entityTag(definition)
  if (matchesTag(request.headers['if-none-match'], tag)) {
    response.setHeader('Raftway-Revision', revision)
    response.setHeader('ETag', tag)
    response.statusCode = 304
    response.end()
    return
  }
  sendResponse(response, {
    status: 200,
    revision,
    body: redactorFor(api, request)(definition),
    headers: { ETag: tag },
  })
}

async function listDefinitions(
  api: ApiContext,
  kind: Kind,
  request: Request,
  response: Response,
): Promise<void> {
  const filters = kind === 'Consumer' ? ['plan', 'enabled'] : []
  const query = new Query(request.url, ['limit', 'cursor', 'label', CONSISTENCY, ...filters])
  const limit = query.integer('limit', { min: 1, max: PAGE_ITEMS_MAX }) ?? PAGE_ITEMS_DEFAULT
  const after = readCursor(query)
  const labels = query.all('label', LABEL_FILTERS_MAX).map(parseLabel)
  const fits = consumerFilter(query)
  await finishRead(api, query)
  const { revision } = api.plane.state
  const sees = seenBy(api, request)
  const found: Definition[] = []
  const view = api.plane.state.view(kind)
  for await (const definition of sliced(after === null ? view : view.after(after))) {
    if (!sees(definition) || !hasLabels(definition, labels) || !fits(definition)) continue
    found.push(definition)
    if (found.length > limit) break
  }
  const items = found.slice(0, limit)
  const last = items.at(-1)
  const cursor = found.length > limit && last !== undefined ? cursorAfter(last.name) : null
  // A page may have up to a gigabyte, so it is streamed.
  const shown = items.values().map(redactorFor(api, request))
  await streamResponse(response, { revision, head: { cursor }, member: 'items', items: shown })
}

/** Filter for Consumers by plan and by enabled state. A missing parameter matches everything. */
function consumerFilter(query: Query): (definition: Definition) => boolean {
  const plan = query.text('plan', NAME_CHARS_MAX)
  const enabled = query.oneOf('enabled', ['true', 'false'])
  if (plan === undefined && enabled === undefined) return () => true
  return (definition) =>
    definition.kind === 'Consumer' &&
    (plan === undefined || definition.spec.plans?.includes(plan) === true) &&
    (enabled === undefined || String(definition.spec.enabled ?? true) === enabled)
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
    issues.push({ path: member, message: `must be "${value}", as in the path, or left out` })
  }
  if (issues.length > 0) {
    throw new RaftwayError('INVALID_DEFINITION', 'The body names another definition.', { issues })
  }
  return { ...given, kind, name }
}

/**
 * The revision guard of the command. `present` is checked here and not at the commit: if the definition is deleted in
 * between, the write creates it again.
 */
async function revisionOf(
  api: ApiContext,
  guard: Guard,
  kind: Kind,
  name: string,
): Promise<number | null> {
  if (guard === 'absent') return 0
  if (guard !== 'present') return guard
  if (api.plane.state.get(kind, name) !== undefined) return null
  // An earlier leader may have created it, and this one may not have applied that yet.
  await api.plane.readBarrier(api.bounds.catchUpMs)
  if (api.plane.state.get(kind, name) !== undefined) return null
  throw new RaftwayError('REVISION_CONFLICT', `There is no ${kind} named ${name}.`, {
    extra: { currentRevision: 0 },
  })
}

/** The definition as this put wrote it. A later write may already have changed it. */
async function writtenAs(
  api: ApiContext,
  definition: DefinitionInput,
  result: OperationResult,
): Promise<StoredDefinition> {
  const { revision, kind, name } = result
  const current = api.plane.state.find(kind, name)
  if (current?.revision === revision) return current
  const createdRevision = await createdAt(api, result)
  return StoredDefinition.written(definition, { revision, createdRevision })
}

/** The revision that created a written definition. Later writes may already have replaced it. */
async function createdAt(api: ApiContext, result: OperationResult): Promise<number> {
  const { revision, kind, name, created } = result
  if (created) return revision
  const { state } = api.plane
  const current = state.get(kind, name)
  if (current !== undefined && current.createdRevision <= revision) return current.createdRevision
  if (revision <= state.compactedRevision) return revision
  const [record] = await state.history({ after: revision - 1, upTo: revision, limit: 1 })
  const change = record?.changes.find((each) => each.kind === kind && each.name === name)
  return change?.after?.createdRevision ?? revision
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

function readCursor(query: Query): string | null {
  const text = query.text('cursor')
  if (text === undefined) return null
  const plain = Buffer.from(text, 'base64url').toString()
  if (plain.startsWith('after:') && cursorAfter(plain.slice(6)) === text) return plain.slice(6)
  query.issue('cursor', 'must be the cursor of an earlier answer')
  return null
}
