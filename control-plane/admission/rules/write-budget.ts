import { BoundedMap } from '#shared/base/bounded-map.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { KUBERNETES_TEAM } from '#shared/definitions/ownership.ts'
import type { Clock } from '../../base/clock.ts'
import type { WriteRequest } from '../../ports.ts'
import { isExempt, isUndo, onlyTakesAway } from '../exemptions.ts'
import type { AdmissionRule } from '../rule.ts'
import { growthOf } from './size-limits.ts'

/** What the tokens of one team may write at once, and then per hour. Beyond this, they get 429. @limit Cluster and admin API */
const TEAM_WRITE_BYTES_MAX = 32 * 1024 * 1024
/** The same for their reverts, which must pass when other writes no longer do. @limit Cluster and admin API */
const TEAM_REVERT_BYTES_MAX = 8 * 1024 * 1024
/** What a revision takes in the history, besides its message and definitions. */
const REVISION_BYTES = 512
const HOUR_MS = 3_600_000
const ACCOUNTS_MAX = 100_000

/** Two token buckets for each team. A write may overdraw them, so that none is too large to pass. Throws TOO_MANY_WRITES. */
export function createWriteBudget(clock: Pick<Clock, 'monotonic'>): AdmissionRule {
  /** When each account has paid for all that it has written. */
  const paidAtMs = new BoundedMap<string, number>(ACCOUNTS_MAX)
  const debtMs = (name: string) => Math.max(0, (paidAtMs.get(name) ?? 0) - clock.monotonic())
  return {
    *validate(write) {
      const account = findAccount(write.request)
      if (account === null) return []
      const seconds = Math.ceil((debtMs(account.name) - HOUR_MS) / 1_000)
      if (seconds <= 0 || isExempt(write) || growthOf(write.changes) < 0) return []
      // A call without a scope, such as a purge, is not a revocation.
      if (write.request.scope !== undefined && (yield* onlyTakesAway(write))) return []
      const detail = `The ${account.name} have exceeded ${account.bytesMax / 2 ** 20} MiB within an hour. Retry in ${seconds} s. Revocations and deletions are still accepted.`
      throw new RaftwayError('TOO_MANY_WRITES', detail, { extra: { retryAfterSeconds: seconds } })
    },
    onProposed({ request, changes }) {
      const account = findAccount(request)
      if (account === null) return
      // A staged change also pays for its promotion.
      const bytes = changes.reduce(
        (sum, { kind, after }) =>
          sum + (kind === 'StagedChange' ? 2 : 1) * Buffer.byteLength(after?.text ?? ''),
        REVISION_BYTES + Buffer.byteLength(request.message ?? ''),
      )
      const owedMs = debtMs(account.name) + (HOUR_MS * bytes) / account.bytesMax
      paidAtMs.set(account.name, clock.monotonic() + Math.min(owedMs, 2 * HOUR_MS))
    },
  }
}

function findAccount({ team, action }: WriteRequest) {
  // That team writes for all namespaces, so one of them could stop the updates of all others.
  if (team === undefined || team === KUBERNETES_TEAM || action.type === 'end-rollout') return null
  return isUndo(action)
    ? { name: `reverts of team "${team}"`, bytesMax: TEAM_REVERT_BYTES_MAX }
    : { name: `writes of team "${team}"`, bytesMax: TEAM_WRITE_BYTES_MAX }
}
