import { BoundedMap } from '#shared/base/bounded-map.ts'
import { runInSlices } from '#shared/process/slices.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import type { RoutingTable } from '#shared/routing/table.ts'
import type { Scan, ScanSummary, ScanRows } from '../store/scans.ts'
import type { StoreClient } from '../store/store-client.ts'
import type { Selection } from '../store/traffic-query.ts'
import { listLostChecks } from '#shared/routing/lost-checks.ts'
import {
  judgeService,
  loosenedCheck,
  newRefusal,
  refusalAt,
  unknown,
  resolveVisits,
  type Sender,
  type Verdict,
  type Visit,
} from './checks.ts'
import { findConcerns } from './concerns.ts'
import { isShown, newDestination } from './destinations.ts'
import { listCharges, isCovered, type Burst, type Charge } from './limits.ts'
import type { Proposal } from './proposal.ts'
import {
  GroupTables,
  RequestClasses,
  matchRoutes,
  buildRequestView,
  type Move,
  type RequestClass,
} from './request-classes.ts'

/** Rows of one scan that a node reads. The effect on further requests is unknown. */
const ROWS_MAX = 2_000_000
/** Judgements that are kept, because a sender has a row for each time slot. */
const EVALUATIONS_MAX = 50_000

/** The requests that a finding is about. */
export type Subject = Pick<RequestClass, 'api' | 'pattern' | 'examples'> & {
  readonly group: string | null
  readonly consumer: string | null
  readonly service: string | null
}

/** What a node finds in its own records. The node that was called adds up the findings of all. */
export type Finding =
  | { readonly type: 'total'; readonly requests: number }
  | {
      readonly type: 'effect'
      readonly requests: number
      readonly verdict: Verdict
      readonly subject: Subject
    }
  | (Burst & {
      readonly type: 'charge'
      readonly subject: Subject
      readonly charge: Pick<Charge, 'title' | 'counting'> & { readonly isNew: boolean }
      readonly key: string
      readonly slotMs: number
      /** Whether these requests got 429 already. */
      readonly wasLimited: boolean
    })
  | { readonly type: 'route'; readonly api: string; readonly at: number }
  | {
      readonly type: 'key'
      readonly consumer: string
      readonly key: string
      readonly lastMs: number
    }

/** The records of one node that a call is about. `hasAddresses`: it stores whole client addresses. */
export type Records = {
  readonly store: StoreClient
  readonly selection: Selection
  readonly hasAddresses: boolean
}

/** The subject of findings about requests that were not examined. */
const NO_SUBJECT: Subject = {
  api: null,
  group: null,
  consumer: null,
  service: null,
  pattern: '',
  examples: [],
}

/** The verdict for requests beyond a bound. */
export const TOO_MANY = unknown('there are too many to examine; choose a shorter time range')

/**
 * Finds what a proposal would do to the recorded requests, in two scans. The first routes each distinct request through both tables.
 * The second finds the senders of those that the change may concern.
 */
export async function* findImpact(
  { store, selection, hasAddresses }: Records,
  proposal: Proposal,
): AsyncGenerator<readonly Finding[]> {
  await using paths = await openScan(store, { ...selection, type: 'paths' })
  const classes = new RequestClasses(proposal)
  const indexes = new Int32Array(Math.min(paths.rows, ROWS_MAX))
  let [at, unread] = [0, paths.requests]
  function* classify(rows: readonly ScanRows['paths'][]): Generator<undefined, void> {
    for (const row of rows) {
      indexes[at++] = yield* classes.add(row)
      unread -= row[0]
      yield
    }
  }
  for await (const rows of paths.pages()) await runInSlices(classify(rows))
  const { concerned, ...how } = await runInSlices(findConcerns(proposal, classes.list))
  if (concerned.size > 0) {
    await using callers = await openScan(store, {
      ...selection,
      ...how,
      type: 'callers',
      paths: paths.id,
      byClient: how.byClient && hasAddresses,
      classes: await runInSlices(only(indexes, concerned)),
    })
    const evaluator = new Evaluator(proposal, classes.list, how.slotMs)
    unread += callers.requests
    for await (const rows of callers.pages()) {
      for (const [requests] of rows) unread -= requests
      yield await runInSlices(evaluator.findings(rows))
    }
  }
  yield [{ type: 'total', requests: paths.requests }]
  if (unread > 0)
    yield [{ type: 'effect', requests: unread, verdict: TOO_MANY, subject: NO_SUBJECT }]
}

/** Finds the routes that the recorded requests may match now. */
export async function* findUsedRoutes(
  { store, selection }: Records,
  table: RoutingTable,
): AsyncGenerator<readonly Finding[]> {
  await using paths = await openScan(store, { ...selection, type: 'paths' }, Infinity)
  const tables = new GroupTables(table)
  const seen = new Set<object>()
  function* find(rows: readonly ScanRows['paths'][]): Generator<undefined, readonly Finding[]> {
    const found: Finding[] = []
    for (const row of rows) {
      for (const route of matchRoutes(yield* tables.of(row[1]), buildRequestView(row))) {
        if (route === null || seen.has(route)) continue
        seen.add(route)
        found.push({ type: 'route', api: route.api, at: route.at })
      }
      yield
    }
    return found
  }
  yield [{ type: 'total', requests: paths.requests }]
  for await (const rows of paths.pages()) yield await runInSlices(find(rows))
}

/** Finds when each credential was last used. */
export async function* findKeys({ store, selection }: Records): AsyncGenerator<readonly Finding[]> {
  await using keys = await openScan(store, { ...selection, type: 'keys' }, Infinity)
  for await (const rows of keys.pages())
    yield rows.map(([, consumer, key, lastMs]) => ({ type: 'key', consumer, key, lastMs }))
}

async function openScan<T extends keyof ScanRows>(
  store: StoreClient,
  scan: Scan & { readonly type: T },
  rowsMax = ROWS_MAX,
): Promise<ScanSummary & AsyncDisposable & { pages(): AsyncGenerator<readonly ScanRows[T][]> }> {
  const scanned = await store.call('scan', scan)
  const { id } = scanned
  return {
    ...scanned,
    async *pages() {
      for (let from = 0; from < Math.min(scanned.rows, rowsMax);) {
        // The store has written the columns of this type of scan.
        const rows = JSON.parse(await store.call('readScan', { id, from })) as ScanRows[T][]
        if (rows.length === 0) return
        from += rows.length
        yield rows
      }
    },
    // A store that has restarted has no temporary tables.
    [Symbol.asyncDispose]: async () => void (await store.call('dropScan', id).catch(() => {})),
  }
}

function* only(indexes: Int32Array, wanted: ReadonlySet<number>): Generator<undefined, Int32Array> {
  for (let at = 0; at < indexes.length; at++) {
    if (!wanted.has(indexes[at] ?? -1)) indexes[at] = -1
    if (at % 10_000 === 0) yield
  }
  return indexes
}

type Judgement = {
  readonly verdicts: readonly Verdict[]
  readonly charges: readonly (Charge & { readonly isNew: boolean })[]
}

/** Turns the senders of each class into findings. */
class Evaluator {
  readonly #proposal: Proposal
  readonly #classes: readonly RequestClass[]
  readonly #slotMs: number
  readonly #verdict = new BoundedMap<string, Judgement>(EVALUATIONS_MAX)

  constructor(proposal: Proposal, classes: readonly RequestClass[], slotMs: number | null) {
    this.#proposal = proposal
    this.#classes = classes
    this.#slotMs = slotMs ?? 0
  }

  *findings(rows: readonly ScanRows['callers'][]): Generator<undefined, readonly Finding[]> {
    const found: Finding[] = []
    const slotMs = this.#slotMs
    for (const row of rows) {
      const [requests, index, consumer, credential, scheme, refusal, client, gateway] = row
      const [, , , , , , , , firstMs, lastMs, bytesMin, bytesMax] = row
      const ofClass = this.#classes[index]
      if (ofClass === undefined) continue
      const { api, group, method, pattern, examples, moves, service } = ofClass
      const wasRefused = refusal === 401 || refusal === 403
      const sender = {
        method,
        consumer,
        credential,
        service,
        scheme,
        client,
        wasRefused,
        bytesMin,
        bytesMax,
      }
      const isSized = moves.some(({ to }) => to !== null && to.traits.bodyBytesMax !== null)
      const key = `${index} ${consumer} ${credential} ${scheme} ${wasRefused} ${client} ${isSized && [bytesMin, bytesMax].join()}`
      const judgement = this.#verdict.get(key) ?? this.#evaluate(ofClass, sender)
      this.#verdict.set(key, judgement)
      const subject = { api, group, consumer, service: service, pattern, examples }
      for (const verdict of judgement.verdicts)
        found.push({ type: 'effect', requests, verdict, subject })
      for (const { title, counting, isNew, isPerGateway, key: counter } of judgement.charges) {
        found.push({
          type: 'charge',
          subject,
          charge: { title, counting, isNew },
          key: `${isPerGateway ? gateway : ''} ${title} ${counter}`,
          slotMs,
          wasLimited: refusal === 429,
          requests,
          firstMs,
          lastMs,
        })
      }
      yield
    }
    return found
  }

  #evaluate({ moves, doubt }: RequestClass, sender: Sender): Judgement {
    if (doubt !== null) return { verdicts: [unknown(doubt)], charges: [] }
    const [first, ...others] = moves.map((move) => this.#evaluateMove(move, sender))
    if (first !== undefined && others.every((other) => sameJson(other, first))) return first
    const isHarmless = ({ verdicts, charges }: Judgement): boolean =>
      verdicts.length === 0 && !charges.some(({ isNew }) => isNew)
    const isSafe = first === undefined || [first, ...others].every(isHarmless)
    const verdicts = isSafe ? [] : [unknown('their route depends on a header or on the query')]
    return { verdicts, charges: [] }
  }

  #evaluateMove(move: Move, sender: Sender): Judgement {
    const proposal = this.#proposal
    const { from, to } = move
    if (!isShown(proposal, proposal.before, from)) return { verdicts: [], charges: [] }
    // The result would reveal the `callers` of another team's API.
    const isHidden = to !== null && !isShown(proposal, proposal.after, to)
    const byCallers =
      sender.service === null || isHidden ? null : judgeService(move, sender.service)
    if (byCallers !== null) return { verdicts: byCallers, charges: [] }
    const destination = newDestination(proposal, move)
    const moved = destination === null ? [] : [destination]
    if (to === null || isHidden) return { verdicts: moved, charges: [] }
    const visits = resolveVisits(proposal, { from, to }, sender)
    const [before, after] = visits
    const lost = listLostChecks(before, after).map((name): Verdict => ({
      effect: 'unprotected',
      detail: `would lose the ${name} check`,
    }))
    if (sender.wasRefused || refusalAt(before, sender, proposal)?.effect === 'refused')
      return {
        verdicts: lost.length > 0 ? lost : loosenedCheck(proposal, visits, sender),
        charges: [],
      }
    const refusal = newRefusal(proposal, visits, sender)
    if (refusal?.effect === 'refused') return { verdicts: [refusal], charges: [] }
    const verdicts = [...moved, ...lost, ...(refusal === null ? [] : [refusal])]
    if (proposal.hasNewSecret(to.api)) verdicts.push(unknown('their API uses a changed Secret'))
    const current = listCharges(before, sender)
    const charges: Judgement['charges'][number][] = []
    for (const charge of listCharges(after, sender)) {
      const isNew = !isCovered(charge, current)
      const isNameless = charge.isGiven && !seesGrants(proposal, after)
      const title = isNameless ? 'limit or quota of their Consumer' : charge.title
      if (charge.key !== null && this.#slotMs > 0)
        charges.push({ ...charge, isNew, title, key: `${charge.title} ${charge.key}` })
      else if (isNew) verdicts.push(unknown(`the records do not show what the ${title} counts`))
    }
    return { verdicts, charges }
  }
}

function seesGrants({ sees, seesPlan }: Proposal, { consumer }: Visit): boolean {
  return consumer === undefined || (sees(consumer) && (consumer.spec.plans ?? []).every(seesPlan))
}
