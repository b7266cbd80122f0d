import type { Agent, ClientRequest, request as httpRequest } from 'node:http'
import { connectWithin } from '#shared/net/connect-within.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { http } from '../base/node-http.ts'

/** How long a gateway waits for a TCP connection to a node. */
export const WATCH_CONNECT_MS_MAX = 3_000
/**
 * How long it then waits for the TLS handshake. When a fleet starts, hundreds wait in the node's backlog. If they gave up before their
 * turn, the node would spend all its time on abandoned handshakes.
 */
export const WATCH_HANDSHAKE_MS_MAX = 20_000

/**
 * Sends a request to a node with node:http. The status port has loaded that module anyway; another client would cost an
 * idle gateway 7 MB. Fails if the connection or its TLS handshake takes too long, or if no data moves for
 * `silenceMs` (TIMEOUT). All errors go to the `error` event.
 */
export function controlRequest(options: {
  readonly origin: string
  readonly path: string
  readonly method: 'GET' | 'POST'
  readonly headers: Readonly<Record<string, string | number>>
  /** For `Authorization: Bearer`. Null for none. */
  readonly token: string | null
  readonly agent: Agent
  readonly silenceMs: number
}): ClientRequest {
  const { origin, path, method, headers, token, agent, silenceMs } = options
  const url = new URL(origin)
  const send = url.protocol === 'https:' ? secureRequest() : http.request
  const request = send({
    hostname: url.hostname.replace(/^\[|\]$/g, ''),
    port: url.port,
    path,
    method,
    headers: token === null ? headers : { ...headers, Authorization: `Bearer ${token}` },
    agent,
  })
  connectWithin(request, WATCH_CONNECT_MS_MAX, WATCH_HANDSHAKE_MS_MAX)
  request.setTimeout(silenceMs, () => {
    request.destroy(new RaftwayError('TIMEOUT', `no data for ${silenceMs} ms`))
  })
  return request
}

/** Loaded with the first https URL, because TLS costs memory. */
function secureRequest(): typeof httpRequest {
  return process.getBuiltinModule('node:https').request
}
