import {
  COMPARED_STATUSES,
  COUNT,
  LATENCY_BUCKETS_MS,
  sumTraffic,
  type Measured,
  type Traffic,
} from '#shared/protocols/rollout-protocol.ts'
import type { RolloutSpec } from '#shared/definitions/rollout.ts'

/** Requests that the canaries must have served before a step can pass. @limit Rollouts */
const ROLLOUT_REQUESTS_MIN = 50
/** A reference with fewer requests says little. */
const REFERENCE_MIN = 20
/**
 * A difference counts from this G statistic on, which is four standard deviations. It is high because a step is judged again with
 * every report. From G_DOUBTFUL on, which is two, the step needs more requests.
 */
const G_CERTAIN = 16
const G_DOUBTFUL = 4
/** A share of failures is worse if its odds have doubled, and it has grown by at least half a percentage point. */
const ODDS_RATIO_MIN = 2
const FAILURES_GROWTH_MIN = 0.005
/** A step passes only if the requests rule out this growth of a share of failures. */
const FAILURES_GROWTH_MAX = 0.1
/** Such growth keeps a step open from this many failures on, even if the reference is too small to confirm it. */
const FAILURES_DOUBTFUL = 3
/** A request is slow if it takes twice as long as the reference's 90th percentile, and this much longer. */
const SLOWER_MS_MIN = 20
const SLOW_GROWTH_MIN = 0.2
/** Traffic comes in bursts, so its volume is compared only after this time, or at the end of a shorter step. */
const VOLUME_MS_MIN = 10_000

/** The gateways of one group that serve the change, and those that do not. */
export type Sides = {
  readonly group: string
  readonly canaries: readonly Measured[]
  readonly others: readonly Measured[]
}

/** `unknown`: the requests so far show neither. */
export type Verdict = { readonly type: 'worse' | 'unknown' | 'same'; readonly reason: string }

type Rules = Pick<RolloutSpec, 'expect' | 'bakeMs' | 'isNew'>
type Scope = 'all' | 'affected'
type Share = { readonly count: number; readonly of: number }

/** How often something bad happened on the canaries, and in the reference. `growthMin` is the smallest difference that matters. */
type Comparison = {
  readonly what: string
  readonly canary: Share
  readonly reference: Share
  readonly where: string
  readonly growthMin: number
}

/**
 * Judges a step of a rollout. Within each group, the canaries are compared with the other gateways over the same period. If those
 * have too few requests, the canaries are compared with their own past. Pure.
 */
export function judge(groups: readonly Sides[], rules: Rules): Verdict {
  // More groups mean more chances for a false alarm (Bonferroni).
  const allowance = 2 * Math.log(Math.max(1, groups.length))
  // New APIs have no reference, and removed routes have no requests.
  const scope = rules.isNew || rules.expect.includes(404) ? 'all' : 'affected'
  const judged: Comparison[][] = []
  let [requests, doubt] = [0, '']
  for (const sides of groups) {
    const place = groups.length === 1 ? '' : ` in the group ${sides.group}`
    const silence = silenceOf(sides, rules)
    if (silence !== null) return { type: 'worse', reason: silence + place }
    for (const each of comparisonsOf(sides, rules)) {
      const g = isLarge(each) ? gOf(each.canary, each.reference) - allowance : 0
      if (g >= G_CERTAIN) return { type: 'worse', reason: textOf(each) + place }
      if (g >= G_DOUBTFUL) doubt = `not conclusive yet: ${textOf(each)}${place}`
    }
    const unconfirmed = [
      ...failuresOf(sides, scope, rules),
      ...failuresOf(sides, 'all', rules),
    ].find(
      ({ canary, reference }) =>
        canary.count >= FAILURES_DOUBTFUL &&
        rateOf(canary) > rateOf(reference) + FAILURES_GROWTH_MAX,
    )
    if (unconfirmed !== undefined) doubt = `not conclusive yet: ${textOf(unconfirmed)}${place}`
    requests += requestsOf(sumOf(sides.canaries, 'now')[scope])
    judged.push(failuresOf(sides, scope, rules))
  }
  if (doubt !== '') return { type: 'unknown', reason: doubt }
  if (requests < ROLLOUT_REQUESTS_MIN) {
    const reason = `too few requests to judge: ${requests}, and ${ROLLOUT_REQUESTS_MIN} are needed`
    return { type: 'unknown', reason }
  }
  const open = judged[0]?.find((_, at) => mayHaveGrown(judged.flatMap((each) => each[at] ?? [])))
  if (open === undefined) return { type: 'same', reason: `no worse after ${requests} requests` }
  return { type: 'unknown', reason: `too few requests to compare how many ${open.what}` }
}

function comparisonsOf(sides: Sides, rules: Rules): readonly Comparison[] {
  const scopes = ['affected', 'all'] as const
  const others = [...scopes.map((scope) => latencyOf(sides, scope)), ...vanishedOf(sides, rules)]
  return [
    ...scopes.flatMap((scope) => failuresOf(sides, scope, rules)),
    ...others.filter(({ reference }) => reference.of >= REFERENCE_MIN),
  ]
}

function referenceOf({ canaries, others }: Sides, scope: Scope) {
  const [now, past] = [sumOf(others, 'now'), sumOf(canaries, 'past')]
  return requestsOf(now[scope]) >= Math.min(REFERENCE_MIN, requestsOf(past[scope]) + 1)
    ? { traffic: now, where: 'without it' }
    : { traffic: past, where: 'before it' }
}

function failuresOf(sides: Sides, scope: Scope, { expect }: Rules): Comparison[] {
  const canary = sumOf(sides.canaries, 'now')[scope]
  const { traffic, where } = referenceOf(sides, scope)
  return failureKinds(expect).map(([what, at]) => ({
    what,
    canary: shareOf(canary, canary[at] ?? 0),
    reference: shareOf(traffic[scope], traffic[scope][at] ?? 0),
    where,
    growthMin: FAILURES_GROWTH_MIN,
  }))
}

/** Describes each result that must not become more frequent, and gives its position in the counts. */
function failureKinds(expect: Rules['expect']): readonly (readonly [string, number])[] {
  const statuses = COMPARED_STATUSES.flatMap((status, at) =>
    expect.includes(status)
      ? []
      : [[`got ${describeStatus(status)}`, COUNT.statuses + at] as const],
  )
  return [['failed', COUNT.errors], ...statuses]
}

function describeStatus(status: (typeof COMPARED_STATUSES)[number]): string {
  if (typeof status === 'string') return `the gRPC status ${status}`
  return status === 400 ? '400 or a similar status' : String(status)
}

function latencyOf(sides: Sides, scope: Scope): Comparison {
  const { traffic, where } = referenceOf(sides, scope)
  const slowIn = (counts: readonly number[], bucket: number): Share =>
    shareOf(counts, sum(counts.slice(COUNT.latency + bucket + 1, COUNT.statuses)))
  const usualMs =
    LATENCY_BUCKETS_MS.find((_, at) => rateOf(slowIn(traffic[scope], at)) <= 0.1) ?? Infinity
  const slowMs = Math.max(2 * usualMs, usualMs + SLOWER_MS_MIN)
  // Past the last bucket, no request counts as slow.
  const bucket = LATENCY_BUCKETS_MS.filter((ms) => ms < slowMs).length
  return {
    what: `took longer than ${LATENCY_BUCKETS_MS[bucket]} ms`,
    canary: slowIn(sumOf(sides.canaries, 'now')[scope], bucket),
    reference: slowIn(traffic[scope], bucket),
    where,
    growthMin: SLOW_GROWTH_MIN,
  }
}

/** Finds that the affected APIs have lost half of their successful requests, for example to a route that matches everything. */
function vanishedOf(sides: Sides, rules: Rules): readonly Comparison[] {
  const lostIn = ({ all, affected }: Traffic): Share => {
    const failed = sum(failureKinds(rules.expect).map(([, at]) => affected[at] ?? 0))
    const notFound = COUNT.statuses + COMPARED_STATUSES.indexOf(404)
    const unrouted = (all[notFound] ?? 0) - (affected[notFound] ?? 0)
    const served = requestsOf(affected) - failed + (rules.expect.includes(404) ? unrouted : 0)
    return shareOf(all, requestsOf(all) - served)
  }
  const [now, past] = [sumOf(sides.canaries, 'now'), sumOf(sides.canaries, 'past')]
  const { traffic, where } = referenceOf(sides, 'all')
  const [canary, reference] = [lostIn(now), lostIn(traffic)]
  const hasHalved = (before: Share): boolean => 1 - rateOf(canary) < (1 - rateOf(before)) / 2
  // The canaries may always have had a different mix of requests.
  const isAsBefore = requestsOf(past.all) >= REFERENCE_MIN && !hasHalved(lostIn(past))
  if (!hasVolume(now, rules) || !hasHalved(reference) || isAsBefore) return []
  const what = 'were not served by the changed APIs'
  return [{ what, canary, reference, where, growthMin: 0 }]
}

/** Finds that requests no longer arrive, for example because TLS handshakes fail, while the other gateways still get theirs. */
function silenceOf({ canaries, others }: Sides, rules: Rules): string | null {
  const now = sumOf(canaries, 'now')
  const perMs = (traffic: Traffic): number => requestsOf(traffic.all) / Math.max(1, traffic.ms)
  const before = sumOf(others, 'past')
  if (!hasVolume(now, rules) || requestsOf(before.all) < REFERENCE_MIN) return null
  const trend = perMs(sumOf(others, 'now')) / perMs(before)
  const expected = Math.round(perMs(sumOf(canaries, 'past')) * trend * now.ms)
  const requests = requestsOf(now.all)
  if (expected < ROLLOUT_REQUESTS_MIN || requests >= expected / 5) return null
  return `gateways with the change completed ${requests} requests instead of about ${expected}`
}

function hasVolume({ ms }: Traffic, { bakeMs }: Rules): boolean {
  return ms >= Math.min(bakeMs, VOLUME_MS_MIN)
}

function isLarge({ canary, reference, growthMin }: Comparison): boolean {
  const [now, usual] = [rateOf(canary), rateOf(reference)]
  return now - usual > growthMin && now * (1 - usual) >= ODDS_RATIO_MIN * usual * (1 - now)
}

/** Whether one kind of failure may have grown by FAILURES_GROWTH_MAX, over all groups. Without a reference, every failure is growth. */
function mayHaveGrown(groups: readonly Comparison[]): boolean {
  const canary = {
    count: sum(groups.map((each) => each.canary.count)),
    of: sum(groups.map((each) => each.canary.of)),
  }
  const known = groups.filter(({ reference }) => reference.of >= REFERENCE_MIN)
  const usual = sum(known.map((each) => rateOf(each.reference) * each.canary.of)) / canary.of
  const references = sum(known.map(({ reference }) => reference.of))
  // The interval of Agresti and Coull, which stays valid without any failure.
  const rate = (canary.count + 2) / (canary.of + 4)
  const variance =
    (rate * (1 - rate)) / (canary.of + 4) + (usual * (1 - usual)) / Math.max(1, references)
  return rate + 2 * Math.sqrt(variance) > usual + FAILURES_GROWTH_MAX
}

/** The G statistic of two shares: the square of the number of standard deviations between them. */
function gOf(a: Share, b: Share): number {
  const rate = (a.count + b.count) / (a.of + b.of)
  const term = (seen: number, expected: number): number =>
    seen === 0 ? 0 : 2 * seen * Math.log(seen / expected)
  return sum(
    [a, b].map(({ count, of }) => term(count, of * rate) + term(of - count, of - of * rate)),
  )
}

function textOf({ what, canary, reference, where }: Comparison): string {
  const percent = (share: Share): string => `${Number((100 * rateOf(share)).toPrecision(3))} %`
  const usual = reference.of === 0 ? 'no request to compare with' : `${percent(reference)} ${where}`
  return `${canary.count} of ${canary.of} requests ${what}: ${percent(canary)} with the change, ${usual}`
}

function sumOf(gateways: readonly Measured[], period: keyof Measured): Traffic {
  return sumTraffic(gateways.map((each) => each[period]))
}

function shareOf(counts: readonly number[], count: number): Share {
  return { count, of: requestsOf(counts) }
}

function requestsOf(counts: readonly number[]): number {
  return counts[COUNT.requests] ?? 0
}

function rateOf({ count, of }: Share): number {
  return of === 0 ? 0 : count / of
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0)
}
