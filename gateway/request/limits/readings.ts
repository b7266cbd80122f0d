import type { CounterName, Readings } from '#shared/protocols/reading-protocol.ts'
import { namedCounter } from './compiled-limit.ts'
import type { Counters } from '../../callers/limits/counters.ts'
import { KeyHash } from '#shared/callers/key-hash.ts'
import type { LimitStore } from '../../callers/limits/limit-store.ts'
import { findCallerPart, StoreKey, STORE_SEED } from '../../callers/limits/store-key.ts'

type ReadingDependencies = {
  readonly counters: Counters
  /** How many workers count in the same memory. */
  readonly workers: number
  /** Hash prefix for limits that all gateways share. */
  readonly sharedSeed: readonly [number, number]
  readonly limitStore: LimitStore | null
  /** Milliseconds since 1970. */
  readonly steadyMs: () => number
}

/** Reads counters by name, for status requests. Counts nothing, and never rejects. */
export async function readCounters(
  names: readonly CounterName[],
  dependencies: ReadingDependencies,
): Promise<readonly Readings[]> {
  const { limitStore } = dependencies
  const all: Readings[] = []
  for (const name of names) {
    const isStored = limitStore !== null && name.limit.scope === 'cluster'
    // Sequentially: many concurrent queries would delay the store's decisions for requests.
    all.push(isStored ? await readStored(name, limitStore) : readHere(name, dependencies))
  }
  return all
}

function readHere(name: CounterName, dependencies: ReadingDependencies): Readings {
  const { counters, workers, sharedSeed, steadyMs } = dependencies
  const hash = new KeyHash()
  const readings: Readings = []
  for (let worker = 0; worker < (name.limit.scope === 'worker' ? workers : 1); worker++) {
    const { rule, hashKey } = namedCounter(name, { worker, seed: counters.seed, sharedSeed })
    hashKey(hash)
    counters.clear()
    counters.charge(rule, 1, hash, true)
    counters.peek(steadyMs())
    const { place, remaining, resetMs } = counters.at(0)
    // Return nothing if one worker's counter is unknown: the others would look like the total.
    if (place < 0) return []
    readings.push({ left: remaining, resetMs })
  }
  return readings
}

async function readStored(name: CounterName, store: LimitStore): Promise<Readings> {
  const place = { worker: 0, seed: STORE_SEED, sharedSeed: STORE_SEED }
  const { rule, hashKey } = namedCounter(name, place)
  // A charge of 0 changes no counter. But a concurrency limit counts every request, whatever its cost.
  if (rule.algorithm === 'concurrency') return []
  const key = new StoreKey()
  hashKey(key)
  const stored = key.of({ name: name.limit.name, callerAt: findCallerPart(name.limit) })
  const state = (await store.decide([{ key: stored, rule, cost: 0 }]))?.states[0] ?? null
  return state === null ? [] : [{ left: state.remaining, resetMs: state.resetMs }]
}
