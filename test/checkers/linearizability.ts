// Checks whether a history of puts, deletes, reads and guarded writes can be explained by one register per key.
//
// Method: Wing and Gong's search with Lowe's memoization, one key at a time (linearizability is local). It tries the calls that may
// come next in real-time order, until every call with a known response is placed.
// - Revisions prune the search: they only grow, so a write waits until every call that saw a smaller one is placed.
// - A call that changes nothing is placed as soon as it fits, because it cannot block another.
// - A call with an unknown outcome is placed only where the next call observes its effect. One that is overwritten
//   unobserved might as well never have happened.
//
// Sources: Wing and Gong 1993; Lowe 2017, "Testing for linearizability".
import { callsOf, valueText, type Call, type Operation } from './history.ts'

/** `unknown`: the search hit its limit. This is not a pass. */
export type Verdict =
  | { readonly verdict: 'linearizable' }
  | { readonly verdict: 'violation'; readonly key: string; readonly detail: string }
  | { readonly verdict: 'unknown'; readonly key: string; readonly detail: string }

/** Placements tried in one history before the search gives up: a few seconds and a few hundred megabytes. */
const STEPS_MAX = 1_000_000

/** Checks a history. Throws `RangeError` if it is malformed. */
export function checkLinearizability(
  history: readonly Operation[],
  { stepsMax = STEPS_MAX }: { readonly stepsMax?: number } = {},
): Verdict {
  const byKey = Map.groupBy(callsOf(history), ({ key }) => key)
  let unknown: Verdict | null = null
  let stepsLeft = stepsMax
  for (const [key, calls] of byKey) {
    const search = new Search(calls, stepsLeft)
    const found = search.run()
    stepsLeft -= search.steps
    if (found === 'violation') return { verdict: 'violation', key, detail: search.describe() }
    if (found === 'unknown') {
      const detail = `no answer within ${stepsMax} steps; ${search.describe()}`
      unknown ??= { verdict: 'unknown', key, detail }
    }
  }
  return unknown ?? { verdict: 'linearizable' }
}

/** The state of one key at a point in the search. */
type Register = {
  /** As text; null if the key does not exist. */
  readonly value: string | null
  /** Revision of the last write: exact if `isExact`, otherwise a lower bound. */
  readonly revision: number
  readonly isExact: boolean
  /** The last write has an unknown outcome, and no call has observed it yet. */
  readonly isUnseen: boolean
}

const NOTHING: Register = { value: null, revision: 0, isExact: true, isUnseen: false }

type Place = {
  readonly call: Call
  readonly at: number
  readonly value: string | null
  /** Revision of the state that the call observed or produced; null if the call does not reveal it. */
  readonly revision: number | null
  /** Index among the calls that have a revision. */
  order: number
  isPlaced: boolean
}

/** One decision of the search: what was tried here, and what was placed on the way to the next decision. */
type Choice = {
  readonly register: Register
  readonly candidates: readonly { readonly place: Place; readonly next: Register }[]
  tried: number
  readonly placed: Place[]
}

class Search {
  /** Calls with a response, in invocation order. All of them must be placed. */
  readonly #must: readonly Place[]
  /** Writes that may or may not have happened. */
  readonly #may: readonly Place[]
  /** The calls of `#must` that have a revision, sorted by it. */
  readonly #byRevision: readonly Place[]
  /** Revisions of acknowledged writes: no other write has them. */
  readonly #owned: ReadonlySet<number>
  readonly #tried = new Set<string>()
  readonly #stepsMax: number
  #placedCount = 0
  /** Every call of `#must` before this index is placed. */
  #first = 0
  #firstByRevision = 0
  #furthest: {
    readonly count: number
    readonly blocked: Place | null
    readonly register: Register
  } = {
    count: -1,
    blocked: null,
    register: NOTHING,
  }
  steps = 0

  constructor(calls: readonly Call[], stepsMax: number) {
    this.#stepsMax = stepsMax
    this.#must = calls.filter(isObserved).map(toPlace)
    this.#may = calls.filter(({ op, outcome }) => outcome === 'info' && op !== 'get').map(toPlace)
    this.#byRevision = this.#must
      .filter(({ revision }) => revision !== null)
      .sort((a, b) => (a.revision ?? 0) - (b.revision ?? 0))
    for (const [order, place] of this.#byRevision.entries()) place.order = order
    this.#owned = new Set(
      this.#must.filter(({ call }) => isWrite(call)).map(({ call }) => call.revision ?? 0),
    )
  }

  run(): 'linearizable' | 'violation' | 'unknown' {
    if (this.#owned.size < this.#must.filter(({ call }) => isWrite(call)).length) return 'violation'
    const choices: Choice[] = []
    let register = NOTHING
    for (;;) {
      const choice = this.#advance(register)
      if (this.#placedCount === this.#must.length) return 'linearizable'
      this.#note(choice.register)
      const key = this.#keyOf(choice.register)
      if (this.#tried.has(key)) this.#undo(choice.placed)
      else {
        this.#tried.add(key)
        choices.push(choice)
      }
      const next = this.#nextOf(choices)
      if (next === null) return 'violation'
      register = next
      if (this.steps > this.#stepsMax) return 'unknown'
    }
  }

  /** Describes the furthest point that the search reached. */
  describe(): string {
    const { count, blocked, register } = this.#furthest
    const holds = register.value ?? 'nothing'
    const stands = `${register.isExact ? '' : 'at least '}${register.revision}`
    const what =
      blocked === null ? 'two acknowledged writes have one revision' : textOf(blocked.call)
    return `${count} of ${this.#must.length} calls can be explained; then the key holds ${holds} at revision ${stands}, against: ${what}`
  }

  /** Places all calls that are safe to place here, and lists the candidates to try next. */
  #advance(start: Register): Choice {
    const placed: Place[] = []
    let register = start
    for (;;) {
      const { open, isEnd } = this.#open()
      if (isEnd) return { register, candidates: [], tried: 0, placed }
      const candidates: { place: Place; next: Register }[] = []
      let harmless: { place: Place; next: Register } | null = null
      for (const place of open) {
        const next = this.#step(register, place)
        if (next === null) continue
        if (isSame(register, next)) harmless = { place, next }
        else candidates.push({ place, next })
        if (harmless !== null) break
      }
      if (harmless === null) return { register, candidates, tried: 0, placed }
      this.#place(harmless.place)
      placed.push(harmless.place)
      register = harmless.next
    }
  }

  /** Calls that may come next: those that started before the earliest end of an unplaced call. Calls with a known outcome come first. */
  #open(): { readonly open: readonly Place[]; readonly isEnd: boolean } {
    const open: Place[] = []
    let end = Number.POSITIVE_INFINITY
    for (let i = this.#first; i < this.#must.length; i++) {
      const place = this.#must[i]
      if (place === undefined || place.call.invokedAt > end) break
      if (place.isPlaced) continue
      end = Math.min(end, place.call.endedAt)
      open.push(place)
    }
    const isEnd = open.length === 0
    for (const place of this.#may) {
      if (place.call.invokedAt > end) break
      if (!place.isPlaced) open.push(place)
    }
    return { open, isEnd }
  }

  /** Backtracks from the newest decision to the next untried branch; null if none is left. */
  #nextOf(choices: Choice[]): Register | null {
    for (;;) {
      const choice = choices.at(-1)
      if (choice === undefined) return null
      const last = choice.candidates[choice.tried - 1]
      if (last !== undefined) this.#takeBack(last.place)
      const candidate = choice.candidates[choice.tried]
      if (candidate !== undefined) {
        choice.tried++
        this.steps++
        this.#place(candidate.place)
        return candidate.next
      }
      this.#undo(choice.placed)
      choices.pop()
    }
  }

  /** The register after the call; null if the call cannot be placed now. */
  #step(register: Register, { call, value, revision }: Place): Register | null {
    if (call.outcome === 'info') return this.#stepUnknown(register, call, value)
    if (call.op === 'get' || call.outcome === 'fail')
      return this.#see(register, value, revision, call)
    const before = this.#guard(register, call)
    if (before === null || revision === null) return null
    // This would overwrite an unobserved write, which need not have happened.
    if (before.isUnseen) return null
    if (revision <= before.revision || this.#isAwaited(revision)) return null
    return { value, revision, isExact: true, isUnseen: false }
  }

  #stepUnknown(register: Register, call: Call, value: string | null): Register | null {
    // A delete of an unobserved write: neither needs to have happened.
    if (register.isUnseen && call.op === 'delete' && call.ifRevision === null) return null
    const before = this.#guard(register, call)
    if (before === null || before.isUnseen || this.#isAwaited(before.revision + 1)) return null
    return { value, revision: before.revision + 1, isExact: false, isUnseen: true }
  }

  /** A call that only observes the state: a read, or a failed guard. */
  #see(
    register: Register,
    value: string | null,
    revision: number | null,
    call: Call,
  ): Register | null {
    if (call.op === 'get' ? value !== register.value : !isJustified(call)) return null
    if (revision === null) return register.value === null ? seen(register) : null
    return this.#at(register, revision)
  }

  /** Returns the register if it satisfies the guard of a write. An unguarded put accepts any state. */
  #guard(register: Register, { op, ifRevision }: Call): Register | null {
    if (op === 'delete' && register.value === null) return null
    if (ifRevision === null) return op === 'delete' ? seen(register) : register
    if (ifRevision === 0) return register.value === null ? seen(register) : null
    return this.#at(register, ifRevision)
  }

  /** Returns the register if it has a value at `revision`. */
  #at(register: Register, revision: number): Register | null {
    if (register.value === null) return null
    if (register.isExact) return register.revision === revision ? seen(register) : null
    if (revision < register.revision || this.#owned.has(revision)) return null
    return { value: register.value, revision, isExact: true, isUnseen: false }
  }

  /** Whether a call that saw a smaller revision is still to be placed. */
  #isAwaited(revision: number): boolean {
    const first = this.#byRevision[this.#firstByRevision]
    return first !== undefined && (first.revision ?? 0) < revision
  }

  #place(place: Place): void {
    place.isPlaced = true
    if (!isObserved(place.call)) return
    this.#placedCount++
    while (this.#must[this.#first]?.isPlaced === true) this.#first++
    while (this.#byRevision[this.#firstByRevision]?.isPlaced === true) this.#firstByRevision++
  }

  #takeBack(place: Place): void {
    place.isPlaced = false
    if (!isObserved(place.call)) return
    this.#placedCount--
    this.#first = Math.min(this.#first, place.at)
    if (place.revision !== null) {
      this.#firstByRevision = Math.min(this.#firstByRevision, place.order)
    }
  }

  #undo(placed: readonly Place[]): void {
    for (const place of placed.toReversed()) this.#takeBack(place)
  }

  /** Memoization key: the exact set of placed calls, and the state of the register. */
  #keyOf(register: Register): string {
    const beyond: number[] = []
    for (let i = this.#first, left = this.#placedCount - this.#first; left > 0; i++) {
      if (this.#must[i]?.isPlaced !== true) continue
      beyond.push(i)
      left--
    }
    const used = this.#may.flatMap(({ isPlaced }, i) => (isPlaced ? [i] : []))
    const { value, revision, isExact, isUnseen } = register
    return `${this.#first}|${beyond.join()}|${used.join()}|${revision}|${isExact}|${isUnseen}|${value}`
  }

  #note(register: Register): void {
    if (this.#placedCount <= this.#furthest.count) return
    const blocked = this.#must[this.#first] ?? null
    this.#furthest = { count: this.#placedCount, blocked, register }
  }
}

/** Whether the observed revision justifies rejecting the write. Deleting a missing key is rejected whatever its guard. */
function isJustified({ op, ifRevision, revision }: Call): boolean {
  if (op === 'delete' && revision === 0) return true
  return ifRevision !== null && ifRevision !== revision
}

/** Whether the call reveals the state: it has a response, or a failed guard. */
function isObserved({ outcome, revision, op }: Call): boolean {
  if (outcome === 'info') return false
  return outcome === 'ok' || (op !== 'get' && revision !== null)
}

function isWrite({ op, outcome }: Call): boolean {
  return outcome === 'ok' && op !== 'get'
}

function toPlace(call: Call, at: number): Place {
  const content = call.op === 'get' ? call.read : call.wanted
  const value = content === null ? null : valueText(content)
  const revision = call.revision === 0 ? null : call.revision
  return { call, at, value, revision, order: -1, isPlaced: false }
}

function seen(register: Register): Register {
  return register.isUnseen ? { ...register, isUnseen: false } : register
}

function isSame(a: Register, b: Register): boolean {
  return (
    a.value === b.value &&
    a.revision === b.revision &&
    a.isExact === b.isExact &&
    a.isUnseen === b.isUnseen
  )
}

function textOf({ process, op, outcome, wanted, ifRevision, read, revision }: Call): string {
  const guard = ifRevision === null ? '' : ` if at ${ifRevision}`
  const what = op === 'get' ? valueText(read) : op === 'delete' ? '' : valueText(wanted)
  return `${op} ${what}${guard} by ${process}: ${outcome} at revision ${revision ?? 'none'}`
}
