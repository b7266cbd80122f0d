import { isUtf8 } from 'node:buffer'
import { parseContentEncoding, decompress } from 'raftway/content'
import type { ReadonlyHeaders, RequestContext } from 'raftway/plugin'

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
 * Decompresses a body for a script.  A body that cannot be decompressed, or would be too large, is returned
 * unchanged.
 */
export async function plainBody(
  body: Buffer,
  headers: ReadonlyHeaders,
  bytesMax: number,
): Promise<Buffer> {
  const coding = parseContentEncoding(headers.get('content-encoding') ?? undefined)
  return coding === null ? body : ((await decompress(body, coding, bytesMax)) ?? body)
}

/** Returns headers as a script reads them. */
export function toPairs(headers: ReadonlyHeaders): Pairs {
  return headers.rawEntries().map(([name, value]) => [name, toHeaderText(value)])
}

export function requestFacts({ exchange, identity, request }: RequestContext): RequestFacts {
  const { method, host, path, query, clientAddress, isTls } = exchange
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
    headers: toPairs(request.receivedHeaders),
  }
}

/** Header values have one character per byte. Most are ASCII, and the rest are usually UTF-8. */
function toHeaderText(value: string): string {
  if (/^[\t\x20-\x7e]*$/.test(value)) return value
  const bytes = Buffer.from(value, 'latin1')
  return isUtf8(bytes) ? bytes.toString() : value
}
