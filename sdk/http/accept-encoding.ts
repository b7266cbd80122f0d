/** A content coding that the gateway compresses with. */
export type Coding = 'zstd' | 'br' | 'gzip'

/** Parses Accept-Encoding into weights by lower-case coding (RFC 9110 12.5.3). A weight that is not a number counts as 0. */
export function parseAcceptEncoding(field: string): ReadonlyMap<string, number> {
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
