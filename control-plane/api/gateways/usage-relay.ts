import { GATEWAYS } from '#shared/api/gateways.ts'
import { methodAndPath } from '#shared/api/contract.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { FairShares } from '#shared/base/fair-shares.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { GATEWAYS_MAX, USAGE_COUNTS_MAX } from '#shared/base/bounds.ts'
import type { UsageReport, UsageResponse } from '#shared/protocols/usage-protocol.ts'
import { localCaller } from '../../access/caller.ts'
import type { Clock } from '../../base/clock.ts'
import type { ControlPlane } from '../../ports.ts'
import type { Forwarder } from '../cluster/forward.ts'
import type { ResponseContent } from '../response.ts'

/** Quota usage reports per second that a node passes to the log. Gateways accumulate usage while they wait. */
export const USAGE_REPORTS_PER_SECOND_MAX = 1_000
/** Maximum number of counts in the usage reports queued on a node. */
const USAGE_COUNTS_WAITING_MAX = 500_000
/** A queued report uses as much memory as this many counts. */
const REPORT_COUNTS = 10

/** The pause after a batch grows with the number of its reports, up to a limit, so a single report is barely delayed. */
const PAUSE_MS_EACH = 10
const PAUSE_MS_MAX = 50

type PendingReport = {
  readonly owner: string
  readonly report: UsageReport
  readonly response: PromiseWithResolvers<ResponseContent>
}

/** Reports that wait for the next batch, by owner and oldest first. `endPause` is null if they need not wait. */
type Queue = {
  readonly waiting: Map<string, PendingReport[]>
  readonly reportsMax: number
  endPause: (() => void) | null
}

type UsageRelayOptions = {
  readonly plane: Pick<ControlPlane, 'state' | 'node'>
  readonly clock: Pick<Clock, 'after'>
  readonly forwarder: Pick<Forwarder, 'carryOut'>
}

/**
 * Forwards the usage reports of this node's gateways to the leader in batches. Reports with usage are written to the log, so their
 * rate is limited. A gateway sends one report at a time, and accumulates usage while it waits.
 */
export class UsageRelay {
  readonly #options: UsageRelayOptions
  /** Reports that only query totals. They do not wait for the log. */
  readonly #querying: Queue = { waiting: new Map(), reportsMax: GATEWAYS_MAX, endPause: null }
  readonly #using: Queue = {
    waiting: new Map(),
    reportsMax: (USAGE_REPORTS_PER_SECOND_MAX * PAUSE_MS_MAX) / 1_000,
    endPause: null,
  }
  readonly #shares = new FairShares(USAGE_COUNTS_WAITING_MAX)

  constructor(options: UsageRelayOptions) {
    this.#options = options
  }

  /** Resolves with the leader's response. Owners take turns. Rejects with OVERLOADED, and like `Forwarder.carryOut`. */
  count(report: UsageReport, owner: string): Promise<ResponseContent> {
    if (!this.#shares.hasRoom(owner, report.counts.length + REPORT_COUNTS)) {
      const detail = 'Too many usage reports are waiting for the leader (USAGE_COUNTS_WAITING_MAX).'
      return Promise.reject(new RaftwayError('OVERLOADED', detail))
    }
    this.#shares.add(owner, report.counts.length + REPORT_COUNTS)
    const queue = report.counts.some(({ used }) => used > 0) ? this.#using : this.#querying
    const response = Promise.withResolvers<ResponseContent>()
    getOrCreate(queue.waiting, owner, () => []).push({ owner, report, response })
    if (queue.endPause === null) this.#next(queue)
    return response.promise
  }

  /** Rejects the queued reports. Their gateways send them to another node. */
  close(): void {
    const stopping = new RaftwayError('STOPPING', 'This node is stopping.')
    for (const { waiting, endPause } of [this.#querying, this.#using]) {
      endPause?.()
      for (const { response } of dequeueRoundRobin(waiting, Infinity)) response.reject(stopping)
    }
  }

  #next(queue: Queue): void {
    const due = dequeueRoundRobin(queue.waiting, queue.reportsMax)
    const pauseMs = Math.min(PAUSE_MS_MAX, due.length * PAUSE_MS_EACH)
    queue.endPause =
      due.length === 0 ? null : this.#options.clock.after(pauseMs, () => this.#next(queue))
    // `#pass` rejects the reports with its errors.
    for (const batch of splitIntoBatches(due)) void this.#pass(batch)
  }

  async #pass(batch: readonly PendingReport[]): Promise<void> {
    const reports = batch.map(({ report }) => report)
    try {
      const answer = await this.#countOnLeader(reports)
      const responses = answer.status === 200 ? buildResponses(answer) : []
      for (const [at, each] of batch.entries()) {
        const body = responses[at]
        each.response.resolve(body === undefined ? answer : { ...answer, body })
      }
    } catch (error) {
      for (const { response } of batch) response.reject(error)
    }
    for (const { owner, report } of batch)
      this.#shares.add(owner, -report.counts.length - REPORT_COUNTS)
  }

  #countOnLeader(reports: readonly UsageReport[]): Promise<ResponseContent> {
    const { forwarder, plane } = this.#options
    return forwarder.carryOut({
      target: methodAndPath(GATEWAYS.relayUsage).path,
      caller: localCaller(''),
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: Buffer.from(JSON.stringify({ reports })),
      isForwarded: false,
      // Repeatable calls share a connection with writes, which must not wait for usage. Gateways retry on their own.
      isRepeatable: false,
      async local() {
        const body = await countBatch(plane, reports)
        return { status: 200, revision: plane.state.revision, body }
      },
    })
  }
}

/** Counts the reports of a batch, on the leader. Rejects like `UsagePort.count`. */
export async function countBatch(
  plane: UsageRelayOptions['plane'],
  reports: readonly UsageReport[],
): Promise<{ readonly responses: readonly UsageResponse[] }> {
  return { responses: await Promise.all(reports.map((report) => plane.node.usage.count(report))) }
}

function buildResponses({ body }: ResponseContent): readonly UsageResponse[] {
  // The response of `countBatch`, here or on the leader.
  const members = (Buffer.isBuffer(body) ? JSON.parse(body.toString()) : body) as {
    readonly responses: readonly UsageResponse[]
  }
  return members.responses
}

/** Removes up to `max` reports, one of each owner at a time. */
function dequeueRoundRobin(waiting: Queue['waiting'], max: number): PendingReport[] {
  const taken: PendingReport[] = []
  // An owner that is added again comes last, and the loop reaches it again.
  for (const [owner, reports] of waiting) {
    if (taken.length >= max) break
    waiting.delete(owner)
    taken.push(...reports.splice(0, 1))
    if (reports.length > 0) waiting.set(owner, reports)
  }
  return taken
}

/** An empty report counts towards the size too. */
function measureReport({ counts }: UsageReport): number {
  return counts.length + 1
}

/** Splits reports so that no batch is larger than the largest report. */
function splitIntoBatches(due: readonly PendingReport[]): readonly (readonly PendingReport[])[] {
  const batches: PendingReport[][] = []
  let size = Number.POSITIVE_INFINITY
  for (const each of due) {
    size += measureReport(each.report)
    if (size > USAGE_COUNTS_MAX) {
      batches.push([])
      size = measureReport(each.report)
    }
    batches.at(-1)?.push(each)
  }
  return batches
}
