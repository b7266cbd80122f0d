/** Content codings that we compress with, the cheapest first. */
const CODINGS = ['zstd', 'br', 'gzip'] as const

/** A content coding that the gateway compresses with. */
export type Coding = (typeof CODINGS)[number]

/** Codings for clients that accept any (`*`) but list none. Every client supports gzip. */
const UNNAMED: readonly Coding[] = ['gzip', 'br', 'zstd']

/** Weights by lower-case coding, from Accept-Encoding (RFC 9110 12.5.3). */
export type AcceptedCodings = ReadonlyMap<string, number>

/** Parses Accept-Encoding. A weight that is not a number counts as 0. */
export function parseAcceptEncoding(field: string): AcceptedCodings {
  const weights = new Map<string, number>()
  for (const item of field.toLowerCase().split(',')) {
    const [name = '', ...parameters] = item.split(';').map((part) => part.trim())
    if (name === '') continue
    const q = parameters.find((parameter) => parameter.startsWith('q='))
    const weight = q === undefined ? 1 : Number(q.slice(2))
    weights.set(name === 'x-gzip' ? 'gzip' : name, weight > 0 ? weight : 0)
  }
  return weights
}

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
