// Bounds the time of matches on RE2. Most take a fraction of the worst case, which is the size of the pattern multiplied by that of the
// text. So their time is measured, not estimated.
import { createContext, Script, type Context } from 'node:vm'
import { getOwnMember } from 'raftway/content'
import { getOrCreate } from 'raftway/util'

/** Processor time for matches in one turn, for each MiB of `bodyBytesMax`. */
const TURN_MS_MAX = 20
/** A single match is aborted after this time, for each MiB of `bodyBytesMax`. */
const MATCH_MS_MAX = 30
/** Characters multiplied by the size of the pattern. The slowest pattern takes 11 ns for each. A match with more gets a deadline. */
const UNGUARDED_WORK_MAX = 1_000_000
/** The clock is read after this much work. */
const WORK_PER_READING = 100_000
/** What a match costs besides its characters. */
const MATCH_WORK = 50
/** Deadlines count elapsed time. On a busy machine, they grow by the share that went to other processes, up to this factor. */
const STRETCH_MAX = 8

type Matcher = (text: string) => boolean

/** The matches have used up their time. The validation may get further in another turn. */
export class OutOfTime extends Error {
  override readonly name = 'OutOfTime'
}

/** Runs the matches of one request. */
export class PatternRunner {
  readonly #scale: number
  /** By pattern and text. Null in the first turn, which is enough for almost all requests. */
  #results: Map<Matcher, Map<string, boolean>> | null = null
  #work = 0
  #startMs: number | null = null
  #stretch = 1

  /** `scale` is from `workScale`. */
  constructor(scale = 1) {
    this.#scale = scale
  }

  /** Renews the time. From now on, results are kept, so that a repeated validation gets further. */
  nextTurn(): void {
    this.#results ??= new Map()
    this.#startMs = null
  }

  /** `size` is that of the pattern. Throws OutOfTime. */
  test(matches: Matcher, size: number, text: string): boolean {
    const results = this.#results && getOrCreate(this.#results, matches, newResults)
    const known = results?.get(text)
    if (known !== undefined) return known
    const work = MATCH_WORK + size * text.length
    if ((this.#work += work) > WORK_PER_READING) {
      this.#work = 0
      const nowMs = processorMs()
      if (nowMs - (this.#startMs ??= nowMs) > TURN_MS_MAX * this.#scale) throw new OutOfTime()
    }
    const isMatch = work > UNGUARDED_WORK_MAX ? this.#guarded(matches, text) : matches(text)
    results?.set(text, isMatch)
    return isMatch
  }

  #guarded(matches: Matcher, text: string): boolean {
    const ms = Math.ceil(MATCH_MS_MAX * this.#scale * this.#stretch)
    const beforeMs = processorMs()
    const done = withDeadline(ms, () => matches(text))
    if (done !== null) return done.result
    this.#stretch = Math.min(STRETCH_MAX, Math.max(1, ms / (processorMs() - beforeMs)))
    throw new OutOfTime()
  }
}

function newResults(): Map<string, boolean> {
  return new Map()
}

function processorMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
}

/** Calls the function that the context holds. */
const CALL = new Script('work()')

let context: Context | null = null

/**
 * Runs work with a timeout of `ms` milliseconds, and returns null if it is aborted. Node can only interrupt scripts in a separate
 * context, so such a script calls the work. That costs 0.2 ms.
 */
function withDeadline<T>(ms: number, work: () => T): { readonly result: T } | null {
  context ??= createContext({})
  context['work'] = work
  try {
    return { result: CALL.runInContext(context, { timeout: ms }) as T } // It returns what `work` returns.
  } catch (error) {
    if (!isTimeout(error)) throw error
    return null
  } finally {
    context['work'] = null
  }
}

/** The error belongs to the other context, so it is not an instance of this context's `Error`. */
function isTimeout(error: unknown): boolean {
  return getOwnMember(error, 'code') === 'ERR_SCRIPT_EXECUTION_TIMEOUT'
}
