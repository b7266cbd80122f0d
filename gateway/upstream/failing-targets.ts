import { FAILING_TARGETS_MAX, REPORT_MS } from '../../shared/limits.ts'
import type { GatewayReport } from '../../shared/protocols/watch-protocol.ts'
import type { TargetReport, UpstreamReport } from './report.ts'

const REASON_CHARS_MAX = 500

type FailingTarget = NonNullable<GatewayReport['failing']>[number]

/** Returns the targets that get no requests because they failed, for display with an API. */
export function failingTargets(upstreams: readonly UpstreamReport[]): readonly FailingTarget[] {
  const failing: FailingTarget[] = []
  for (const { upstream, targets } of upstreams) {
    for (const target of targets) {
      if (failing.length === FAILING_TARGETS_MAX) return failing
      if (target.state !== 'down' && target.state !== 'ejected') continue
      const reason = reasonOf(target).slice(0, REASON_CHARS_MAX)
      failing.push({ upstream, url: target.url, reason })
    }
  }
  return failing
}

function reasonOf({ state, denied, lastCheck }: TargetReport): string {
  if (denied !== null) return denied
  if (state === 'ejected') return 'too many requests failed'
  return lastCheck?.failure ?? 'the health check fails'
}

/** Checks the targets every REPORT_MS, and reports when the set of failing ones changes. */
export class FailingTargetWatch {
  readonly #timer: NodeJS.Timeout
  #latest: readonly FailingTarget[] = []

  constructor(ask: () => Promise<readonly UpstreamReport[]>, onChange: () => unknown) {
    const look = async (): Promise<void> => {
      const next = failingTargets(await ask())
      const isSame = JSON.stringify(next) === JSON.stringify(this.#latest)
      this.#latest = next
      if (!isSame) onChange()
    }
    // A worker that does not respond in time is skipped, so that this never rejects.
    this.#timer = setInterval(() => void look(), REPORT_MS)
    this.#timer.unref()
  }

  get latest(): readonly FailingTarget[] {
    return this.#latest
  }

  close(): void {
    clearInterval(this.#timer)
  }
}
