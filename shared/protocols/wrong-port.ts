import { asObject, tryParseJson } from '../text/json.ts'

type ResponseHead = {
  readonly headers: Readonly<Record<string, unknown>>
  readonly statusCode?: number | undefined
}

const REMEDY = 'Specify the API port of a node instead: its --api, by default port 7400'

/** What a node's peer port sends to an HTTP client. */
export const PEER_PORT_TEXT = `this is the peer port of a node, which only other nodes use. ${REMEDY}\n`

/** The errors that a status port has for calls of the admin API. */
const STATUS_CODES: readonly unknown[] = ['NOT_FOUND', 'METHOD_NOT_ALLOWED', 'MISDIRECTED_REQUEST']

/**
 * Explains a response to a call of the admin API that came from another port of Raftway. Returns null for all others, including those
 * of a gateway that stands in front of nodes. `body` may be empty if it has not been read.
 */
export function explainWrongPort(
  { headers, statusCode = 0 }: ResponseHead,
  body: string,
): string | null {
  if ('raftway-revision' in headers || statusCode >= 500) return null
  if (body === PEER_PORT_TEXT) return body.trim()
  const { code } = asObject(asObject(tryParseJson(body))['error'])
  const isRefusal = typeof code === 'string' && 'x-request-id' in headers
  if (isRefusal || /\braftway\b/i.test(String(headers['via'])))
    return `this is the traffic port of a gateway, which serves your APIs${isRefusal ? ` (it responded with ${code})` : ''}. ${REMEDY}`
  return STATUS_CODES.includes(code)
    ? `this is the status port of a gateway, which serves its health and metrics. ${REMEDY}`
    : null
}
