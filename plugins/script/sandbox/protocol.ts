import type { PlacedSecrets } from 'raftway/callers'
import type { ScriptBody, ScriptFunction } from './sandbox.ts'

/** Messages to a thread that runs scripts. */
export type ToScripts =
  | { readonly type: 'compile'; readonly script: number; readonly source: string }
  | ({ readonly type: 'call'; readonly call: number } & ScriptCall)
  /** The response to a `fetch` of a call. `answer` is JSON. */
  | {
      readonly type: 'fetched'
      readonly call: number
      readonly answer: string
      readonly body: ScriptBody
    }

/** What a thread sends at a time. `turns` has an entry for each `call` and `fetched` that it has finished, in their order. */
export type Report = { readonly messages: FromScripts[]; readonly turns: (TurnTime | null)[] }

/**
 * The time of one run, in milliseconds. The CPU clock is too coarse for a short run, so it is right only in sums. In its place, null
 * means that the call has not run, because earlier calls took too long.
 */
export type TurnTime = readonly [cpuMs: number, elapsedMs: number]

/** Elapsed time beyond the CPU time and this much was probably spent in other threads. */
const UNSEEN_MS_MAX = 0.25

/** Returns the likely processor time of a single run. */
export function estimateMs([cpuMs, elapsedMs]: TurnTime): number {
  return Math.min(elapsedMs, cpuMs + UNSEEN_MS_MAX)
}

/** One call to a script's functions. */
export type ScriptCall = {
  readonly script: number
  /** Name of the API, for logs. */
  readonly api: string
  readonly source: string
  /** The input of the functions, as JSON. */
  readonly input: string
  readonly body: ScriptBody
  /** The largest body that it may return. */
  readonly bodyBytesMax: number
  /** By name. They stay outside the sandbox. */
  readonly secrets: Readonly<Record<string, string>>
  /** The names of those that belong to another team. The script may only have them sent. */
  readonly shared?: readonly string[]
  /** The changes are for a target, which may receive Secrets. Clients may not. */
  readonly isForTarget: boolean
}

/** Messages from a thread that runs scripts. */
export type FromScripts =
  | {
      readonly type: 'compiled'
      readonly script: number
      readonly functions: readonly ScriptFunction[]
    }
  | { readonly type: 'unusable'; readonly script: number; readonly reason: string }
  | {
      readonly type: 'done'
      readonly call: number
      readonly output: string
      readonly body: ScriptBody
      /** The placeholders in `output` and `body`. */
      readonly secrets: PlacedSecrets
      readonly cpuMs: number
    }
  | {
      readonly type: 'failed'
      readonly call: number
      readonly reason: string
      readonly cpuMs: number
    }
  | ({ readonly type: 'fetch'; readonly call: number } & ScriptRequest)
  | {
      readonly type: 'log'
      readonly script: number
      readonly api: string
      readonly level: string
      readonly text: string
    }

/** A request that a script makes. */
export type ScriptRequest = {
  /** From 1, in the order of the requests of one call. */
  readonly id: number
  /** Name of the Upstream. */
  readonly upstream: string
  /** Path and query, encoded. */
  readonly path: string
  readonly method: string
  readonly headers: readonly (readonly [string, string])[]
  readonly body: ScriptBody
  /** The placeholders in it. */
  readonly secrets: PlacedSecrets
}

/**
 * The thread's current activity, in memory shared with its owner: the call number (or, if negative, the script being compiled), and
 * the number of runs started. 0: idle.
 */
export const RUNNING = 0
export const RUNS = 1
