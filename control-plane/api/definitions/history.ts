import type { Request, Response } from 'express'
import { definitionKey } from '../../../shared/changes.ts'
import {
  KIND_NAMES,
  kindOf,
  type Definition,
  type Kind,
} from '../../../shared/definitions/kinds.ts'
import { PAGE_ITEMS_DEFAULT } from '../../limits.ts'
import { NAME_CHARS_MAX, PAGE_ITEMS_MAX } from '../../../shared/limits.ts'
import type { Need } from '../../access/rights.ts'
import type { HistoryRecord, Origin } from '../../ports.ts'
import { streamResponse } from '../response.ts'
import type { Call, RequestLine } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { parametersOf, Query, type IntegerRange } from '../bodies/query.ts'
import { CONSISTENCY, finishRead } from './reads.ts'
import { seenBy, shownTo, type Sees } from './shown.ts'
import { planRevert } from './revert.ts'
import { planRollback } from './rollback.ts'
import { sliced } from '../../../shared/process/slices.ts'
import { writing } from './writes.ts'

/** Calls for the history, for differences between two revisions, and for going back. */
export const HISTORY_CALLS: readonly Call[] = [
  { path: '/v1/history', methods: { get: { need: needOfHistory, handle: getHistory } } },
  { path: '/v1/diff', methods: { get: { need: { right: 'read' }, handle: getDiff } } },
  {
    path: '/v1/rollback',
    methods: { post: { need: { right: 'rollback' }, handle: writing(planRollback) } },
  },
  {
    path: '/v1/revert',
    methods: { post: { need: { right: 'write' }, handle: writing(planRevert) } },
  },
]

const REVISION: IntegerRange = { min: 0, max: Number.MAX_SAFE_INTEGER }

/** On a node that only this machine can reach, the origin says nothing. */
function isThisMachine({ caller, address }: Origin): boolean {
  return caller === 'local' && (address.startsWith('127.') || address === '::1')
}

/** With a kind in the query, the right to read that kind is enough. */
function needOfHistory(request: RequestLine): Need {
  const text = parametersOf(request.url).get('kind')
  const kind = text === null ? null : kindOf(text)
  return kind === null ? { right: 'read' } : { right: 'read', kind }
}

async function getHistory(api: ApiContext, request: Request, response: Response): Promise<void> {
  const query = new Query(request.url, ['kind', 'name', 'limit', 'before', CONSISTENCY])
  const kind = readKind(query)
  const name = query.text('name', NAME_CHARS_MAX)
  if (name !== undefined && kind === undefined) query.issue('name', 'needs kind beside it')
  const limit = query.integer('limit', { min: 1, max: PAGE_ITEMS_MAX }) ?? PAGE_ITEMS_DEFAULT
  const before = query.integer('before', REVISION)
  await finishRead(api, query)
  const { revision } = api.plane.state
  const about = {
    ...(kind === undefined ? {} : { kind }),
    ...(name === undefined ? {} : { name }),
  }
  const page = await historyPage(api, { about, before, limit, sees: seenBy(api, request) })
  const { items, cursor } = page
  await streamResponse(response, { revision, head: { cursor }, member: 'items', items })
}

/** Limits for further reads when the caller may see only few of the revisions. */
const READS_PER_PAGE_MAX = 10
const FURTHER_REVISIONS = 100

type HistoryQuery = {
  readonly about: { readonly kind?: Kind; readonly name?: string }
  readonly before: number | undefined
  readonly limit: number
  readonly sees: Sees
}

/**
 * A page of revisions with at least one change that the caller may see, newest first. `cursor` is the start of the next
 * page, or null at the end. A page may be short or empty before the end.
 */
async function historyPage(
  api: ApiContext,
  { about, before, limit, sees }: HistoryQuery,
): Promise<{ readonly items: readonly object[]; readonly cursor: number | null }> {
  const items: object[] = []
  let at = before
  for (let read = 0; read < READS_PER_PAGE_MAX; read++) {
    const range = { ...about, ...(at === undefined ? {} : { before: at }) }
    const size = read === 0 ? limit : Math.max(limit, FURTHER_REVISIONS)
    const records = await api.plane.state.historyOf({ ...range, limit: size + 1 })
    for (const record of records.slice(0, size)) {
      if (items.length === limit) return { items, cursor: at ?? null }
      at = record.revision
      items.push(...historyItem(record, sees))
    }
    if (records.length <= size) return { items, cursor: null }
    if (items.length === limit) break
  }
  return { items, cursor: at ?? null }
}

async function getDiff(api: ApiContext, request: Request, response: Response): Promise<void> {
  const query = new Query(request.url, ['from', 'to', CONSISTENCY])
  const from = query.integer('from', REVISION)
  if (from === undefined && query.text('from') === undefined) query.issue('from', 'is required')
  const wantedTo = query.integer('to', REVISION)
  await finishRead(api, query)
  const { revision } = api.plane.state
  const to = wantedTo ?? revision
  const before = shownTo(api, request, await configAt(api, from ?? 0))
  const after = shownTo(api, request, await configAt(api, to))
  await streamResponse(response, {
    revision,
    head: { from, to },
    member: 'changes',
    items: await differences(before, after),
  })
}

function readKind(query: Query): Kind | undefined {
  const text = query.text('kind')
  if (text === undefined) return undefined
  const kind = kindOf(text)
  if (kind === null) query.issue('kind', `must be one of ${KIND_NAMES.join(', ')}`)
  return kind ?? undefined
}

/** Omits revisions that only changed definitions the caller may not see, because their message could reveal them. */
function historyItem(record: HistoryRecord, sees: Sees): readonly object[] {
  const { revision, atMs, author, origin, message, changes } = record
  const seen = changes.filter(
    ({ before, after }) => (before !== null && sees(before)) || (after !== null && sees(after)),
  )
  if (seen.length === 0 && changes.length > 0) return []
  const item = {
    revision,
    at: new Date(atMs).toISOString(),
    author,
    ...(origin === undefined || isThisMachine(origin) ? {} : { origin }),
    message,
    changes: seen.map(({ op, kind, name }) => ({ op, kind, name })),
  }
  return [item]
}

async function configAt(api: ApiContext, revision: number): Promise<Iterable<Definition>> {
  const { state } = api.plane
  return revision === state.revision ? state.view() : state.configAt(revision)
}

type Difference = {
  readonly op: 'added' | 'changed' | 'removed'
  readonly kind: Kind
  readonly name: string
  readonly before?: Definition
  readonly after?: Definition
}

/** The definitions whose content differs. Rewriting a definition without a change is no difference. */
async function differences(
  before: Iterable<Definition>,
  after: Iterable<Definition>,
): Promise<Difference[]> {
  const found: Difference[] = []
  const old = new Map<string, Definition>()
  for await (const each of sliced(before)) old.set(definitionKey(each.kind, each.name), each)
  for await (const definition of sliced(after)) {
    const { kind, name } = definition
    const key = definitionKey(kind, name)
    const was = old.get(key)
    old.delete(key)
    if (was === undefined) found.push({ op: 'added', kind, name, after: definition })
    else if (!isSame(was, definition)) {
      found.push({ op: 'changed', kind, name, before: was, after: definition })
    }
  }
  for (const definition of old.values()) {
    const { kind, name } = definition
    found.push({ op: 'removed', kind, name, before: definition })
  }
  return found.sort((a, b) => compare(definitionKey(a.kind, a.name), definitionKey(b.kind, b.name)))
}

function isSame(a: Definition, b: Definition): boolean {
  if (a.revision === b.revision && a.createdRevision === b.createdRevision) return true
  return (
    JSON.stringify(a.spec) === JSON.stringify(b.spec) &&
    JSON.stringify(a.labels ?? {}) === JSON.stringify(b.labels ?? {})
  )
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}
