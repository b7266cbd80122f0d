import { BoundedMap } from '#shared/base/bounded-map.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { KUBERNETES_TEAM } from '#shared/definitions/ownership.ts'
import type { Clock } from '../../base/clock.ts'
import { isExempt, onlyTakesAway } from '../exemptions.ts'
import type { AdmissionRule } from '../rule.ts'
import { growthOf } from './size-limits.ts'

/** What the tokens of one team may write at once, and then per hour. Beyond this, they get 429. @limit Cluster and admin API */
const TEAM_WRITE_BYTES_MAX = 32 * 1024 * 1024
/** What a revision takes in the history, besides its message and definitions. */
const REVISION_BYTES = 512
const HOUR_MS = 3_600_000
const TEAMS_MAX = 100_000

/** A token bucket for each team. A write may overdraw it, so that none is too large to pass. Throws TOO_MANY_WRITES. */
export function createWriteBudget(clock: Pick<Clock, 'monotonic'>): AdmissionRule {
  /** When each team has paid for all that it has written. */
  const paidAtMs = new BoundedMap<string, number>(TEAMS_MAX)
  const debtMs = (team: string) => Math.max(0, (paidAtMs.get(team) ?? 0) - clock.monotonic())
  return {
    *validate(write) {
      const team = write.request.scope?.team
      const seconds = team === undefined ? 0 : Math.ceil((debtMs(team) - HOUR_MS) / 1_000)
      if (seconds <= 0 || isExempt(write) || growthOf(write.changes) < 0) return []
      if (yield* onlyTakesAway(write)) return []
      const detail = `Team "${team}" has written more than ${TEAM_WRITE_BYTES_MAX / 2 ** 20} MiB within an hour. Retry in ${seconds} s. Revocations, deletions and reverts are still accepted.`
      throw new RaftwayError('TOO_MANY_WRITES', detail, { extra: { retryAfterSeconds: seconds } })
    },
    onProposed({ request: { scope, message }, changes }) {
      // That team writes for all namespaces, so one of them could stop the updates of all others.
      if (scope === undefined || scope.team === KUBERNETES_TEAM) return
      const texts = [message ?? '', ...changes.map(({ after }) => after?.text ?? '')]
      const bytes = texts.reduce((sum, text) => sum + Buffer.byteLength(text), REVISION_BYTES)
      const owedMs = debtMs(scope.team) + (HOUR_MS * bytes) / TEAM_WRITE_BYTES_MAX
      paidAtMs.set(scope.team, clock.monotonic() + Math.min(owedMs, 2 * HOUR_MS))
    },
  }
}
