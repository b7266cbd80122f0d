/** Fields that gateways handle. Every other name is OTHER, and never becomes a string. */
export const FIELD = {
  OTHER: 0,
  HOST: 1,
  CONNECTION: 2,
  CONTENT_LENGTH: 3,
  TRANSFER_ENCODING: 4,
  EXPECT: 5,
  UPGRADE: 6,
  TE: 7,
  TRAILER: 8,
  KEEP_ALIVE: 9,
  PROXY_CONNECTION: 10,
  PROXY_AUTHENTICATE: 11,
  PROXY_AUTHORIZATION: 12,
  VIA: 13,
  X_REQUEST_ID: 14,
  X_FORWARDED_FOR: 15,
  X_FORWARDED_PROTO: 16,
  X_FORWARDED_HOST: 17,
  X_FORWARDED_PORT: 18,
  DATE: 19,
  X_REAL_IP: 20,
  /** `Content_Length` and the like. Some servers read `_` as `-`, and would see a field that we ignored. */
  LOOKALIKE: 21,
  /**
   * Fields that only proxies may send about their client: `Forwarded`, `X-Forwarded-Client-Cert`, `X-Forwarded-Prefix`
   * and so on.
   */
  OF_PROXIES: 22,
  /** Some servers read the path from these fields instead of the request line. They are never forwarded. */
  URL_OVERRIDE: 23,
  ALT_SVC: 24,
} as const

/** A value of FIELD. */
export type FieldId = (typeof FIELD)[keyof typeof FIELD]

type KnownField = { readonly name: string; readonly id: FieldId }

const KNOWN: readonly KnownField[] = [
  { name: 'host', id: FIELD.HOST },
  { name: 'connection', id: FIELD.CONNECTION },
  { name: 'content-length', id: FIELD.CONTENT_LENGTH },
  { name: 'transfer-encoding', id: FIELD.TRANSFER_ENCODING },
  { name: 'expect', id: FIELD.EXPECT },
  { name: 'upgrade', id: FIELD.UPGRADE },
  { name: 'te', id: FIELD.TE },
  { name: 'trailer', id: FIELD.TRAILER },
  { name: 'keep-alive', id: FIELD.KEEP_ALIVE },
  { name: 'proxy-connection', id: FIELD.PROXY_CONNECTION },
  { name: 'proxy-authenticate', id: FIELD.PROXY_AUTHENTICATE },
  { name: 'proxy-authorization', id: FIELD.PROXY_AUTHORIZATION },
  { name: 'via', id: FIELD.VIA },
  { name: 'x-request-id', id: FIELD.X_REQUEST_ID },
  { name: 'x-forwarded-for', id: FIELD.X_FORWARDED_FOR },
  { name: 'x-forwarded-proto', id: FIELD.X_FORWARDED_PROTO },
  { name: 'x-forwarded-host', id: FIELD.X_FORWARDED_HOST },
  { name: 'x-forwarded-port', id: FIELD.X_FORWARDED_PORT },
  { name: 'date', id: FIELD.DATE },
  { name: 'x-real-ip', id: FIELD.X_REAL_IP },
  { name: 'alt-svc', id: FIELD.ALT_SVC },
  { name: 'forwarded', id: FIELD.OF_PROXIES },
  { name: 'x-original-url', id: FIELD.URL_OVERRIDE },
  { name: 'x-rewrite-url', id: FIELD.URL_OVERRIDE },
]

/** Prefix of all other fields that only proxies send. */
const OF_PROXIES = 'x-forwarded-'

const NONE: readonly KnownField[] = []
const LENGTH_MAX = Math.max(...KNOWN.map(({ name }) => name.length))

/** Length of a name → the known names of that length. */
const BY_LENGTH: readonly (readonly KnownField[])[] = Array.from(
  { length: LENGTH_MAX + 1 },
  (_, size) => KNOWN.filter(({ name }) => name.length === size),
)

/** Identifies the field name in `bytes[from, to)`, which must be a token. */
export function identifyField(bytes: Uint8Array, from: number, to: number): FieldId {
  const candidates = BY_LENGTH[to - from] ?? NONE
  for (let i = 0; i < candidates.length; i++) {
    const { name, id } = candidates[i] as KnownField // `i` is below the length.
    const likeness = compare(bytes, from, name)
    if (likeness === 'same') return id
    if (likeness === 'alike') return FIELD.LOOKALIKE
  }
  if (to - from <= OF_PROXIES.length) return FIELD.OTHER
  return compare(bytes, from, OF_PROXIES) === 'other' ? FIELD.OTHER : FIELD.OF_PROXIES
}

const BY_NAME: ReadonlyMap<string, FieldId> = new Map(KNOWN.map(({ name, id }) => [name, id]))

/** Like `identifyField`, for a name that is already a lower-case string. */
export function fieldIdOfName(name: string): FieldId {
  const id = BY_NAME.get(name)
  if (id !== undefined) return id
  const read = /[^a-z\d-]/.test(name) ? name.replaceAll(/[^a-z\d]/g, '-') : name
  if (BY_NAME.has(read)) return FIELD.LOOKALIKE
  return read.startsWith(OF_PROXIES) ? FIELD.OF_PROXIES : FIELD.OTHER
}

function compare(bytes: Uint8Array, from: number, name: string): 'same' | 'alike' | 'other' {
  let isSame = true
  for (let i = 0; i < name.length; i++) {
    const wanted = name.charCodeAt(i)
    const byte = bytes[from + i] ?? 0
    // Within a token, setting this bit lower-cases letters and leaves `-` as it is. No other byte becomes the wanted
    // one.
    if ((byte | 0x20) === wanted) continue
    if (wanted !== 45 || isAlphanumeric(byte)) return 'other'
    isSame = false
  }
  return isSame ? 'same' : 'alike'
}

/** Whether a character is an ASCII letter or a digit. Some servers read all others in a field name as `-`. */
export function isAlphanumeric(code: number): boolean {
  const lower = code | 0x20
  return (lower >= 97 && lower <= 122) || (code >= 48 && code <= 57)
}
