import type { FieldValue } from '#shared/records/access-record.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import { BreakerPass } from '../../upstream/breaker-pass.ts'
import type { UpstreamFailure } from '../../upstream/connections/upstream-connection.ts'
import { sameTargets, type LiveTarget, type LiveUpstream } from '../../upstream/live-upstreams.ts'
import {
  isIdempotent,
  mayRetry,
  mayRetryStatus,
  retryDelayMs,
} from '../../upstream/retry-policy.ts'
import { callEnded } from '../../upstream/target-state.ts'
import type { RequestContext } from '../context.ts'
import { targetVerdict } from '../outcome.ts'
import type { Reply } from '../../http/reply.ts'
import type { RequestServices } from '../services.ts'
import { extractRequestKey } from '#shared/routing/match/request-key.ts'
import type { Exchange } from '../../http/exchange.ts'
import { isTargetsFault, noTargetReply, openReply, upstreamErrorReply } from './upstream-replies.ts'
import { stuckTarget } from './sticky.ts'
import { chooseReplica } from '../mesh/replica-affinity.ts'

/** How long a retry waits for the lookup of targets that its failed connection caused. */
const REFRESH_WAIT_MS = 250

const NONE_FAILED: readonly LiveTarget[] = []

/**
 * The attempts to send one request: chooses their targets, allows retries, and reports each result to the upstream's
 * health, circuit breaker and retry budget.
 */
export class Attempts {
  /** The target of the current attempt. Null: between attempts. */
  target: LiveTarget | null = null
  /** The reply if the circuit breaker is open. Null: the request may be sent. */
  readonly refusal: Reply | null = null
  readonly #context: RequestContext
  readonly #services: RequestServices
  readonly #compiled: CompiledUpstream
  #live: LiveUpstream
  /** Targets that failed this request. */
  #failed = NONE_FAILED
  /** Null: the upstream has no circuit breaker. */
  #pass: BreakerPass | null = null
  #hasAwaitedRefresh = false
  /** A response has begun well, and its end decides about the target. */
  #isUndecided = false

  constructor(context: RequestContext, compiled: CompiledUpstream, services: RequestServices) {
    this.#context = context
    this.#services = services
    this.#compiled = compiled
    this.#live = services.upstreams.acquire(compiled)
    const { breaker, budget } = this.#live
    if (breaker !== null) {
      const { startedAtMs } = context
      this.#pass = BreakerPass.of(breaker, startedAtMs)
      if (this.#pass === null) this.refusal = openReply(breaker.retryAfterMs(startedAtMs))
    }
    if (this.refusal === null) budget?.requestCame()
  }

  /** Chooses the target of the next attempt. Returns null if none is available. */
  next(nowMs: number): LiveTarget | null {
    if (this.#live.discovery !== null) {
      if (this.#mustAwaitRefresh) return null
      const { upstreams } = this.#services
      // A retry must not go to a target that was removed since the first attempt.
      if (upstreams.isRetargeted(this.#live)) {
        this.#live = upstreams.renew(this.#live)
        this.#failed = sameTargets(this.#live, this.#failed)
      }
      this.#context.internal.discovered = this.#live.targets
      this.#recordService()
    }
    const { exchange, outgoing } = this.#context
    const { pinned } = outgoing
    this.target = pinned === null ? null : pinnedTarget(this.#live, pinned.token)
    if (!pinned?.lost)
      this.target ??=
        this.#chooseReplica(nowMs) ?? chooseTarget(this.#live, exchange, this.#failed, nowMs)
    return this.target
  }

  #chooseReplica(nowMs: number): LiveTarget | null {
    const affinity = this.#live.targets[0]?.transport?.affinity()
    if (affinity === undefined) return null
    const { selector, targets } = this.#live
    const usable: LiveTarget[] = []
    for (const target of targets)
      if (!this.#failed.includes(target) && selector.mayChoose(target, nowMs)) usable.push(target)
    return chooseReplica(this.#context, affinity, this.#live, usable)
  }

  /**
   * When `next` found no target: waits until discovery has found the first or newer ones, then calls `onFound`. Calls `onFailed` if
   * that takes too long, or if there is nothing to wait for. Returns a function that stops the wait.
   */
  awaitTargets(onFound: () => void, onFailed: (reply: Reply) => void): () => void {
    const { discovery } = this.#live
    const isRefresh = this.#mustAwaitRefresh
    if (discovery === null || !(isRefresh || discovery.mayWait)) {
      onFailed(this.#context.outgoing.pinned?.lost ?? noTargetReply(this.#live))
      return () => {}
    }
    const { after, upstreams } = this.#services
    const stop = (): void => {
      stopTimer()
      stopWaiting()
    }
    this.#hasAwaitedRefresh ||= isRefresh
    const stopTimer = after(isRefresh ? REFRESH_WAIT_MS : this.#compiled.connectMs, () => {
      stopWaiting()
      if (isRefresh) onFound()
      else onFailed(noTargetReply(this.#live))
    })
    const stopWaiting = discovery.whenKnown(() => {
      stopTimer()
      if (!isRefresh) this.#live = upstreams.renew(this.#live)
      onFound()
    })
    return stop
  }

  /** Records the time until the head of a response with this effective status, for `balance: latency`. */
  recordLatency(status: number, ms: number): void {
    const { startedAtMs } = this.#context.attempt
    if (this.target !== null)
      this.#live.selector.responded(this.target, status, startedAtMs, startedAtMs + ms)
  }

  /** Counts a failed attempt in the metrics and on the status page. `reportResult` decides about the target's health. */
  count(failure: UpstreamFailure): void {
    this.#services.metrics.upstreamFailed(this.#compiled.key, failure.code)
    this.#services.upstreams.noteFailure(this.#live, this.target, failure)
  }

  /** Like `reportResult`, for a response with this effective status. */
  reportStatus(status: number): void {
    const verdict = targetVerdict(status, this.#context)
    if (verdict === 'bad') {
      const { responseError } = this.#context.internal
      const detail = responseError?.reason ?? `the target responded with ${status}`
      this.#services.upstreams.noteFailure(this.#live, this.target, { detail })
    }
    if (verdict === 'none') this.cancel()
    else this.reportResult(verdict === 'good')
  }

  /**
   * Leaves the verdict on a response to `conclude`, because it may still fail. Returns whether the circuit breaker or the target's
   * health waits for that verdict.
   */
  deferVerdict(): boolean {
    this.cancel()
    this.#isUndecided = true
    return this.#pass !== null || (this.target?.state.failuresInRow ?? 0) > 0
  }

  /** Counts a response that is still streaming as a success. If it fails later, that counts against the target too. */
  presumeSuccess(): void {
    if (!this.#isUndecided || this.#context.internal.responseError !== null)
      return this.conclude(false)
    this.reportResult(true)
    this.#isUndecided = true
    this.settle()
  }

  /** Gives a deferred verdict. A response that is neither complete nor an error says nothing about its target. */
  conclude(isComplete: boolean): void {
    if (this.#isUndecided) {
      const { responseError } = this.#context.internal
      if (responseError !== null) this.reportStatus(responseError.status)
      else if (isComplete) this.reportResult(true)
      this.#isUndecided = false
    }
    this.settle()
  }

  /** Reports the result of an attempt to the target's health and to the circuit breaker, which counts only the last one. */
  reportResult(isGood: boolean): void {
    this.#isUndecided = false
    this.#pass?.setOutcome(isGood ? 'good' : 'bad')
    const { target } = this
    if (target === null) return
    if (!isGood) this.#live.selector.failed(target, this.#services.now())
    else if (target.state.failuresInRow > 0) this.#live.selector.succeeded(target)
  }

  /** The client disconnected, so the circuit breaker does not count the request. */
  cancel(): void {
    this.#pass?.setOutcome('none')
  }

  /** Reports the result to the circuit breaker. Later results do not reach it. */
  settle(): void {
    this.#pass?.settle(this.#services.now())
  }

  /** Whether to retry after a failure. Charges the retry to the budget. */
  mayRetry(
    failure: UpstreamFailure,
    attempt: {
      readonly isSent: boolean
      readonly isBodyStarted: boolean
      readonly isTryTimeout: boolean
    },
  ): boolean {
    const { outgoing } = this.#context
    if (outgoing.pinned?.lost === null && !attempt.isSent && isTargetsFault(failure))
      outgoing.pinned = null
    // A server that cannot be reached has lost its sessions.
    if (outgoing.pinned !== null && !attempt.isSent) return false
    const { isRepeatable } = this
    const failed = { ...attempt, isRepeatable, code: failure.code, attemptsLeft: this.#left }
    return mayRetry(failed) && this.#spendRetryBudget()
  }

  /** Whether to retry after a response with this status. Charges the retry to the budget. */
  mayRetryStatus(status: number, isBodyStarted: boolean): boolean {
    const attempt = {
      isRepeatable: this.isRepeatable,
      isBodyStarted,
      attemptsLeft: this.#left,
    }
    return mayRetryStatus(this.#compiled.retry, status, attempt) && this.#spendRetryBudget()
  }

  /** The reply when the last attempt failed. */
  replyFor(failure: UpstreamFailure, isSent: boolean): Reply {
    // A target that is only busy still has the session.
    const { pinned } = this.#context.outgoing
    return pinned?.lost && !isSent && isTargetsFault(failure)
      ? pinned.lost
      : upstreamErrorReply(failure)
  }

  /** The client gets this error in place of a response. */
  noteError({ status }: Reply): void {
    if (this.#context.attempt.upstreamMs === null) this.#live.discovery?.meshCall?.onFailed(status)
    this.#recordService()
  }

  /** Other ports describe their calls themselves, and a fetch has no record. */
  #recordService(): void {
    const { internal } = this.#context
    const call = this.#live.discovery?.meshCall
    if (call === undefined || internal.port !== null || internal.fetch !== null) return
    const fields: Record<string, FieldValue> = (internal.fields ??= {})
    fields['callerService'] = call.from
    fields['calledService'] = call.to
    fields['hop'] = 'caller'
  }

  /** Leaves a target that failed. Returns the milliseconds to wait before the next attempt. */
  leaveFailed(): number {
    const { metrics, random } = this.#services
    metrics.count('retries')
    if (this.target !== null) this.#failed = [...this.#failed, this.target]
    this.leave()
    return retryDelayMs(this.#compiled.retry, this.#failed.length, random)
  }

  /** Ends the current attempt. */
  leave(): void {
    if (this.target !== null) callEnded(this.target.state)
    this.target = null
  }

  /** Ends all attempts. Call it once, when the target is no longer needed. `conclude` must follow. */
  end(): void {
    if (this.target !== null) callEnded(this.target.state)
    this.#services.upstreams.release(this.#live)
  }

  /** The circuit breaker refuses other requests until it has the result of this one. */
  get isProbe(): boolean {
    return this.#live.breaker?.stateAt(this.#services.now()) === 'half-open'
  }

  /** Whether the request may reach a target twice. */
  get isRepeatable(): boolean {
    const { isRepeatable, method } = this.#context.outgoing
    return isRepeatable || isIdempotent(method)
  }

  get #mustAwaitRefresh(): boolean {
    const isRetry = this.#failed.length > 0
    return isRetry && !this.#hasAwaitedRefresh && this.#live.discovery?.isRefreshing === true
  }

  get #left(): number {
    if (this.#context.internal.port?.isMesh === true) return 0
    return this.#compiled.retries - this.#failed.length
  }

  #spendRetryBudget(): boolean {
    return this.#live.budget?.spend(this.#services.now()) ?? true
  }
}

/**
 * The target that holds a session. Null: it was removed, or its health checks fail. A target that is ejected or has weight 0 gets no
 * new sessions, but keeps those that it has: no other target could serve them.
 */
function pinnedTarget({ byToken }: LiveUpstream, token: string): LiveTarget | null {
  const target = byToken.get(token)
  return target?.state.isUp === true ? target : null
}

/**
 * Chooses the target of an attempt. The first attempt goes to the target of the client's sticky session, if there is one.
 * Otherwise load balancing decides. Returns null if no target is available.
 */
function chooseTarget(
  live: LiveUpstream,
  exchange: Exchange,
  tried: readonly LiveTarget[],
  nowMs: number,
): LiveTarget | null {
  const { sticky, hashOn } = live.compiled
  if (sticky !== null && tried.length === 0) {
    const stuck = stuckTarget(sticky, live, { exchange, nowMs })
    if (stuck !== null) return stuck
  }
  const key = hashOn === null ? undefined : extractRequestKey(hashOn, exchange)
  return live.selector.choose(key ?? exchange.clientAddress, tried, nowMs)
}
