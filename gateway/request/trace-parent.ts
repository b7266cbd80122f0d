/** A parsed `traceparent` (W3C Trace Context): a trace, a span in it, and whether it is recorded. */
export type TraceParent = {
  /** 32 lower-case hex digits, not all 0. */
  readonly traceId: string
  /** 16 lower-case hex digits, not all 0. */
  readonly spanId: string
  readonly isSampled: boolean
  /** The trace id is random, so that samplers can decide by it (Trace Context level 2). */
  readonly isRandom: boolean
}

const SAMPLED = 1
const RANDOM = 2

// Later versions may add fields after the flags (W3C Trace Context 3.2.4). Version ff is invalid.
const SHAPE =
  /^(?!ff)([0-9a-f]{2})-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/

/** Returns null if the value is invalid or contains several. The trace then begins here. */
export function readTraceParent(value: string | undefined): TraceParent | null {
  const parts = value === undefined ? null : SHAPE.exec(value)
  if (parts === null) return null
  const [, version = '', traceId = '', spanId = '', flags = '', rest] = parts
  if (version === '00' && rest !== undefined) return null
  const bits = Number.parseInt(flags, 16)
  return { traceId, spanId, isSampled: (bits & SAMPLED) !== 0, isRandom: (bits & RANDOM) !== 0 }
}

/** Returns the value of a `traceparent` field, version 00. */
export function traceParentText({ traceId, spanId, isSampled, isRandom }: TraceParent): string {
  return `00-${traceId}-${spanId}-0${(isSampled ? SAMPLED : 0) | (isRandom ? RANDOM : 0)}`
}
