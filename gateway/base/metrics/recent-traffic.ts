import {
  addCounts,
  COUNT,
  COUNTS_LENGTH,
  LATENCY_BUCKETS_MS,
  type MeasuredTraffic,
  type ResultKind,
  type Traffic,
} from '#shared/protocols/rollout-protocol.ts'
import { COMPARED_STATUSES } from '#shared/records/outcome.ts'

/** The past consists of the last complete period and the current one. */
const PERIOD_MS = 60_000

/** The step of a rollout that is measured, and the APIs that it affects. Null: all APIs. */
export type MeasuredStep = {
  readonly id: string
  readonly step: number
  /** A higher number starts the step again. */
  readonly attempt?: number
  readonly apis: readonly string[] | null
}

/** What became of a rollout's change on this gateway. `kept`: it was a canary. `adopted`: it was not. */
export type RolloutEnd = 'withdrawn' | 'kept' | 'adopted'

/** Counts by the name of the API. Null: no route matched. */
type Period = { readonly fromMs: number; readonly counts: Map<string | null, Float64Array> }

/**
 * The statuses and latencies of a worker's requests by API, for judging rollouts. Between rollouts it keeps the last minute or two.
 * During one, that past is frozen, and each step is counted by itself. Needs no timer.
 */
export class RecentTraffic {
  #past: readonly Period[] = []
  #pastMs = 0
  #current: Period
  #step: MeasuredStep | null = null

  constructor(nowMs: number) {
    this.#current = { fromMs: nowMs, counts: new Map() }
  }

  /** Counts a finished request. */
  add(api: string | null, kind: ResultKind, durationMs: number, nowMs: number): void {
    if (this.#step === null && nowMs - this.#current.fromMs > PERIOD_MS)
      this.#close([this.#current], nowMs)
    let counts = this.#current.counts.get(api)
    if (counts === undefined)
      this.#current.counts.set(api, (counts = new Float64Array(COUNTS_LENGTH)))
    let bucket = 0
    while (durationMs > (LATENCY_BUCKETS_MS[bucket] ?? Infinity)) bucket++
    increment(counts, COUNT.requests)
    increment(counts, COUNT.latency + bucket)
    if (kind === 'ok') return
    increment(
      counts,
      kind === 'failed' ? COUNT.errors : COUNT.statuses + COMPARED_STATUSES.indexOf(kind),
    )
  }

  /** The routes have changed, so earlier requests no longer show how the stable side behaves. */
  routesChanged(nowMs: number): void {
    if (this.#step === null) this.#close([], nowMs)
  }

  /** Returns the traffic of a step. The first call for a step starts it. */
  measure(step: MeasuredStep, nowMs: number): MeasuredTraffic {
    const before = this.#step
    this.#step = step
    if (before === null) this.#close([...this.#past, this.#current], nowMs, this.#pastMs)
    else if (before.id !== step.id || before.step !== step.step || before.attempt !== step.attempt)
      this.#restart(nowMs)
    return {
      now: sumTraffic([this.#current], nowMs - this.#current.fromMs, step),
      past: sumTraffic(this.#past, this.#pastMs, step),
    }
  }

  /** Ends a rollout. Only requests of the config that is served from now on stay, as the reference of the next one. */
  resume(end: RolloutEnd, nowMs: number): void {
    this.#step = null
    if (end === 'withdrawn') this.#restart(nowMs)
    else this.#close(end === 'kept' ? [this.#current] : [], nowMs)
  }

  #close(past: readonly Period[], nowMs: number, earlierMs = 0): void {
    this.#past = past
    this.#pastMs = past.length === 0 ? 0 : earlierMs + nowMs - this.#current.fromMs
    this.#restart(nowMs)
  }

  #restart(nowMs: number): void {
    this.#current = { fromMs: nowMs, counts: new Map() }
  }
}

function increment(counts: Float64Array, at: number): void {
  counts[at] = (counts[at] ?? 0) + 1
}

function sumTraffic(periods: readonly Period[], ms: number, { apis }: MeasuredStep): Traffic {
  const [all, affected] = [addCounts([], []), addCounts([], [])]
  const names = apis && new Set(apis)
  for (const [api, counts] of periods.flatMap((period) => [...period.counts])) {
    addCounts(all, counts)
    if (api !== null && names?.has(api) !== false) addCounts(affected, counts)
  }
  return { ms: Math.round(ms), all, affected }
}
