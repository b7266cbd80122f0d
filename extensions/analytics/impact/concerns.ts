import { listRateLimits } from '#shared/callers/plugin-limits.ts'
import { catalog } from '#shared/registry/catalog.ts'
import { findLoginRules, optionsOf, listPluginRules } from '#shared/registry/sections.ts'
import { hasLogin } from '#shared/routing/lost-checks.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import { toMilliseconds } from '#shared/text/duration.ts'
import { BY_ADDRESS, enforcedOn } from './checks.ts'
import { isShown, newDestination } from './destinations.ts'
import type { Proposal } from './proposal.ts'
import type { Move, RequestClass } from './request-classes.ts'

/** The longest time slot for limits. Calendar periods of all time zones begin with a slot. */
const SLOT_MS_MAX = 15 * 60_000

/** How finely senders must be told apart. Each distinction multiplies the rows of the scan. */
type Detail = {
  readonly byClient: boolean
  /** The shortest window of a limit. Null: no limit or quota needs to be replayed. */
  readonly slotMs: number | null
}

/** The classes of requests that a change may concern. */
type Concerns = Detail & {
  readonly concerned: ReadonlySet<number>
  readonly recordedApis: readonly (string | null)[]
}

const COARSE: Detail = { byClient: false, slotMs: null }

/** Selects the classes that a change may concern. Most changes concern few, so the senders of the others need not be read. */
export function* findConcerns(
  proposal: Proposal,
  classes: readonly RequestClass[],
): Generator<undefined, Concerns> {
  const concerned = new Set<number>()
  const recordedApis = new Set<string | null>()
  // Requests that move to an API share the counters of those that are there already.
  const joined = new Set<string>()
  for (const { moves } of classes) {
    for (const { from, to } of moves) if (to !== null && to.api !== from.api) joined.add(to.api)
    yield
  }
  const ofCallers = detailOfCallers(proposal)
  let detail = COARSE
  for (const each of classes) {
    const details = each.moves.flatMap(
      (move) => buildDetail(proposal, move, joined, ofCallers) ?? [],
    )
    yield
    if (details.length === 0 && each.doubt === null) continue
    detail = details.reduce(finer, detail)
    concerned.add(each.index)
    for (const name of each.recordedApis) recordedApis.add(name)
  }
  return { ...detail, concerned, recordedApis: [...recordedApis] }
}

/** Null: the change does not concern these requests. */
function buildDetail(
  proposal: Proposal,
  move: Move,
  joined: ReadonlySet<string>,
  ofCallers: Detail | null,
): Detail | null {
  const { before, after } = proposal
  const { from, to } = move
  if (!isShown(proposal, before, from)) return null
  if (to === null || (after.isClosed(to) && !before.isClosed(from))) return COARSE
  const [was, now] = [enforcedOn(before, from), enforcedOn(after, to)]
  const given = hasLogin(now) || findLoginRules(now) !== null ? ofCallers : null
  if (to === from && given === null && sameJson(was, now) && !joined.has(to.api))
    return newDestination(proposal, move) === null && !proposal.hasNewSecret(to.api) ? null : COARSE
  const limits = listRateLimits(now)
  const hasOwn = [from, to].some(({ ownPlugins }) => ownPlugins.route !== undefined)
  const isMoved = joined.has(to.api) || to.path !== from.path || hasOwn
  const isRecounted =
    isMoved || given !== null || !sameJson(countingInputs(was), countingInputs(now))
  const isCounted =
    isRecounted &&
    (limits.length > 0 ||
      listPluginRules(now).some(({ rules, options }) => rules.limits?.(options).quotas))
  // Clients without credentials are counted by address.
  const hasStrangers = limits.length > 0 && (!hasLogin(now) || findLoginRules(now) !== null)
  const hasLists = [was, now].some((set) => BY_ADDRESS.some((name) => optionsOf(set, name)))
  const own = { byClient: hasLists || (isCounted && hasStrangers), slotMs: null }
  return [given ?? COARSE, isCounted ? detailOfLimits(limits) : COARSE].reduce(finer, own)
}

function countingInputs(plugins: PluginSet): unknown {
  return [...catalog().withCallers.map((name) => optionsOf(plugins, name)), hasLogin(plugins)]
}

/** Null: no Consumer, Plan or Team changes. */
function detailOfCallers({ after, consumers, changesCallers }: Proposal): Detail | null {
  if (!changesCallers) return null
  const written = [...consumers.values()].flatMap((consumer) => consumer?.spec ?? [])
  const counted = [...after.table.plans.values(), ...written].filter(
    ({ limits, quotas }) => (limits ?? quotas) !== undefined,
  )
  const own = { byClient: written.some(({ allow }) => allow?.ips !== undefined), slotMs: null }
  return counted.map(({ limits = [] }) => detailOfLimits(limits)).reduce(finer, own)
}

function detailOfLimits(limits: readonly RateLimitSpec[]): Detail {
  const needsAddress = ({ by, exempt }: RateLimitSpec): boolean =>
    exempt?.networks !== undefined ||
    [by].flat().some((part) => part === 'ip' || (typeof part === 'object' && 'label' in part))
  const slotMs = Math.min(
    SLOT_MS_MAX,
    ...limits.map(({ window }) => toMilliseconds(window) ?? SLOT_MS_MAX),
  )
  return { byClient: limits.some(needsAddress), slotMs }
}

function finer(a: Detail, b: Detail): Detail {
  const slotMs = Math.min(a.slotMs ?? Infinity, b.slotMs ?? Infinity)
  return { byClient: a.byClient || b.byClient, slotMs: slotMs === Infinity ? null : slotMs }
}
