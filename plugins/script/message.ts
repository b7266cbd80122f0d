import { isUtf8 } from 'node:buffer'
import type { Fields } from '#shared/http1/fields.ts'
import type { RequestContext } from '#gateway/plugin.ts'
import { codingOf, unpacked } from '#shared/plugins/unpack.ts'

/** Headers as scripts read them, in their order. */
type Pairs = readonly (readonly [string, string])[]

/** The request as a script sees it, without its body. */
export type RequestFacts = {
  readonly method: string
  readonly host: string
  /** As the client sent it, before `?`. */
  readonly path: string
  /** The part after `?`. */
  readonly query: string
  readonly clientAddress: string
  readonly isTls: boolean
  readonly consumer: {
    readonly name: string
    readonly labels: Readonly<Record<string, string>>
  } | null
  readonly claims: Readonly<Record<string, unknown>> | null
  readonly headers: Pairs
}

/** The response as a script sees it, without its body. */
export type ResponseFacts = {
  readonly status: number
  /** The code of a gateway error. Null for a target's response. */
  readonly code?: string | null
  readonly headers: Pairs
}

/**
 * Decompresses a body for a script. `lines` are its headers. A body that cannot be decompressed, or would be too large, is returned
 * unchanged.
 */
export async function plainBody(body: Buffer, lines: string, bytesMax: number): Promise<Buffer> {
  const field = pairsInLines(lines).find(([name]) => name.toLowerCase() === 'content-encoding')
  const coding = codingOf(field?.[1])
  return coding === null ? body : ((await unpacked(body, coding, bytesMax)) ?? body)
}

/** Parses CRLF-terminated header lines. */
export function pairsInLines(lines: string): Pairs {
  const all = lines.split('\r\n').slice(0, -1)
  return all.map((line) => {
    const colon = line.indexOf(':')
    return [line.slice(0, colon), textOf(line.slice(colon + 1).trim())]
  })
}

export function requestFacts({ exchange, identity }: RequestContext): RequestFacts {
  const { method, host, path, query, clientAddress, isTls, fields } = exchange
  const consumer = identity?.consumer ?? null
  return {
    method,
    host,
    path,
    query,
    clientAddress,
    isTls,
    consumer: consumer === null ? null : { name: consumer.name, labels: consumer.labels },
    claims: identity?.claims ?? null,
    headers: pairsOf(fields),
  }
}

function pairsOf(fields: Fields): Pairs {
  return Array.from({ length: fields.count }, (_, at): [string, string] => [
    fields.nameAt(at),
    textOf(fields.valueAt(at)),
  ])
}

/** Header values have one character per byte. Most are ASCII, and the rest are usually UTF-8. */
function textOf(value: string): string {
  if (/^[\t\x20-\x7e]*$/.test(value)) return value
  const bytes = Buffer.from(value, 'latin1')
  return isUtf8(bytes) ? bytes.toString() : value
}
