import type { Coding } from 'raftway/http'

/** The cheapest first. */
const CODINGS: readonly Coding[] = ['zstd', 'br', 'gzip']

/** Codings for clients that accept any (`*`) but list none. Every client supports gzip. */
const UNNAMED: readonly Coding[] = ['gzip', 'br', 'zstd']

/** Weights by lower-case coding, from Accept-Encoding (RFC 9110 12.5.3). */
export type AcceptedCodings = ReadonlyMap<string, number>

/** Whether the client listed the coding, or accepts any. */
export function accepts(accepted: AcceptedCodings, coding: string): boolean {
  return (accepted.get(coding) ?? accepted.get('*') ?? 0) > 0
}

/** The coding that the client prefers; among equals the cheapest for us. Null: the client prefers a plain body. */
export function preferredCoding(accepted: AcceptedCodings): Coding | null {
  const named = CODINGS.filter((coding) => accepted.has(coding) && accepts(accepted, coding))
  const any = UNNAMED.filter((coding) => !accepted.has(coding) && accepts(accepted, coding))
  const weightOf = (coding: Coding): number => accepted.get(coding) ?? accepted.get('*') ?? 0
  let best: Coding | null = null
  let bestWeight = 0
  for (const coding of [...named, ...any]) {
    if (weightOf(coding) <= bestWeight) continue
    best = coding
    bestWeight = weightOf(coding)
  }
  return (accepted.get('identity') ?? 0) > bestWeight ? null : best
}
