import {
  fieldLine,
  without,
  type ChosenAddress,
  type HeadEdits,
  type Reply,
} from '#gateway/plugin.ts'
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

export function editHead(head: HeadEdits, change: HeaderChange): void {
  if (change[0] === 'remove') head.remove(change[1])
  else head[change[0]](change[1], change[2])
}

/** Edits CRLF-terminated header lines. If the body changed, removes the headers that described the old one. */
export function editLines(
  lines: string,
  changes: readonly HeaderChange[],
  newBody: ScriptBody = null,
): string {
  let edited = newBody === null ? lines : without(lines, OF_BODY)
  for (const [kind, name, value = ''] of changes) {
    if (kind !== 'add') edited = without(edited, [name.toLowerCase()])
    if (kind !== 'remove') edited += fieldLine(name, value)
  }
  return edited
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
  const lines = headers.map(([name, value]) => fieldLine(name, value)).join('')
  return {
    status,
    lines: without(lines, OF_GATEWAY),
    body: Buffer.from(body ?? ''),
    code: null,
  }
}
