import { TARGET_STANDINGS, type TargetStanding } from '#shared/protocols/target-standings.ts'
import type { Discovery } from './discovery/discovery.ts'
import type { BreakerState } from './breaker.ts'
import type { LiveUpstream, LiveTarget } from './live-upstreams.ts'
import type { TargetState } from './target-state.ts'

/** Targets that a worker reports one by one. The rest are summed up. */
export const TARGETS_SHOWN_MAX = 2_000

/** A target that gets requests is `failing` after this many failures in a row, or if it has never succeeded. */
const FAILING_AFTER = 3

/** One target as one worker sees it, or as all workers see it after `mergeReports`. */
export type TargetReport = {
  readonly url: string
  readonly weight: number
  /** It receives requests only while the other targets fail. */
  readonly backup?: true | undefined
  readonly zone?: string | undefined
  /** The worst state that any worker reports, by the order of TARGET_STANDINGS. */
  readonly state: TargetStanding
  /** Why this gateway may not call the target. Null when it may. */
  readonly denied: string | null
  /** Number of workers that send requests to the target. */
  readonly workersUp: number
  readonly inFlight: number
  readonly requests: number
  readonly failures: number
  /** Time until the last worker ends the ejection. 0 when the target is not ejected. */
  readonly ejectedForMs: number
  /** The last active check. Null when there was none. */
  readonly lastCheck: { readonly agoMs: number; readonly failure: string | null } | null
  /** The last failure of a request or a check, with its time in UTC. Null when there was none. */
  readonly lastFailure: { readonly time: string; readonly reason: string } | null
  /** The last malformed response, with its line. Null when there was none. */
  readonly lastBadAnswer: { readonly agoMs: number; readonly reason: string } | null
}

/** State of the discovery of an upstream's targets. */
type DiscoveryReport = {
  /** Time since targets were last found. Null when they never were. */
  readonly foundAgoMs: number | null
  /** Why the last lookup failed. Null when it succeeded. */
  readonly failure: string | null
}

/** One live upstream. */
export type UpstreamReport = {
  readonly upstream: string
  /** Too few targets are healthy, so all of them receive requests. */
  readonly panic: boolean
  /** State of the breaker, the worst of all workers: closed, half-open, open. Null without a breaker. */
  readonly breaker: BreakerState | null
  /** Mirrored requests that were cancelled or never sent. */
  readonly mirrorsDropped: number
  /** From a worker whose lookup failed, or else the one with the oldest result. Null when the definition lists the targets. */
  readonly discovery: DiscoveryReport | null
  readonly targets: readonly TargetReport[]
}

/**
 * Reports a worker's live upstreams. Beyond TARGETS_SHOWN_MAX targets, the rest is summed up in an upstream named
 * `other`. Otherwise a worker with very many targets would stop serving while it writes the report.
 */
export function reportUpstreams(
  all: Iterable<LiveUpstream>,
  nowMs: number,
): readonly UpstreamReport[] {
  const reports: UpstreamReport[] = []
  let shown = 0
  let rest: TargetReport | null = null
  for (const live of all) {
    shown += live.targets.length
    if (shown <= TARGETS_SHOWN_MAX) reports.push(reportUpstream(live, nowMs))
    else for (const { state } of live.targets) rest = added(rest ?? OTHER, state)
  }
  if (rest === null) return reports
  const unknown = { panic: false, breaker: null, mirrorsDropped: 0, discovery: null }
  return [...reports, { upstream: 'other', ...unknown, targets: [rest] }]
}

const OTHER: TargetReport = {
  url: 'other',
  weight: 0,
  state: 'up',
  denied: null,
  workersUp: 1,
  inFlight: 0,
  requests: 0,
  failures: 0,
  ejectedForMs: 0,
  lastCheck: null,
  lastFailure: null,
  lastBadAnswer: null,
}

function added(sum: TargetReport, { inFlight, requests, failures }: TargetState): TargetReport {
  return {
    ...sum,
    inFlight: sum.inFlight + inFlight,
    requests: sum.requests + requests,
    failures: sum.failures + failures,
  }
}

function reportUpstream(live: LiveUpstream, nowMs: number): UpstreamReport {
  return {
    upstream: live.compiled.key,
    panic: live.selector.isPanic,
    breaker: live.breaker?.stateAt(nowMs) ?? null,
    mirrorsDropped: live.mirroring.dropped,
    discovery: live.discovery === null ? null : reportDiscovery(live.discovery, nowMs),
    targets: live.targets.map((target) => reportTarget(live, target, nowMs)),
  }
}

function reportDiscovery({ standing }: Discovery, nowMs: number): DiscoveryReport {
  const { foundAtMs, failure } = standing
  return { foundAgoMs: foundAtMs === null ? null : Math.round(nowMs - foundAtMs), failure }
}

function worseKnown(a: DiscoveryReport | null, b: DiscoveryReport | null): DiscoveryReport | null {
  if (a === null || b === null) return a ?? b
  if ((a.failure === null) !== (b.failure === null)) return a.failure === null ? b : a
  const age = (report: DiscoveryReport): number => report.foundAgoMs ?? Number.POSITIVE_INFINITY
  return age(a) > age(b) ? a : b
}

function reportTarget(live: LiveUpstream, target: LiveTarget, nowMs: number): TargetReport {
  const { state } = target
  const standing = targetStanding(live, target, nowMs)
  return {
    url: target.target.origin,
    weight: target.fullWeight,
    backup: target.isBackup || undefined,
    zone: target.zone ?? undefined,
    state: standing,
    denied: target.connection.denied,
    workersUp: standing === 'up' || standing === 'starting' || standing === 'failing' ? 1 : 0,
    inFlight: state.inFlight,
    requests: state.requests,
    failures: state.failures,
    ejectedForMs: Math.max(0, Math.round(state.ejectedUntilMs - nowMs)),
    lastCheck:
      state.checkedAtMs === null
        ? null
        : { agoMs: Math.round(nowMs - state.checkedAtMs), failure: state.checkFailure },
    lastFailure:
      state.lastFailure === null
        ? null
        : {
            time: new Date(state.lastFailure.epochMs).toISOString(),
            reason: state.lastFailure.reason,
          },
    lastBadAnswer:
      state.badResponse === null
        ? null
        : { agoMs: Math.round(nowMs - state.badResponse.atMs), reason: state.badResponse.reason },
  }
}

function targetStanding(
  { selector }: LiveUpstream,
  target: LiveTarget,
  nowMs: number,
): TargetStanding {
  if (target.fullWeight === 0) return 'out'
  if (!target.state.isUp || target.connection.denied !== null) return 'down'
  if (target.state.ejectedUntilMs > nowMs) return 'ejected'
  const { failures, failuresInRow, inFlight, requests } = target.state
  const hasOnlyFailed = failuresInRow > 0 && failures >= requests - inFlight
  if (failuresInRow >= FAILING_AFTER || hasOnlyFailed) return 'failing'
  const mayChoose = selector.mayChoose(target, nowMs)
  const isWaiting = target.state.isUnproven && target.weight === 0
  if (isWaiting && target.state.checkFailure !== null) return 'down'
  return mayChoose && target.weight < target.fullWeight ? 'starting' : 'up'
}

/** Merges the reports of all workers. Counts are added; for each target the worst state wins. */
export function mergeReports(
  byWorker: readonly (readonly UpstreamReport[])[],
): readonly UpstreamReport[] {
  const merged = new Map<string, UpstreamReport>()
  for (const report of byWorker.flat()) {
    const before = merged.get(report.upstream)
    merged.set(report.upstream, before === undefined ? report : mergeUpstreams(before, report))
  }
  return [...merged.values()].sort((a, b) => (a.upstream < b.upstream ? -1 : 1))
}

/** The short form: how many upstreams and targets there are, and how many are not healthy. */
export function summarize(upstreams: readonly UpstreamReport[]): object {
  const targets = upstreams.flatMap((upstream) => upstream.targets)
  const count = (state: TargetStanding): number =>
    targets.filter((target) => target.state === state).length
  return {
    upstreams: upstreams.length,
    targets: targets.length,
    failing: count('failing'),
    down: count('down'),
    ejected: count('ejected'),
    panic: upstreams.filter(({ panic }) => panic).length,
    open: upstreams.filter(({ breaker }) => breaker === 'open').length,
  }
}

function mergeUpstreams(a: UpstreamReport, b: UpstreamReport): UpstreamReport {
  const targets = new Map(a.targets.map((target) => [target.url, target]))
  for (const target of b.targets) {
    const before = targets.get(target.url)
    targets.set(target.url, before === undefined ? target : mergeTargets(before, target))
  }
  return {
    upstream: a.upstream,
    panic: a.panic || b.panic,
    breaker: rankState(a.breaker) > rankState(b.breaker) ? a.breaker : b.breaker,
    mirrorsDropped: a.mirrorsDropped + b.mirrorsDropped,
    discovery: worseKnown(a.discovery, b.discovery),
    targets: [...targets.values()],
  }
}

/** Position of a breaker state, from best to worst. -1 without a breaker. */
export function rankState(state: BreakerState | null): number {
  return state === null ? -1 : ['closed', 'half-open', 'open'].indexOf(state)
}

function mergeTargets(a: TargetReport, b: TargetReport): TargetReport {
  const rank = (report: TargetReport): number => TARGET_STANDINGS.indexOf(report.state)
  return {
    url: a.url,
    weight: b.weight,
    backup: b.backup,
    zone: b.zone,
    state: rank(a) > rank(b) ? a.state : b.state,
    denied: a.denied ?? b.denied,
    workersUp: a.workersUp + b.workersUp,
    inFlight: a.inFlight + b.inFlight,
    requests: a.requests + b.requests,
    failures: a.failures + b.failures,
    ejectedForMs: Math.max(a.ejectedForMs, b.ejectedForMs),
    lastCheck: latest(a.lastCheck, b.lastCheck),
    lastFailure:
      (a.lastFailure?.time ?? '') > (b.lastFailure?.time ?? '') ? a.lastFailure : b.lastFailure,
    lastBadAnswer: latest(a.lastBadAnswer, b.lastBadAnswer),
  }
}

function latest<T extends { readonly agoMs: number }>(a: T | null, b: T | null): T | null {
  if (a === null || b === null) return a ?? b
  return a.agoMs <= b.agoMs ? a : b
}
