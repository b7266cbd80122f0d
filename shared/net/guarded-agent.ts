import type { ConnectionOptions } from 'node:tls'
import { Agent, buildConnector, request } from 'undici'
import { HEAD_BYTES_MAX } from '../limits.ts'
import type { TargetGuard } from './target-guard.ts'

const ALERT_RESPONSE_MS_MAX = 5_000
/** Connections to one authorization server, and documents of such servers that one worker caches. */
const REMOTE_CONNECTIONS_MAX = 16

const AGENTS = new WeakMap<TargetGuard, Agent>()

/**
 * Returns the HTTP client for URLs in definitions. It connects only where `guard` allows. All calls of a thread share
 * it. It verifies certificates, as undici does by default, and follows no redirects.
 */
export function guardedAgent(guard: TargetGuard): Agent {
  const known = AGENTS.get(guard)
  if (known !== undefined) return known
  const agent = new Agent({
    connections: REMOTE_CONNECTIONS_MAX,
    maxHeaderSize: HEAD_BYTES_MAX,
    connect: guardedConnector(guard),
  })
  AGENTS.set(guard, agent)
  return agent
}

/** Like `guardedAgent`, but trusts only the authorities in `ca` (PEM). The caller must destroy it. */
export function agentTrusting(guard: TargetGuard, ca: string): Agent {
  return new Agent({
    maxHeaderSize: HEAD_BYTES_MAX,
    connect: guardedConnector(guard, () => ({ ca })),
  })
}

type TlsOptions = Pick<
  ConnectionOptions,
  'ca' | 'rejectUnauthorized' | 'secureContext' | 'servername'
>

/** Connects only where `guard` allows. `tls` returns TLS options for a connection; omitted: undici's defaults. */
export function guardedConnector(
  guard: TargetGuard,
  tls: () => TlsOptions = () => ({}),
): buildConnector.connector {
  return (asked, callback) => {
    const port = Number(asked.port) || (asked.protocol === 'https:' ? 443 : 80)
    try {
      const options = asked.protocol === 'https:' ? tls() : {}
      const { servername = asked.servername } = options
      const connect = buildConnector({ ...options, ...guard.dialOptions(asked.hostname, port) })
      connect(servername === undefined ? asked : { ...asked, servername }, callback)
    } catch (error) {
      callback(error instanceof Error ? error : new Error(String(error)), null)
    }
  }
}

/**
 * Posts an event to a URL from a definition. Rejects if the response takes longer than ALERT_RESPONSE_MS_MAX or is no
 * success.
 */
export async function postEvent({
  guard,
  url,
  authorization,
  body,
}: {
  readonly guard: TargetGuard
  readonly url: string
  /** Value of the Authorization header. Null: none. */
  readonly authorization: string | null
  readonly body: string
}): Promise<void> {
  const answer = await request(url, {
    dispatcher: guardedAgent(guard),
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      ...(authorization === null ? {} : { authorization }),
    },
    body,
    signal: AbortSignal.timeout(ALERT_RESPONSE_MS_MAX),
  })
  await answer.body.dump()
  if (answer.statusCode >= 300) throw new Error(`status ${answer.statusCode}`)
}
