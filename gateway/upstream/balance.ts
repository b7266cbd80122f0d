import { unreachable } from '#shared/base/assert.ts'
import type { Random } from '#shared/base/random.ts'
import type { Balance } from '#shared/definitions/upstreams/upstream.ts'
import { expectedLatencyMs } from './latency.ts'
import type { TargetState } from './target-state.ts'

/** The properties of a target that load balancing uses. */
export type Candidate = {
  /** A target of weight 0 is never chosen. During a slow start this is less than the configured weight. */
  readonly weight: number
  /** Hash of the target's address. Its rendezvous score depends on this alone, not on the other targets. */
  readonly seed: number
  readonly state: TargetState
}

/** One choice for one request. The selector reuses the object and fills it in for each request. */
export type Selection<T> = {
  /** The key of `ip-hash` and `hash`. */
  key: string
  /** Targets that already failed this request. They are chosen again only if no other target is left. */
  tried: readonly T[]
  /** The worker's clock. */
  nowMs: number
  readonly random: Random
}

/** Returns the target for the next request, or null when every weight is 0. */
export function selectTarget<T extends Candidate>(
  balance: Balance,
  targets: readonly T[],
  selection: Selection<T>,
): T | null {
  const { tried } = selection
  if (tried.length === 0) return choose(balance, targets, selection)
  const untried = targets.filter((target) => !tried.includes(target))
  return choose(balance, untried, selection) ?? choose(balance, targets, selection)
}

function choose<T extends Candidate>(
  balance: Balance,
  targets: readonly T[],
  selection: Selection<T>,
): T | null {
  switch (balance) {
    case 'round-robin':
      return roundRobin(targets)
    case 'least-connections':
      return leastConnections(targets)
    case 'ip-hash':
    case 'hash':
      return bySlot(targets, slotOf(selection.key))
    case 'random-two-choices':
      return twoChoices(targets, selection, load)
    case 'latency':
      return twoChoices(targets, selection, expectedWait)
    default:
      return unreachable(balance)
  }
}

/**
 * Smooth weighted round robin. Every target gains its weight as credit. The target with the most credit is chosen and
 * pays the sum of all weights. Weights 5, 1, 1 give a a b a c a a, not a a a a a b c. Source: nginx, commit
 * 52327e0627f4.
 */
function roundRobin<T extends Candidate>(targets: readonly T[]): T | null {
  let best: T | null = null
  let total = 0
  for (const target of targets) {
    if (target.weight === 0) continue
    target.state.credit += target.weight
    total += target.weight
    if (best === null || target.state.credit > best.state.credit) best = target
  }
  if (best !== null) best.state.credit -= total
  return best
}

/**
 * The fewest calls in flight per weight. Ties are broken in turn, or an idle upstream would send everything to one
 * target.
 */
function leastConnections<T extends Candidate>(targets: readonly T[]): T | null {
  let least = Number.POSITIVE_INFINITY
  for (const target of targets) {
    if (target.weight > 0) least = Math.min(least, load(target))
  }
  let best: T | null = null
  let total = 0
  for (const target of targets) {
    if (target.weight === 0 || load(target) > least) continue
    target.state.credit += target.weight
    total += target.weight
    if (best === null || target.state.credit > best.state.credit) best = target
  }
  if (best !== null) best.state.credit -= total
  return best
}

/** Keys are hashed to this many slots, so that a large set can remember its choices. With 1,000 targets, each has 131 ± 11. */
export const HASH_SLOTS = 2 ** 17

/** The slot of a key of `hash` or `ip-hash`, below `HASH_SLOTS`. */
export function slotOf(key: string): number {
  return hashText(key) % HASH_SLOTS
}

/**
 * Weighted rendezvous hashing: each target gets a score for the slot, and the highest score wins. A slot moves only when its
 * target is removed or when a new target scores higher. Source: Thaler and Ravishankar 1998; weights by -w / ln(u).
 */
export function bySlot<T extends Candidate>(targets: readonly T[], slot: number): T | null {
  const client = mix(slot)
  let best: T | null = null
  let bestScore = -1
  for (const target of targets) {
    if (target.weight === 0) continue
    const lot = (mix(client ^ target.seed) + 1) / 0x1_0000_0001
    // -ln(u) ≥ 1 - u, so most targets lose without the cost of a logarithm.
    if (target.weight <= bestScore * (1 - lot)) continue
    const score = -target.weight / Math.log(lot)
    if (score > bestScore) {
      best = target
      bestScore = score
    }
  }
  return best
}

/** Draws two targets by weight and takes the one with the lower cost. Source: Mitzenmacher 2001. */
function twoChoices<T extends Candidate>(
  targets: readonly T[],
  { random, nowMs }: Selection<T>,
  cost: Cost,
): T | null {
  const first = drawByWeight(targets, null, random)
  if (first === null) return null
  const second = drawByWeight(targets, first, random)
  if (second === null) return first
  return cost(second, nowMs) < cost(first, nowMs) ? second : first
}

function drawByWeight<T extends Candidate>(
  targets: readonly T[],
  except: T | null,
  random: Random,
): T | null {
  let total = 0
  for (const target of targets) if (target !== except) total += target.weight
  if (total === 0) return null
  // An integer if all weights are integers.
  let left = draw(random, total)
  for (const target of targets) {
    if (target === except) continue
    left -= target.weight
    if (left < 0) return target
  }
  return null
}

/** A random number in 0 ≤ x < `total`, not always an integer. */
export function draw(random: Random, total: number): number {
  return (random.next() / 0x1_0000_0000) * total
}

/** Rates a target for one more request. Less is better. */
export type Cost = (target: Candidate, nowMs: number) => number

/** The calls in flight per weight. */
export function load(target: Candidate): number {
  return target.state.inFlight / target.weight
}

/** The time that a new call would take if it had to wait for those in flight, in milliseconds per weight. */
export function expectedWait({ state, weight }: Candidate, nowMs: number): number {
  return (expectedLatencyMs(state, nowMs) * (state.inFlight + 1)) / weight
}

/** FNV-1a, 32 bits, then mixed so that similar texts get distant hashes. */
export function hashText(text: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  }
  return mix(hash)
}

/** The finalizer of MurmurHash3. */
function mix(value: number): number {
  let mixed = value ^ (value >>> 16)
  mixed = Math.imul(mixed, 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
  return (mixed ^ (mixed >>> 16)) >>> 0
}
