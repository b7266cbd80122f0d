import { FAILING_TARGETS_MAX } from '#shared/limits.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { worstFirst } from '#shared/target-standings.ts'
import { ZONE_NAME } from '#shared/zone.ts'
import type { TargetReport, UpstreamReport } from './report.ts'

const REASON_CHARS_MAX = 500

type FailingTarget = NonNullable<GatewayReport['failing']>[number]

/** Returns the targets that fail their requests, or get none because they failed, for display with an API. */
export function failingTargets(upstreams: readonly UpstreamReport[]): readonly FailingTarget[] {
  const failing: FailingTarget[] = []
  for (const { upstream, targets } of upstreams) {
    for (const target of targets) {
      if (failing.length === FAILING_TARGETS_MAX) return failing
      if (!['failing', 'ejected', 'down'].includes(target.state)) continue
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
type TargetsReport = Pick<GatewayReport, 'failing' | 'targets' | 'targetsOmitted'>

/** If there are too many targets, healthy ones are omitted first. */
function targetsReport(reports: readonly UpstreamReport[]): TargetsReport {
  // Nodes accept only the upstreams of definitions, and only valid zones. A discovery provider may return others.
  const upstreams = reports.filter(({ upstream }) => /^(Api|Stream|Upstream)\//.test(upstream))
  const all = upstreams
    .flatMap(({ upstream, targets }) =>
      targets.map(({ url, state, backup, zone, lastFailure: last }) => ({
        upstream,
        url,
        state,
        ...(backup && { backup }),
        ...(zone !== undefined && ZONE_NAME.test(zone) && { zone }),
        ...(last && { lastFailure: { ...last, reason: last.reason.slice(0, REASON_CHARS_MAX) } }),
      })),
    )
    .sort((a, b) => worstFirst(a, b) || Number('lastFailure' in b) - Number('lastFailure' in a))
  const omitted = all.length - FAILING_TARGETS_MAX
  return {
    failing: [...failingTargets(upstreams)],
    ...(all.length > 0 && { targets: all.slice(0, FAILING_TARGETS_MAX) }),
    ...(omitted > 0 && { targetsOmitted: omitted }),
  }
}

/** Reports when the state or the last failure of a target changes. */
export class FailingTargetWatch {
  readonly #query: () => Promise<readonly UpstreamReport[]>
  readonly #onChange: () => unknown
  #latest: TargetsReport = { failing: [] }

  constructor(ask: () => Promise<readonly UpstreamReport[]>, onChange: () => unknown) {
    this.#query = ask
    this.#onChange = onChange
  }

  get latest(): TargetsReport {
    return this.#latest
  }

  /** Call it regularly. Never rejects: a worker that does not respond in time is skipped. */
  async poll(): Promise<void> {
    const next = targetsReport(await this.#query())
    if (JSON.stringify(next) === JSON.stringify(this.#latest)) return
    this.#latest = next
    this.#onChange()
  }
}
