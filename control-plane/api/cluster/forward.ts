import type { IncomingMessage } from 'node:http'
import { backoffMs } from '#shared/base/backoff.ts'
import { describeError, ERROR_CODES, isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { sleep, type Clock } from '../../base/clock.ts'
import { CALLER_HEADER, encodeCaller, type Caller } from '../../access/caller.ts'
import type { ControlPlane, NodeAddress, NodeId } from '../../ports.ts'
import type { ResponseContent } from '../response.ts'
import type { Metrics } from '../metrics.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'

/** How often a refused call checks whether there is a new leader. */
const FORWARD_POLL_MS = 2
const FORWARD_RETRY_MS_MIN = 10
const FORWARD_RETRY_MS_MAX = 100

/** Header with the name of the forwarding node. A call with this header is never forwarded again. */
export const FORWARDED_HEADER = 'raftway-forwarded'

/** Code of an error before a connection was established. */
export const NOT_CONNECTED = 'NOT_CONNECTED'

/** Whether another node has forwarded this call. */
export function isForwarded(request: Pick<IncomingMessage, 'headers'>): boolean {
  return request.headers[FORWARDED_HEADER] !== undefined
}

/** How often a forwarded call checks whether its target still leads. */
const LEADER_CHECK_MS = 50

/** A call that only the leader can execute. */
export type LeaderCall = {
  readonly method: 'PUT' | 'PATCH' | 'POST' | 'DELETE'
  /** Path and query for the leader. */
  readonly target: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer
  /** Another node has forwarded the call, so it must not be forwarded again. */
  readonly isForwarded: boolean
  /** The caller, authenticated by the node that received the call. The leader relies on it. */
  readonly caller: Caller
  /**
   * Whether the call is safe to retry, because it has an idempotency key. Otherwise it is not retried after an attempt with an unknown
   * outcome.
   */
  readonly isRepeatable: boolean
  /** Called before the call is sent to another node. Throws to refuse it. */
  beforeForwarding?(): void
  /** Runs the call on this node, which must be the leader. */
  local(): Promise<ResponseContent>
}

/** A forwarded call as an HTTP request. */
export type ForwardedRequest = Pick<LeaderCall, 'method' | 'target' | 'headers' | 'body'> & {
  /** Base URL of the leader's API. */
  readonly origin: string
  /** Aborted when the response is no longer needed. */
  readonly signal: AbortSignal
}

/** Sends forwarded calls to the leader. */
export type ForwardPort = {
  /**
   * Resolves with any response. After an error with the code NOT_CONNECTED, the leader has not received the request. After any
   * other error, it may have.
   */
  send(request: ForwardedRequest): Promise<ResponseContent>
  close(): Promise<void>
}

type Attempt =
  | { readonly type: 'answered'; readonly answer: ResponseContent }
  | {
      readonly type: 'failed'
      /** The node that received the request. */
      readonly by: NodeId
      readonly isUncertain: boolean
      readonly reason: string
    }
  /** No leader was found in time. */
  | { readonly type: 'no-leader'; readonly reason: string }

/** Pending repeatable calls to one leader. They are aborted together. */
type PendingCalls = {
  readonly leader: Pick<NodeAddress, 'id' | 'api'>
  readonly abort: AbortController
  calls: number
}

/** For calls that are never aborted. */
const NEVER = new AbortController().signal

export type ForwarderOptions = {
  readonly plane: ControlPlane
  readonly clock: Clock
  readonly port: ForwardPort
  readonly metrics: Pick<Metrics, 'onForwarded'>
  readonly logger: Logger
  /** How long a call searches for a leader, in milliseconds: two election timeouts. */
  readonly leaderWaitMs: number
}

/** Forwards calls to the leader, and retries them if the leader changes. */
export class Forwarder {
  readonly #options: ForwarderOptions
  readonly #inFlight = new Set<PendingCalls>()
  /** Stops the checks for a new leader, which run while calls are pending. */
  #endLeaderCheck: (() => void) | null = null

  constructor(options: ForwarderOptions) {
    this.#options = options
  }

  /**
   * Returns the leader's response, or this node's own if it is the leader. Retries attempts that reached no leader until the timeout.
   * Then throws NO_LEADER, or WRITE_UNCERTAIN if one of them may have been executed.
   */
  async carryOut(call: LeaderCall): Promise<ResponseContent> {
    const { plane, clock } = this.#options
    if (call.isForwarded) return carryOutHere(plane, call)
    let isUncertain = false
    let deadline: number | null = null
    for (let step = 0; ; step++) {
      const attempt = await this.#attempt(call, deadline).catch((error: unknown) => {
        throw isUncertain && leavesOpen(statusForError(error))
          ? failure(true, describeError(error))
          : error
      })
      if (attempt.type === 'answered') {
        const { status } = attempt.answer
        if (isUncertain && leavesOpen(status)) throw failure(true, `status ${status}`)
        return attempt.answer
      }
      if (attempt.type === 'no-leader') throw failure(isUncertain, attempt.reason)
      isUncertain ||= attempt.isUncertain
      deadline ??= clock.monotonic() + this.#options.leaderWaitMs
      const pauseMs = backoffMs(step, FORWARD_RETRY_MS_MIN, FORWARD_RETRY_MS_MAX)
      const isOver = clock.monotonic() + pauseMs >= deadline
      if (isOver || (isUncertain && !call.isRepeatable)) throw failure(isUncertain, attempt.reason)
      await this.#untilAnotherLeads(attempt.by, pauseMs)
    }
  }

  async close(): Promise<void> {
    this.#endLeaderCheck?.()
    this.#endLeaderCheck = null
    await this.#options.port.close()
  }

  /** Waits for `ms`, or until a node other than `asked` becomes leader. */
  async #untilAnotherLeads(asked: NodeId, ms: number): Promise<void> {
    const { plane, clock } = this.#options
    const deadline = clock.monotonic() + ms
    for (;;) {
      const leader = plane.leader()
      const leftMs = deadline - clock.monotonic()
      if (leftMs <= 0 || (leader !== null && leader.id !== asked)) return
      await sleep(clock, Math.min(FORWARD_POLL_MS, leftMs))
    }
  }

  async #attempt(call: LeaderCall, deadline: number | null): Promise<Attempt> {
    const { plane, clock, leaderWaitMs } = this.#options
    if (plane.isLeader) return attemptHere(call, plane.self.id)
    let leader = plane.leader()
    if (leader === null) {
      const leftMs = deadline === null ? leaderWaitMs : Math.max(1, deadline - clock.monotonic())
      try {
        leader = await plane.node.waitForLeader(leftMs)
      } catch (error) {
        if (!isRaftwayError(error, 'NO_LEADER', 'TIMEOUT')) throw error
        return { type: 'no-leader', reason: describeError(error) }
      }
    }
    if (leader.id !== plane.self.id) return this.#send(call, leader)
    if (plane.isLeader) return attemptHere(call, plane.self.id)
    const reason = 'this node is becoming the leader'
    return { type: 'failed', by: plane.self.id, isUncertain: false, reason }
  }

  async #send(call: LeaderCall, leader: NodeAddress): Promise<Attempt> {
    const { metrics, plane, logger, port } = this.#options
    call.beforeForwarding?.()
    const under = call.isRepeatable ? this.#under(leader) : null
    if (under !== null) under.calls++
    try {
      const { method, target, body } = call
      const headers = {
        ...call.headers,
        [CALLER_HEADER]: encodeCaller(call.caller),
        [FORWARDED_HEADER]: plane.self.name,
      }
      const signal = under?.abort.signal ?? NEVER
      const response = await port.send({
        origin: leader.api,
        method,
        target,
        headers,
        body,
        signal,
      })
      const refusal = parseRefusal(response)
      metrics.onForwarded(refusal === null ? 'answered' : 'refused')
      if (refusal === null) return { type: 'answered', answer: response }
      const isUncertain = refusal === 'WRITE_UNCERTAIN'
      return { type: 'failed', by: leader.id, isUncertain, reason: refusal }
    } catch (error) {
      metrics.onForwarded('broken')
      const reason = `${leader.name}: ${describeError(error)}`
      logger.debug({ leader: leader.name, node: plane.self.name, reason }, 'forwarding failed')
      return { type: 'failed', by: leader.id, isUncertain: !isNeverSent(error), reason }
    } finally {
      if (under !== null) under.calls--
    }
  }

  #under({ id, api }: NodeAddress): PendingCalls {
    for (const known of this.#inFlight) {
      if (known.leader.id === id && known.leader.api === api) return known
    }
    const under = { leader: { id, api }, abort: new AbortController(), calls: 0 }
    this.#inFlight.add(under)
    this.#endLeaderCheck ??= this.#options.clock.every(LEADER_CHECK_MS, () => this.#checkLeaders())
    return under
  }

  /**
   * Aborts calls to a former leader: if it was cut off without closing its connections, they would wait until the
   * timeout. Calls that cannot be repeated continue, because after a leadership transfer the old leader still answers
   * them.
   */
  #checkLeaders(): void {
    const leader = this.#options.plane.leader()
    for (const under of this.#inFlight) {
      const { id, api } = under.leader
      const isOld = leader !== null && (leader.id !== id || leader.api !== api)
      if (!isOld && under.calls > 0) continue
      this.#inFlight.delete(under)
      if (isOld) under.abort.abort(new Error('the connection to the leader was closed'))
    }
    if (this.#inFlight.size > 0) return
    this.#endLeaderCheck?.()
    this.#endLeaderCheck = null
  }
}

/** Responses from a node that is not, or is no longer, the leader. */
const REFUSALS = ['NOT_LEADER', 'NO_LEADER', 'WRITE_UNCERTAIN', 'STOPPING', 'NOT_FORMED'] as const
type Refusal = (typeof REFUSALS)[number]

async function carryOutHere(plane: ControlPlane, call: LeaderCall): Promise<ResponseContent> {
  if (plane.isLeader) return call.local()
  const leader = plane.leader()?.name ?? null
  throw new RaftwayError('NOT_LEADER', `${plane.self.name} is not the leader.`, {
    extra: { leader },
  })
}

async function attemptHere(call: LeaderCall, by: NodeId): Promise<Attempt> {
  try {
    return { type: 'answered', answer: await call.local() }
  } catch (error) {
    if (!isRaftwayError(error, 'NOT_LEADER', 'NO_LEADER', 'WRITE_UNCERTAIN')) throw error
    return {
      type: 'failed',
      by,
      isUncertain: error.code === 'WRITE_UNCERTAIN',
      reason: describeError(error),
    }
  }
}

function parseRefusal(response: ResponseContent): Refusal | null {
  if (response.status !== 503 || !Buffer.isBuffer(response.body)) return null
  const { code } = asObject(tryParseJson(response.body.toString()))
  return REFUSALS.find((refusal) => refusal === code) ?? null
}

function isNeverSent(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === NOT_CONNECTED
}

/**
 * Whether a rejected retry leaves the outcome of the earlier attempt unknown. It does if the node could not execute it, or if the
 * rejection depends on the current state, because the earlier attempt may still be in flight. This includes an invalid definition:
 * another one may have claimed its route or key temporarily. A malformed request was malformed the first time too.
 */
function leavesOpen(status: number): boolean {
  return status >= 300 && !FAULTS_OF_REQUEST.includes(status)
}

const FAULTS_OF_REQUEST: readonly number[] = [400, 413, 415]

function statusForError(error: unknown): number {
  return isRaftwayError(error) ? ERROR_CODES[error.code].status : 500
}

function failure(isUncertain: boolean, reason: string): RaftwayError {
  if (!isUncertain)
    return new RaftwayError('NO_LEADER', `No leader accepted the request: ${reason}.`)
  const detail = `The leader was lost before it responded, and no new leader responded in time: ${reason}.`
  return new RaftwayError('WRITE_UNCERTAIN', detail)
}
