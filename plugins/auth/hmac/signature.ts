import type { Exchange } from 'raftway/plugin'

/** The parts of a request that a signature may cover. */
export type SignedRequest = Pick<
  Exchange,
  'method' | 'authority' | 'path' | 'query' | 'isTls' | 'header'
>

/** A parsed signature that is not verified yet. */
export type GivenSignature = {
  readonly keyId: string
  readonly algorithm: string
  readonly signature: Buffer
  /** The signed text, one character per byte. */
  readonly base: string
  /** Names of the covered components, as this signature scheme writes them. */
  readonly covered: readonly string[]
  /** Seconds since 1970. Null if missing or not signed. */
  readonly created: number | null
  readonly expires: number | null
  readonly nonce: string | null
}

/** Signatures of one scheme. `none`: the request has none. `malformed`: they cannot be parsed. */
export type ReadSignatures = readonly GivenSignature[] | 'none' | 'malformed'

const PARTS: Readonly<Record<string, readonly string[]>> = {
  '@method': ['@method', '(request-target)'],
  '@path': ['@path', '@target-uri', '@request-target', '(request-target)'],
  '@query': ['@query', '@target-uri', '@request-target', '(request-target)'],
  '@authority': ['@authority', '@target-uri', 'host'],
  '@scheme': ['@scheme', '@target-uri'],
  'content-digest': ['content-digest', 'digest'],
  digest: ['content-digest', 'digest'],
  date: ['date'],
}

/** Returns the first required component that a signature does not cover. Null if it covers all. */
export function notCovered(
  { covered }: GivenSignature,
  wanted: readonly string[],
  request: SignedRequest,
): string | null {
  for (const component of wanted) {
    if (component === '@query' && request.query === '') continue
    const good = PARTS[component] ?? [component]
    if (!good.some((name) => covered.includes(name))) return component
  }
  return null
}

/** Path and query, as in a request line. */
export function requestTarget({ path, query }: SignedRequest): string {
  return query === '' ? path : `${path}?${query}`
}
