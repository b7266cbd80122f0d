import { isDeepStrictEqual } from 'node:util'
import { CONFIG, type RegainedCredential, type Revision } from '#shared/api/config.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { parseKind, type Definition, type Kind } from '#shared/definitions/kinds.ts'
import { hasManager } from '#shared/definitions/managed-by.ts'
import { rawCall, sendLong, type Call, type IncomingCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { runInSlices, sliced } from '#shared/process/slices.ts'
import { invalidParameter } from '../input.ts'
import { writeCall, type WriteHandler } from '../write.ts'
import type { HistoryRecord, Origin, WriteResponse } from '../../ports.ts'
import {
  lostCredentials,
  regainedCredentials,
} from '#shared/definitions/consumers/consumer-access.ts'
import { withOpenSecrets } from '../../access/seal-definition.ts'
import { isSame, handleRevert } from './revert.ts'
import { seenBy, shownTo, type Sees } from './shown.ts'
import { findKeptCertificates } from '../../admission/rules/risks.ts'

/** The response lists at most this many withheld credentials. */
const WITHHELD_NAMED_MAX = 1_000

/**
 * `POST /v1/rollback`. With `access: true`, the response lists credentials that are valid again in `access`, and
 * removed ones in `shutOut`. Without it, no credential changes, and `withheld` lists those that would be valid again.
 */
const handleRollback: WriteHandler<typeof CONFIG.rollBack> = async (
  { api, query: { dryRun } },
  body,
) => {
  const { revision, message, ifConfigRevision } = body
  const hasAccess = body.access === true
  await api.plane.node.readBarrier(api.bounds.catchUpMs)
  const then = await api.plane.state.configAt(revision)
  const kept = await keptBy(api, then)
  // Computed before the write: afterwards, no error may hide that the write succeeded.
  const expected = hasAccess && !dryRun ? null : await expectedBy(api, then)
  return {
    action: { type: 'rollback', revision, kept, ...(hasAccess ? { access: true } : {}) },
    message,
    ifConfigRevision,
    async buildResponse(written) {
      const { revision: at, results, unchanged } = written
      const about = hasAccess
        ? (expected ?? (await changedBy(api, written)))
        : { withheld: expected?.access.slice(0, WITHHELD_NAMED_MAX) ?? [] }
      return {
        status: 200,
        revision: at,
        body: { revision: at, results, unchanged, ...about, ...(kept.length > 0 && { kept }) },
      }
    },
  }
}

/** Calls for the history, for diffs between two revisions, and for rollbacks. */
export const HISTORY_CALLS: readonly Call[] = [
  rawCall(CONFIG.getHistory, getHistory),
  rawCall(CONFIG.getDiff, getDiff),
  writeCall(CONFIG.rollBack, handleRollback),
  writeCall(CONFIG.revert, handleRevert),
]

/** On a node that only this machine can reach, the origin carries no information. */
function isThisMachine({ caller, address }: Origin): boolean {
  return caller === 'local' && (address.startsWith('127.') || address === '::1')
}

async function getHistory(call: IncomingCall<typeof CONFIG.getHistory>): Promise<void> {
  const { api, request, query } = call
  const { name, limit, before } = query
  const kind = parseKind(query.kind ?? '') ?? undefined
  if (name !== undefined && kind === undefined) throw invalidParameter('name', 'requires kind')
  const { revision } = api.plane.state
  const { selfService = String((name ?? query.author) !== undefined) } = query
  const about = {
    skipsSelfService: selfService !== 'true',
    ...(kind === undefined ? {} : { kind }),
    ...(name === undefined ? {} : { name }),
  }
  const sees = seenBy(api, request)
  const page = await historyPage(api, { about, before, limit, sees, matches: createMatcher(query) })
  const items = query.effects === 'true' ? page.items : page.items.map(withoutEffects)
  await sendLong(call, 'items', { ...page, items }, revision)
}

function withoutEffects(item: Revision): Revision {
  return { ...item, changes: item.changes.map(({ op, kind, name }) => ({ op, kind, name })) }
}

/** Looks only at what the caller may see of a revision. */
function createMatcher(query: {
  readonly author?: string | undefined
  readonly search?: string | undefined
}): (item: Revision) => boolean {
  const words = query.search?.toLowerCase().match(/\S+/g) ?? []
  return ({ author, message, changes }) => {
    if (query.author !== undefined && query.author !== author) return false
    if (words.length === 0) return true
    const changed = changes.map(({ effect, kind, name }) => `${effect} ${kind}/${name}`)
    const text = [author, message, ...changed].join(' ').toLowerCase()
    return words.every((word) => text.includes(word))
  }
}

/** Limits for further reads when only few of the revisions match, or are visible to the caller. */
const READS_PER_PAGE_MAX = 10
const FURTHER_REVISIONS = 100

type HistoryQuery = {
  readonly about: {
    readonly kind?: Kind
    readonly name?: string
    readonly skipsSelfService: boolean
  }
  readonly before: number | undefined
  readonly limit: number
  readonly sees: Sees
  readonly matches: (item: Revision) => boolean
}

/**
 * A page of revisions with at least one change that the caller may see, newest first. `cursor` is the start of the next
 * page, or null at the end. A page may be short or empty before the end.
 */
async function historyPage(
  api: ApiContext,
  { about, before, limit, sees, matches }: HistoryQuery,
): Promise<{ readonly items: readonly Revision[]; readonly cursor: number | null }> {
  const items: Revision[] = []
  let at = before
  for (let read = 0; read < READS_PER_PAGE_MAX; read++) {
    const range = { ...about, ...(at === undefined ? {} : { before: at }) }
    const size = read === 0 ? limit : Math.max(limit, FURTHER_REVISIONS)
    const records = await api.plane.state.readHistory({ ...range, limit: size + 1 })
    for (const record of records.slice(0, size)) {
      if (items.length === limit) return { items, cursor: at ?? null }
      at = record.revision
      const shown = about.kind === undefined ? withoutRolloutSteps(api, record) : [record]
      items.push(...shown.flatMap((each) => historyItem(each, sees)).filter(matches))
    }
    if (records.length <= size) return { items, cursor: null }
    if (items.length === limit) break
  }
  return { items, cursor: at ?? null }
}

/**
 * Makes a rollout one entry of the history: its end, or its current step. Returns nothing for a revision that only started
 * or advanced a rollout.
 */
function withoutRolloutSteps({ plane }: ApiContext, record: HistoryRecord): HistoryRecord[] {
  const changes = record.changes.filter(({ kind, name, after }) => {
    if (kind !== 'Rollout') return kind !== 'StagedChange'
    if (after?.kind !== 'Rollout') return false
    return (
      after.spec.state !== 'running' || plane.state.get(kind, name)?.revision === after.revision
    )
  })
  return changes.length === 0 && record.changes.length > 0 ? [] : [{ ...record, changes }]
}

async function getDiff(call: IncomingCall<typeof CONFIG.getDiff>): Promise<void> {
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
    changes: seen.map(({ op, kind, name, before }) => ({
      op,
      kind,
      name,
      effect: describeEffect(op, before),
    })),
  }
  return [item]
}

function describeEffect(op: 'put' | 'delete', before: Definition | null) {
  if (op === 'delete') return 'deleted' as const
  return before === null ? ('added' as const) : ('changed' as const)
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

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}

/** Credentials that a rollback makes valid again, and credentials of Consumers that it removes. */
type AccessChange = {
  readonly access: RegainedCredential[]
  readonly shutOut: RegainedCredential[]
}

/** A definition before and after a rollback; null if it does not exist. */
type Pair = { readonly before: Definition | null; readonly after: Definition | null }

/** The keys of the Certificates that a rollback leaves alone. */
function keptBy(
  { plane: { state }, clock }: ApiContext,
  then: readonly Definition[],
): Promise<string[]> {
  const earlier = new Map(
    then.filter(({ kind }) => kind === 'Certificate').map((each) => [each.name, each]),
  )
  const names = new Set([...earlier.values(), ...state.view('Certificate')].map(({ name }) => name))
  const replacements = Array.from(names, (name) => ({
    before: state.get('Certificate', name),
    after: earlier.get(name),
  }))
  return runInSlices(findKeptCertificates(replacements, clock.now()), clock)
}

/** The effect of a rollback on credentials, based on the latest state. */
async function expectedBy(api: ApiContext, then: readonly Definition[]): Promise<AccessChange> {
  const { plane } = api
  const change: AccessChange = { access: [], shutOut: [] }
  const consumers = new Set<string>()
  for await (const after of sliced(then)) {
    if (after.kind === 'Consumer') consumers.add(after.name)
    add(api, change, { before: plane.state.get(after.kind, after.name) ?? null, after })
  }
  for await (const before of sliced(plane.state.view('Consumer'))) {
    if (!consumers.has(before.name)) add(api, change, { before, after: null })
  }
  return change
}

/**
 * The effect of a completed write on credentials. Read from the history, so that a repeated call gets the same
 * response. Null if the revision is no longer available.
 */
async function changedBy(
  api: ApiContext,
  { revision, results }: WriteResponse,
): Promise<AccessChange | { readonly access: null }> {
  const { state } = api.plane
  const change: AccessChange = { access: [], shutOut: [] }
  if (results.length === 0) return change
  if (revision <= state.compactedRevision) return { access: null }
  const [record] = await state.history({ after: revision - 1, upTo: revision, limit: 1 })
  if (record === undefined) return { access: null }
  for (const pair of record.changes) add(api, change, pair)
  return change
}

function add(api: ApiContext, { access, shutOut }: AccessChange, { before, after }: Pair): void {
  if (hasManager(before) || hasManager(after)) return // A rollback leaves them alone.
  access.push(...regainedFrom(api, before, after))
  if (before?.kind !== 'Consumer' || before.revision === after?.revision) return
  const spec = after?.kind === 'Consumer' ? after.spec : null
  const names = lostCredentials(before.spec, spec, api.clock.now())
  shutOut.push(...names.map((name) => ({ consumer: before.name, ...name })))
}

function regainedFrom(
  { clock, sealKeys }: ApiContext,
  before: Definition | null,
  after: Definition | null,
): readonly RegainedCredential[] {
  if (after === null || before?.revision === after.revision) return []
  if (after.kind !== 'Consumer' && after.kind !== 'Secret') return []
  // The same secret looks different after sealing it again or moving it.
  const then = withOpenSecrets(after, sealKeys)
  const current = before === null ? null : withOpenSecrets(before, sealKeys)
  if (then.kind === 'Secret') {
    const value = current?.kind === 'Secret' ? current.spec.value : null
    return isDeepStrictEqual(value, then.spec.value) ? [] : [{ secret: then.name }]
  }
  const spec = current?.kind === 'Consumer' ? current.spec : null
  const names = regainedCredentials(spec, then.spec, clock.now())
  return names.map((name) => ({ consumer: then.name, ...name }))
}
