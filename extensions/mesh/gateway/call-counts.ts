import { classifyOutcome } from '#shared/records/outcome.ts'
import {
  addCounts,
  COUNTED_PAIRS_MAX,
  countsOfPair,
  toLatencyBucket,
  type CallCounts,
} from '../protocol.ts'
import type { MeshReport } from '../schemas.ts'
import type { WorkerMessage } from './messages.ts'

/** A worker sends its counts this long after the first call. */
const SEND_MS = 1_000
/** The supervisor keeps the counts of a minute, in steps of five seconds. */
const STEP_MS = 5_000
const STEPS = 12

/** Counts the calls of one worker. */
export class CallCounter {
  readonly #send: (calls: WorkerMessage) => void
  readonly #pairs = new Map<string, CallCounts>()

  constructor(send: (calls: WorkerMessage) => void) {
    this.#send = send
  }

  /** Counts a call that `callers` does not allow. */
  deny(from: string, to: string): void {
    this.#countsOf(from, to).denied += 1
  }

  /** Counts a call by its effective status. `durationMs` is null if no sidecar has served it. */
  add(from: string, to: string, status: number, durationMs: number | null): void {
    const outcome = classifyOutcome(status)
    if (outcome === 'cancelled') return
    const counts = this.#countsOf(from, to)
    counts[outcome] += 1
    if (durationMs === null) return
    const bucket = toLatencyBucket(durationMs)
    counts.latency[bucket] = (counts.latency[bucket] ?? 0) + 1
  }

  #countsOf(from: string, to: string): CallCounts {
    if (this.#pairs.size === 0) setTimeout(() => this.#flush(), SEND_MS).unref()
    return countsOfPair(this.#pairs, from, to)
  }

  #flush(): void {
    this.#send([...this.#pairs.values()])
    this.#pairs.clear()
  }
}

/** The calls of all workers in the last minute. No timer runs while there are none. */
export class CallWindow {
  /** Called when `report` has changed. Only a new pair of services needs a report at once. */
  onChange: (when?: 'later') => void = () => {}
  /** Oldest first. Empty while there were no calls. */
  #steps: { readonly startMs: number; readonly pairs: Map<string, CallCounts> }[] = []
  #timer: NodeJS.Timeout | undefined

  add(calls: WorkerMessage): void {
    if (this.#steps.length === 0) {
      this.#steps.push({ startMs: performance.now() - SEND_MS, pairs: new Map() })
      this.#timer = setInterval(() => this.#advance(), STEP_MS).unref()
    }
    const isNew = calls.some(
      ({ from, to }) => !this.#steps.some(({ pairs }) => pairs.has(`${from} ${to}`)),
    )
    const pairs = this.#steps.at(-1)?.pairs ?? new Map()
    for (const counts of calls) addCounts(countsOfPair(pairs, counts.from, counts.to), counts)
    this.onChange(isNew ? undefined : 'later')
  }

  /** If there are too many pairs, those with the fewest calls are omitted. */
  report(): Pick<MeshReport, 'calls' | 'windowMs'> {
    const [oldest] = this.#steps
    if (oldest === undefined) return {}
    const sums = new Map<string, CallCounts>()
    for (const counts of this.#steps.flatMap(({ pairs }) => [...pairs.values()]))
      addCounts(countsOfPair(sums, counts.from, counts.to), counts)
    const total = ({ ok, denied, refused, failed }: CallCounts): number =>
      ok + denied + refused + failed
    return {
      windowMs: Math.max(SEND_MS, Math.round(performance.now() - oldest.startMs)),
      calls: [...sums.values()].toSorted((a, b) => total(b) - total(a)).slice(0, COUNTED_PAIRS_MAX),
    }
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  #advance(): void {
    this.#steps = [...this.#steps, { startMs: performance.now(), pairs: new Map() }].slice(-STEPS)
    if (this.#steps.every(({ pairs }) => pairs.size === 0)) {
      this.#steps = []
      this.stop()
    }
    this.onChange('later')
  }
}
