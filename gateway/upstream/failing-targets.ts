import { APP_KEY } from '#shared/definitions/upstreams/application.ts'
import { FAILING_TARGETS_MAX } from '#shared/base/bounds.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { isFailing, NO_TARGETS_FOUND, worstFirst } from '#shared/protocols/target-standings.ts'
import { ZONE_NAME } from '#shared/base/zone.ts'
import type { TargetReport, UpstreamReport } from './report.ts'

const REASON_CHARS_MAX = 500
/** A failure that returns within this time continues the previous one. */
const RECOVERY_MS = 300_000

type FailingTarget = NonNullable<GatewayReport['failing']>[number]

/** Returns the targets that fail their requests, or get none because they failed, for display with an API. */
export function failingTargets(upstreams: readonly UpstreamReport[]): readonly FailingTarget[] {
  const failing: FailingTarget[] = []
  for (const { upstream, targets } of upstreams) {
    for (const target of targets) {
      if (failing.length === FAILING_TARGETS_MAX) return failing
      if (!isFailing(target)) continue
      const reason = describeReason(target).slice(0, REASON_CHARS_MAX)
      failing.push({ upstream, url: target.url, reason })
    }
  }
  return failing
}

function describeReason({ state, denied, lastCheck, lastFailure }: TargetReport): string {
  if (denied !== null) return denied
  if (state !== 'down') return lastFailure?.reason ?? 'too many requests failed'
  return lastCheck?.failure ?? 'the health check fails'
}

/** What a gateway reports about its targets. */
type TargetsReport = Pick<
  GatewayReport,
  'failing' | 'targets' | 'targetsOmitted' | 'discoveryFailures'
>

/** When a failure began, and when it was last seen. The key is that of the upstream, followed by the URL for a target. */
type Onsets = ReadonlyMap<string, { readonly since: string; readonly seenAtMs: number }>

function findDiscoveryFailure({ discovery, targets }: UpstreamReport): string | null {
  if (discovery === null) return null
  const isEmpty = discovery.foundAgoMs !== null && targets.length === 0
  return discovery.failure ?? (isEmpty ? NO_TARGETS_FOUND : null)
}

function updateOnsets(before: Onsets, upstreams: readonly UpstreamReport[], nowMs: number): Onsets {
  const now = new Date(nowMs).toISOString()
  const states = upstreams.flatMap((report) => [
    { key: report.upstream, fails: findDiscoveryFailure(report) !== null },
    ...report.targets.map((each) => ({
      key: `${report.upstream} ${each.url}`,
      fails: isFailing(each),
    })),
  ])
  return new Map(
    states.flatMap(({ key, fails }) => {
      const onset = before.get(key)
      if (fails) return [[key, { since: onset?.since ?? now, seenAtMs: nowMs }] as const]
      return onset !== undefined && nowMs - onset.seenAtMs < RECOVERY_MS
        ? [[key, onset] as const]
        : []
    }),
  )
}

/** If there are too many targets, healthy ones are omitted first. */
function targetsReport(reports: readonly UpstreamReport[], onsets: Onsets): TargetsReport {
  // Nodes accept only the upstreams of definitions, and only valid zones. A discovery provider may return others.
  // They know the application of a sidecar as a replica of its service.
  const upstreams = reports.filter(
    ({ upstream }) => upstream !== APP_KEY && /^(Api|Stream|Upstream)\//.test(upstream),
  )
  const all = upstreams
    .flatMap(({ upstream, targets }) =>
      targets.map(({ url, state, backup, zone, lastFailure: last }) => ({
        upstream,
        url,
        state,
        ...(backup && { backup }),
        ...(zone !== undefined && ZONE_NAME.test(zone) && { zone }),
        ...(isFailing({ state }) && { failingSince: onsets.get(`${upstream} ${url}`)?.since }),
        ...(last && { lastFailure: { ...last, reason: last.reason.slice(0, REASON_CHARS_MAX) } }),
      })),
    )
    .sort((a, b) => worstFirst(a, b) || Number('lastFailure' in b) - Number('lastFailure' in a))
  const omitted = all.length - FAILING_TARGETS_MAX
  const discoveryFailures = upstreams
    .flatMap((report) => {
      const { upstream } = report
      const [reason, since] = [findDiscoveryFailure(report), onsets.get(upstream)?.since]
      if (reason === null || since === undefined) return []
      return { upstream, reason: reason.slice(0, REASON_CHARS_MAX), since }
    })
    .slice(0, FAILING_TARGETS_MAX)
  return {
    ...(discoveryFailures.length > 0 && { discoveryFailures }),
    failing: [...failingTargets(upstreams)],
    ...(all.length > 0 && { targets: all.slice(0, FAILING_TARGETS_MAX) }),
    ...(omitted > 0 && { targetsOmitted: omitted }),
  }
}

/** Reports when the state or the last failure of a target or a discovery changes. */
export class FailingTargetWatch {
  readonly #query: () => Promise<readonly UpstreamReport[]>
  readonly #onChange: () => unknown
  #latest: TargetsReport = { failing: [] }
  #onsets: Onsets = new Map()

  constructor(ask: () => Promise<readonly UpstreamReport[]>, onChange: () => unknown) {
    this.#query = ask
    this.#onChange = onChange
  }

  get latest(): TargetsReport {
    return this.#latest
  }

  /** Call it regularly. Never rejects: a worker that does not respond in time is skipped. */
  async poll(): Promise<void> {
    const reports = await this.#query()
    this.#onsets = updateOnsets(this.#onsets, reports, Date.now())
    const next = targetsReport(reports, this.#onsets)
    if (JSON.stringify(next) === JSON.stringify(this.#latest)) return
    this.#latest = next
    this.#onChange()
  }
}
