import { CONFIG, type Revision } from '../../../shared/api/config.ts'
import type { ResponseOf } from '../../../shared/api/contract.ts'
import { definitionKey } from '../../../shared/changes.ts'
import { kindOf, type Definition, type Kind } from '../../../shared/definitions/kinds.ts'
import { type Call, type Incoming, rawCall, sendLong } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { seenBy, shownTo, type Sees } from './shown.ts'
import { planRevert } from './revert.ts'
import { planRollback } from './rollback.ts'
import { sliced } from '../../../shared/process/slices.ts'
import { invalidParameter } from '../input.ts'
import { writeCall } from '../write.ts'
import type { HistoryRecord, Origin } from '../../ports.ts'

/** Calls for the history, for diffs between two revisions, and for rollbacks. */
export const HISTORY_CALLS: readonly Call[] = [
  rawCall(CONFIG.getHistory, getHistory),
  rawCall(CONFIG.getDiff, getDiff),
  writeCall(CONFIG.rollBack, planRollback),
  writeCall(CONFIG.revert, planRevert),
]

/** On a node that only this machine can reach, the origin carries no information. */
function isThisMachine({ caller, address }: Origin): boolean {
  return caller === 'local' && (address.startsWith('127.') || address === '::1')
}

async function getHistory(call: Incoming<typeof CONFIG.getHistory>): Promise<void> {
  const { api, request, query } = call
  const { name, limit, before } = query
  const kind = kindOf(query.kind ?? '') ?? undefined
  if (name !== undefined && kind === undefined) throw invalidParameter('name', 'requires kind')
  const { revision } = api.plane.state
  const about = {
    ...(kind === undefined ? {} : { kind }),
    ...(name === undefined ? {} : { name }),
  }
  const page = await historyPage(api, { about, before, limit, sees: seenBy(api, request) })
  await sendLong(call, 'items', page, revision)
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
): Promise<{ readonly items: readonly Revision[]; readonly cursor: number | null }> {
  const items: Revision[] = []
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

async function getDiff(call: Incoming<typeof CONFIG.getDiff>): Promise<void> {
  const { api, request, query } = call
  const { revision } = api.plane.state
  const { from, to = revision } = query
  const before = shownTo(api, request, await configAt(api, from))
  const after = shownTo(api, request, await configAt(api, to))
  await sendLong(call, 'changes', { from, to, changes: await differences(before, after) }, revision)
}

/** Omits revisions that only changed definitions the caller may not see, because their message could reveal them. */
function historyItem(record: HistoryRecord, sees: Sees): readonly Revision[] {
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

type Difference = ResponseOf<typeof CONFIG.getDiff>['changes'][number]

/** The definitions whose content differs. Rewriting a definition without a change does not count. */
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
