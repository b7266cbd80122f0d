/** A media type, such as that of a body. */
export type MediaType = {
  /** In lower case, without parameters: `application/json`. */
  readonly type: string
  readonly parameters: ReadonlyMap<string, string>
}

const TOKEN = "[\\w!#$%&'*+.^`|~-]+"
const TYPE = new RegExp(`^\\s*(${TOKEN}/${TOKEN})\\s*(?=;|$)`)
const PARAMETER = new RegExp(
  `\\s*;\\s*(?:(${TOKEN})=(?:(${TOKEN})|"((?:[^"\\\\]|\\\\.)*)"))?\\s*(?=;|$)`,
  'y',
)

/** Parses a Content-Type (RFC 9110 8.3.1). Null if it is malformed: a target could interpret it differently. */
export function parseMediaType(text: string): MediaType | null {
  const match = TYPE.exec(text)
  if (match === null) return null
  const parameters = new Map<string, string>()
  let at = match[0].length
  while (at < text.length) {
    PARAMETER.lastIndex = at
    const parameter = PARAMETER.exec(text)
    if (parameter === null) return null
    at = PARAMETER.lastIndex
    const [, name, token, quoted] = parameter
    if (name === undefined) continue
    const key = name.toLowerCase()
    if (parameters.has(key)) return null
    parameters.set(key, token ?? (quoted ?? '').replaceAll(/\\(.)/g, '$1'))
  }
  return { type: (match[1] ?? '').toLowerCase(), parameters }
}

/** Whether bodies of a type are JSON: `application/json`, or a name that ends with `+json`. */
export function isJsonType(type: string): boolean {
  return /^[^/]+\/(?:[^/]+\+)?json$/.test(type)
}
