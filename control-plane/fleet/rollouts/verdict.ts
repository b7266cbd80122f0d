import {
  COUNT,
  LATENCY_BUCKETS_MS,
  sumTraffic,
  type MeasuredTraffic,
  type Traffic,
} from '#shared/protocols/rollout-protocol.ts'
import type { RolloutSpec } from '#shared/definitions/rollout.ts'
import { COMPARED_STATUSES } from '#shared/records/outcome.ts'
import { listSome } from '#shared/text/phrases.ts'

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
/** A busy machine slows a gateway down for moments, so latency halts a step only after this time. @limit Rollouts */
const ROLLOUT_LATENCY_MS_MIN = 10_000
/** Traffic comes in bursts, so its volume is compared only after this time, or at the end of a shorter step. */
const VOLUME_MS_MIN = 10_000

/** The traffic of a gateway, and the name of the token that has reported it. */
type Reported = MeasuredTraffic & { readonly token?: string | null | undefined }

/** The gateways of one group that serve the change, and those that do not. */
export type RolloutCohorts = {
  readonly group: string
  readonly canaries: readonly Reported[]
  readonly others: readonly Reported[]
}

/** `unknown`: the requests so far show neither. `suspect`: the same, but something is wrong, so the step must not proceed. */
export type Verdict = {
  readonly type: 'worse' | 'suspect' | 'unknown' | 'same'
  readonly reason: string
}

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
  readonly isLatency?: true
}

/**
 * Evaluates a step of a rollout. Within each group, the canaries are compared with the other gateways over the same period. If those
 * have too few requests, the canaries are compared with their own past. Pure.
 *
 * For example, if the other gateways fail 10 of 1,000 requests:
 *
 *   canaries fail   verdict   because
 *   30 of 100       worse     the difference is large, and cannot be chance
 *   5 of 100        unknown   the difference is large, but may be chance
 *   0 of 20         unknown   there are too few requests
 *   2 of 200        same      the requests rule out a large growth
 */
export function evaluateStep(groups: readonly RolloutCohorts[], rules: Rules): Verdict {
  // New APIs have no reference, and removed routes have no requests.
  const scope = rules.isNew || rules.expect.includes(404) ? 'all' : 'affected'
  // More groups mean more chances for a false alarm (Bonferroni).
  const allowance = 2 * Math.log(Math.max(1, groups.length))
  const findings = groups.flatMap((cohorts) => {
    const finding = findRegression(cohorts, rules, scope, allowance)
    const place = groups.length === 1 ? '' : ` in the group ${cohorts.group}`
    if (finding === null) return []
    const source = finding.type === 'unknown' ? '' : nameTokens(rankReporters(cohorts))
    return [{ ...finding, reason: finding.reason + place + source }]
  })
  const worst =
    findings.find(({ type }) => type === 'worse') ??
    findings.find(({ type }) => type === 'suspect') ??
    findings.at(-1)
  return worst ?? checkSampleSize(groups, rules, scope)
}

/** The end of a reason that rests on the reports of gateways. They can be forged, so an operator must know which token to revoke. */
export function nameTokens(gateways: readonly Pick<Reported, 'token'>[]): string {
  const tokens = new Set(gateways.flatMap(({ token }) => token ?? []))
  return tokens.size === 0 ? '' : ` (gateway token: ${listSome([...tokens])})`
}

/** The gateways with the most failures come first. */
function rankReporters({ canaries, others }: RolloutCohorts): readonly Reported[] {
  const failures = ({ now }: Reported): number => failureRate(now.all) * countRequests(now.all)
  return [...canaries, ...others].sort((a, b) => failures(b) - failures(a))
}

/** Returns `worse` if the canaries of a group are certainly worse, `suspect` or `unknown` if they may be, and otherwise null. */
function findRegression(
  cohorts: RolloutCohorts,
  rules: Rules,
  scope: Scope,
  allowance: number,
): Verdict | null {
  const silence = detectSilence(cohorts, rules)
  if (silence !== null) return { type: 'worse', reason: silence }
  const large = buildComparisons(cohorts, rules).filter(isLarge)
  const reaches = (g: number) => (each: Comparison) =>
    gStatistic(each.canary, each.reference) - allowance >= g
  const certain = large.find(reaches(G_CERTAIN))
  if (certain?.isLatency && sumPeriod(cohorts.canaries, 'now').ms < ROLLOUT_LATENCY_MS_MIN)
    return { type: 'suspect', reason: `not conclusive yet: ${formatComparison(certain)}` }
  if (certain !== undefined) return { type: 'worse', reason: formatComparison(certain) }
  const shared = findSharedFailures(cohorts, rules).find(reaches(G_CERTAIN))
  if (shared !== undefined)
    return {
      type: 'suspect',
      reason: `both sides got worse: ${formatComparison(shared, 'without the change')}`,
    }
  const failures = [scope, 'all' as const].flatMap((each) => compareFailures(cohorts, each, rules))
  const doubtful = failures.find(hasGrownFar) ?? large.findLast(reaches(G_DOUBTFUL))
  if (doubtful === undefined) return null
  return { type: 'unknown', reason: `not conclusive yet: ${formatComparison(doubtful)}` }
}

/** Compares the other gateways with their own past. A failure that the canaries do not share is one that the change repairs. */
function findSharedFailures(
  { group, canaries, others }: RolloutCohorts,
  rules: Rules,
): Comparison[] {
  return (['affected', 'all'] as const).flatMap((scope) => {
    const withPast = (side: readonly Reported[]) =>
      compareFailures({ group, canaries: side, others: [] }, scope, rules)
    const ofCanaries = withPast(canaries)
    return withPast(others).filter(
      (each) =>
        hasGrownFar(each) &&
        ofCanaries.some(
          ({ what, canary }) => what === each.what && hasGrownFar({ ...each, canary }),
        ),
    )
  })
}

/** No regression was found. Returns `same` if there were enough requests to find one. */
function checkSampleSize(groups: readonly RolloutCohorts[], rules: Rules, scope: Scope): Verdict {
  const canaries = groups.flatMap((cohorts) => cohorts.canaries)
  const requests = countRequests(sumPeriod(canaries, 'now')[scope])
  if (requests < ROLLOUT_REQUESTS_MIN) {
    const reason = `too few requests to judge: ${requests}, and ${ROLLOUT_REQUESTS_MIN} are needed`
    return { type: 'unknown', reason }
  }
  const failures = groups.flatMap((cohorts) => compareFailures(cohorts, scope, rules))
  for (const [what, comparisons] of Map.groupBy(failures, (each) => each.what)) {
    if (mayHaveGrown(comparisons))
      return { type: 'unknown', reason: `too few requests to compare how many ${what}` }
  }
  return { type: 'same', reason: `no worse after ${requests} requests` }
}

function hasGrownFar({ canary, reference }: Comparison): boolean {
  const growth = computeRate(canary) - computeRate(reference)
  return canary.count >= FAILURES_DOUBTFUL && growth > FAILURES_GROWTH_MAX
}

function buildComparisons(cohorts: RolloutCohorts, rules: Rules): readonly Comparison[] {
  const scopes = ['affected', 'all'] as const
  const others = [
    ...detectVanishedTraffic(cohorts, rules),
    ...scopes.map((scope) => compareLatency(cohorts, scope)),
  ]
  return [
    ...scopes.flatMap((scope) => compareFailures(cohorts, scope, rules)),
    ...others.filter(({ reference }) => reference.of >= REFERENCE_MIN),
  ]
}

function selectReference({ canaries, others }: RolloutCohorts, scope: Scope) {
  const [now, past] = [sumPeriod(others, 'now'), sumPeriod(canaries, 'past')]
  return countRequests(now[scope]) >= Math.min(REFERENCE_MIN, countRequests(past[scope]) + 1)
    ? { traffic: now, where: 'without it' }
    : { traffic: past, where: 'before it' }
}

function compareFailures(cohorts: RolloutCohorts, scope: Scope, { expect }: Rules): Comparison[] {
  const canary = sumPeriod(cohorts.canaries, 'now')[scope]
  const { traffic, where } = selectReference(cohorts, scope)
  return failureKinds(expect).map(([what, at]) => ({
    what,
    canary: computeShare(canary, canary[at] ?? 0),
    reference: computeShare(traffic[scope], traffic[scope][at] ?? 0),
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

function compareLatency(cohorts: RolloutCohorts, scope: Scope): Comparison {
  const { traffic, where } = selectReference(cohorts, scope)
  const slowIn = (counts: readonly number[], bucket: number): Share =>
    computeShare(counts, sum(counts.slice(COUNT.latency + bucket + 1, COUNT.statuses)))
  const usualMs =
    LATENCY_BUCKETS_MS.find((_, at) => computeRate(slowIn(traffic[scope], at)) <= 0.1) ?? Infinity
  const slowMs = Math.max(2 * usualMs, usualMs + SLOWER_MS_MIN)
  // Past the last bucket, no request counts as slow.
  const bucket = LATENCY_BUCKETS_MS.filter((ms) => ms < slowMs).length
  const canary = sumPeriod(cohorts.canaries, 'now')[scope]
  const { count, of } = slowIn(traffic[scope], bucket)
  // Failures are often instant. So a request that the change repairs may take any time.
  const repaired = Math.max(0, Math.round(of * (failureRate(traffic[scope]) - failureRate(canary))))
  return {
    what: `took longer than ${LATENCY_BUCKETS_MS[bucket]} ms`,
    canary: slowIn(canary, bucket),
    reference: { count: Math.min(of, count + repaired), of },
    where: repaired === 0 ? where : `${where}, counting the failures that the change repairs`,
    growthMin: SLOW_GROWTH_MIN,
    isLatency: true,
  }
}

/** The share of requests with any result other than `ok`. */
function failureRate(counts: readonly number[]): number {
  return computeRate(computeShare(counts, sum(failureKinds([]).map(([, at]) => counts[at] ?? 0))))
}

/** Finds that the affected APIs have lost half of their successful requests, for example to a route that matches everything. */
function detectVanishedTraffic(cohorts: RolloutCohorts, rules: Rules): readonly Comparison[] {
  const lostIn = ({ all, affected }: Traffic): Share => {
    const failed = sum(failureKinds(rules.expect).map(([, at]) => affected[at] ?? 0))
    const notFound = COUNT.statuses + COMPARED_STATUSES.indexOf(404)
    const unrouted = (all[notFound] ?? 0) - (affected[notFound] ?? 0)
    const served = countRequests(affected) - failed + (rules.expect.includes(404) ? unrouted : 0)
    return computeShare(all, countRequests(all) - served)
  }
  const [now, past] = [sumPeriod(cohorts.canaries, 'now'), sumPeriod(cohorts.canaries, 'past')]
  const { traffic, where } = selectReference(cohorts, 'all')
  const [canary, reference] = [lostIn(now), lostIn(traffic)]
  const hasHalved = (before: Share): boolean =>
    1 - computeRate(canary) < (1 - computeRate(before)) / 2
  // The canaries may always have had a different mix of requests.
  const isAsBefore = countRequests(past.all) >= REFERENCE_MIN && !hasHalved(lostIn(past))
  if (!hasVolume(now, rules) || !hasHalved(reference) || isAsBefore) return []
  const what = 'were not served by the changed APIs'
  return [{ what, canary, reference, where, growthMin: 0 }]
}

/** Finds that requests no longer arrive, for example because TLS handshakes fail, while the other gateways still get theirs. */
function detectSilence({ canaries, others }: RolloutCohorts, rules: Rules): string | null {
  const now = sumPeriod(canaries, 'now')
  const perMs = (traffic: Traffic): number => countRequests(traffic.all) / Math.max(1, traffic.ms)
  const before = sumPeriod(others, 'past')
  if (!hasVolume(now, rules) || countRequests(before.all) < REFERENCE_MIN) return null
  const trend = perMs(sumPeriod(others, 'now')) / perMs(before)
  const expected = Math.round(perMs(sumPeriod(canaries, 'past')) * trend * now.ms)
  const requests = countRequests(now.all)
  if (expected < ROLLOUT_REQUESTS_MIN || requests >= expected / 5) return null
  return `gateways with the change completed ${requests} requests instead of about ${expected}`
}

function hasVolume({ ms }: Traffic, { bakeMs }: Rules): boolean {
  return ms >= Math.min(bakeMs, VOLUME_MS_MIN)
}

function isLarge({ canary, reference, growthMin }: Comparison): boolean {
  const [now, usual] = [computeRate(canary), computeRate(reference)]
  return now - usual > growthMin && now * (1 - usual) >= ODDS_RATIO_MIN * usual * (1 - now)
}

/** Whether one kind of failure may have grown by FAILURES_GROWTH_MAX, over all groups. Without a reference, every failure is growth. */
function mayHaveGrown(groups: readonly Comparison[]): boolean {
  const canary = {
    count: sum(groups.map((each) => each.canary.count)),
    of: sum(groups.map((each) => each.canary.of)),
  }
  const known = groups.filter(({ reference }) => reference.of >= REFERENCE_MIN)
  const usual = sum(known.map((each) => computeRate(each.reference) * each.canary.of)) / canary.of
  const references = sum(known.map(({ reference }) => reference.of))
  // The interval of Agresti and Coull, which stays valid without any failure.
  const rate = (canary.count + 2) / (canary.of + 4)
  const variance =
    (rate * (1 - rate)) / (canary.of + 4) + (usual * (1 - usual)) / Math.max(1, references)
  return rate + 2 * Math.sqrt(variance) > usual + FAILURES_GROWTH_MAX
}

/** The G statistic of two shares: the square of the number of standard deviations between them. */
function gStatistic(a: Share, b: Share): number {
  const rate = (a.count + b.count) / (a.of + b.of)
  const term = (seen: number, expected: number): number =>
    seen === 0 ? 0 : 2 * seen * Math.log(seen / expected)
  return sum(
    [a, b].map(({ count, of }) => term(count, of * rate) + term(of - count, of - of * rate)),
  )
}

function formatComparison(
  { what, canary, reference, where }: Comparison,
  side = 'with the change',
): string {
  const percent = (share: Share): string => `${Number((100 * computeRate(share)).toPrecision(3))} %`
  const usual = reference.of === 0 ? 'no request to compare with' : `${percent(reference)} ${where}`
  return `${canary.count} of ${canary.of} requests ${what}: ${percent(canary)} ${side}, ${usual}`
}

function sumPeriod(gateways: readonly MeasuredTraffic[], period: keyof MeasuredTraffic): Traffic {
  return sumTraffic(gateways.map((each) => each[period]))
}

function computeShare(counts: readonly number[], count: number): Share {
  return { count, of: countRequests(counts) }
}

function countRequests(counts: readonly number[]): number {
  return counts[COUNT.requests] ?? 0
}

function computeRate({ count, of }: Share): number {
  return of === 0 ? 0 : count / of
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0)
}
