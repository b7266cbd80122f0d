import { calendarStart } from '#shared/callers/quota-period.ts'
import { EFFECTS, type Effect, type Impact } from '../contracts.ts'
import { unknown, type Verdict } from './checks.ts'
import { TOO_MANY, type Finding, type Subject } from './findings.ts'
import { replay, type Burst } from './limits.ts'
import { NOT_STORED } from './request-classes.ts'

/** Time slots of all counters together. The effect of limits on further requests is unknown. */
const BURSTS_MAX = 500_000
/** Effects in a response, and what each of them lists. */
const EFFECTS_MAX = 1_000
const CONSUMERS_MAX = 100
const SERVICES_MAX = 1_000
const EXAMPLES_MAX = 5

/** The details of requests that were not compared at all. */
const UNEXAMINED = [TOO_MANY.detail, unknown(NOT_STORED).detail]

type Sum = Verdict &
  Pick<Subject, 'api' | 'group'> & {
    requests: number
    occasions: number
    /** Requests by name, and by pattern. */
    readonly consumers: Map<string, number>
    readonly services: Map<string, number>
    readonly patterns: Map<string, number>
    readonly examples: Set<string>
  }

type ChargeFinding = Extract<Finding, { type: 'charge' }>

type Counter = {
  /** A finding that shows what the counter is. One with a new charge, if there is any. */
  first: ChargeFinding
  /** By the start of their slot. */
  readonly bursts: Map<number, Burst>
  requests: number
  limited: number
}

/** Adds up the findings of all nodes. Limits are replayed here, because a counter may have requests on several nodes. */
export class Tally {
  requests = 0
  readonly #sums = new Map<string, Sum>()
  readonly #counters = new Map<string, Counter>()
  #bursts = 0

  add(finding: Finding): void {
    if (finding.type === 'total') this.requests += finding.requests
    if (finding.type === 'effect') this.#count(finding.verdict, finding.subject, finding.requests)
    if (finding.type === 'charge') this.#charge(finding)
  }

  /** Returns the effects. `fromMs`: where the examined records begin. Call it once. */
  *finish(fromMs: number): Generator<undefined, Pick<Impact, 'effects' | 'more' | 'unexamined'>> {
    for (const counter of this.#counters.values()) {
      if (counter.first.charge.isNew) yield* this.#replay(counter, fromMs)
      yield
    }
    const sums = [...this.#sums.values()].sort(
      (a, b) => EFFECTS.indexOf(a.effect) - EFFECTS.indexOf(b.effect) || b.requests - a.requests,
    )
    const effects: Effect[] = []
    for (const each of sums.slice(0, EFFECTS_MAX)) {
      const { consumers, services, patterns, examples, occasions, ...sum } = each
      const names = yield* busiest(services, SERVICES_MAX)
      effects.push({
        ...sum,
        ...(occasions > 0 && { occasions }),
        consumers: yield* busiest(consumers, CONSUMERS_MAX),
        consumerCount: consumers.size,
        ...(names.length > 0 && {
          services: names.map((name) => ({ name, requests: services.get(name) ?? 0 })),
        }),
        routes: yield* busiest(patterns, EXAMPLES_MAX),
        examples: [...examples].sort(),
      })
    }
    const unexamined = sums
      .filter(({ detail }) => UNEXAMINED.includes(detail))
      .reduce((total, { requests }) => total + requests, 0)
    return {
      effects,
      ...(sums.length > EFFECTS_MAX && { more: true }),
      ...(unexamined > 0 && { unexamined }),
    }
  }

  #count(verdict: Verdict, subject: Subject, requests: number): Sum {
    const { api, group, consumer, service, pattern, examples } = subject
    const key = `${group} ${api} ${verdict.detail}`
    let sum = this.#sums.get(key)
    if (sum === undefined) {
      const lists = {
        consumers: new Map(),
        services: new Map(),
        patterns: new Map(),
        examples: new Set<string>(),
      }
      sum = { ...verdict, api, group, requests: 0, occasions: 0, ...lists }
      this.#sums.set(key, sum)
    }
    sum.requests += requests
    if (consumer !== null)
      sum.consumers.set(consumer, (sum.consumers.get(consumer) ?? 0) + requests)
    if (service !== null) sum.services.set(service, (sum.services.get(service) ?? 0) + requests)
    if (pattern !== '') sum.patterns.set(pattern, (sum.patterns.get(pattern) ?? 0) + requests)
    for (const example of examples) if (sum.examples.size < EXAMPLES_MAX) sum.examples.add(example)
    return sum
  }

  #charge(finding: ChargeFinding): void {
    const { key, charge, requests, firstMs, lastMs, slotMs } = finding
    if (this.#bursts >= BURSTS_MAX) {
      if (charge.isNew) this.#count(TOO_MANY, finding.subject, requests)
      return
    }
    let counter = this.#counters.get(key)
    if (counter === undefined) {
      counter = { first: finding, bursts: new Map(), requests: 0, limited: 0 }
      this.#counters.set(key, counter)
    }
    if (charge.isNew && !counter.first.charge.isNew) counter.first = finding
    counter.requests += requests
    if (finding.wasLimited) counter.limited += requests
    const startMs = firstMs - (firstMs % slotMs)
    const burst = counter.bursts.get(startMs) ?? { requests: 0, firstMs, lastMs }
    if (burst.requests === 0) this.#bursts++
    burst.requests += requests
    burst.firstMs = Math.min(burst.firstMs, firstMs)
    burst.lastMs = Math.max(burst.lastMs, lastMs)
    counter.bursts.set(startMs, burst)
  }

  *#replay({ first, bursts, requests, limited }: Counter, fromMs: number): Generator<undefined> {
    const { title, counting } = first.charge
    const starts = Float64Array.from(bursts.keys()).sort()
    const ordered = Array.from(starts).flatMap((startMs) => bursts.get(startMs) ?? [])
    const { refused, occasions } = yield* replay(counting, ordered)
    if (refused > limited) {
      const verdict = { effect: 'limited', detail: `would exceed the ${title}` } as const
      this.#count(verdict, first.subject, refused - limited).occasions += occasions
    } else if ('quota' in counting) {
      const beganMs = calendarStart(counting.quota, ordered.at(-1)?.lastMs ?? 0) ?? 0
      if (beganMs < fromMs)
        this.#count(unknown(`the ${title} also counts earlier requests`), first.subject, requests)
    }
  }
}

/** Returns the keys with the highest counts. There may be too many to sort at once. */
function* busiest(
  counts: ReadonlyMap<string, number>,
  most: number,
): Generator<undefined, string[]> {
  const best = (entries: [string, number][]) =>
    entries.sort(([a, x], [b, y]) => y - x || (a < b ? -1 : 1)).slice(0, most)
  let kept: [string, number][] = []
  for (const entry of counts) {
    if (kept.push(entry) > 10 * most) kept = best(kept)
    yield
  }
  return best(kept).map(([key]) => key)
}
