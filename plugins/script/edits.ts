import { encodeHeaderValue, HttpHeaders, reply, type Reply } from 'raftway/plugin'
import type { ChosenAddress } from 'raftway/routing'
import type { Changes, HeaderChange, ScriptOutput } from './sandbox/changes.ts'
import type { ScriptBody } from './sandbox/sandbox.ts'

/**
 * Headers that become invalid when the body changes (RFC 9110 8.4 and 8.8, RFC 9530). Scripts read and write bodies without compression.
 */
const OF_BODY = [
  'accept-ranges',
  'content-digest',
  'content-encoding',
  'content-md5',
  'digest',
  'etag',
  'repr-digest',
]

/** The gateway adds these to every response that it generates. */
const OF_GATEWAY = ['date', 'x-request-id']

/** Applies the changes of a script. If the body changed, removes the headers that described the old one. */
export function editHeaders(
  headers: HttpHeaders,
  changes: readonly HeaderChange[],
  newBody: ScriptBody = null,
): void {
  if (newBody !== null) headers.deleteAll(OF_BODY)
  for (const [kind, name, value = ''] of changes) {
    if (kind !== 'add') headers.deleteAll([name])
    if (kind !== 'remove') headers.append(name, encodeHeaderValue(value))
  }
}

/** Converts headers that a script has written as text. */
export function encodeHeaders(pairs: readonly (readonly [string, string])[]): HttpHeaders {
  return new HttpHeaders(pairs.map(([name, value]) => [name, encodeHeaderValue(value)] as const))
}

/** Path and query that a script has chosen, encoded. Each is null if the script did not change it. A new path keeps the client's query. */
export function chosenAddress(
  { path, query }: Changes,
  given: { readonly query: string },
): ChosenAddress {
  const search = path === undefined ? query : (query ?? given.query)
  return {
    path:
      path === undefined
        ? null
        : encoded(path).replace(/[?#]/g, encodeURIComponent).replace(/^\/?/, '/'),
    query: search === undefined ? null : encoded(search).replaceAll('#', '%23'),
  }
}

/** Encodes characters that are not allowed in a request line. Existing escapes are preserved. */
function encoded(text: string): string {
  return encodeURI(text.toWellFormed()).replaceAll('%25', '%')
}

/** The response that a script has returned. */
export function scriptReply(
  { status, headers }: NonNullable<ScriptOutput['reply']>,
  body: ScriptBody,
): Reply {
  return reply({
    status,
    headers: encodeHeaders(headers).omit(OF_GATEWAY),
    body: Buffer.from(body ?? ''),
  })
}
