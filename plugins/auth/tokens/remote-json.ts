import { request, type Agent } from 'undici'
import { agentTrusting, guardedAgent } from '../../../shared/net/guarded-agent.ts'
import type { TargetGuard } from '../../../shared/net/target-guard.ts'

const REMOTE_RESPONSE_BYTES_MAX = 512 * 1024

/** A request to an authorization server. */
type RemoteCall = {
  readonly guard: TargetGuard
  readonly url: string
  /** Form fields to send with POST. Without them the request is a GET. */
  readonly form?: Readonly<Record<string, string>>
  /** Value of the Authorization field, if any. */
  readonly authorization?: string
  /** Default application/json. */
  readonly accept?: string | undefined
  /** Authorities to trust, as PEM. Default: those of the system. */
  readonly ca?: string | undefined
  readonly timeoutMs: number
}

/** The response. */
export type RemoteResponse = {
  readonly status: number
  readonly body: unknown
  readonly text: string
}

/**
 * Sends a request and parses the JSON of the response, whatever its status. The body is null if it is not JSON. Rejects
 * if the response is late or larger than REMOTE_RESPONSE_BYTES_MAX. Errors never contain sent data.
 */
export async function callJson(call: RemoteCall): Promise<RemoteResponse> {
  if (call.ca === undefined) return send(call, guardedAgent(call.guard))
  const agent = agentTrusting(call.guard, call.ca)
  try {
    return await send(call, agent)
  } finally {
    await agent.destroy()
  }
}

async function send(
  { url, form, authorization, accept = 'application/json', timeoutMs }: RemoteCall,
  dispatcher: Agent,
): Promise<RemoteResponse> {
  const { statusCode, body } = await request(url, {
    dispatcher,
    method: form === undefined ? 'GET' : 'POST',
    signal: AbortSignal.timeout(timeoutMs),
    headers: {
      accept,
      'user-agent': 'raftway',
      ...(form === undefined ? {} : { 'content-type': 'application/x-www-form-urlencoded' }),
      ...(authorization === undefined ? {} : { authorization }),
    },
    ...(form === undefined ? {} : { body: new URLSearchParams(form).toString() }),
  })
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of body as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > REMOTE_RESPONSE_BYTES_MAX) throw new Error('the response is too large')
    chunks.push(chunk)
  }
  const text = Buffer.concat(chunks).toString()
  return { status: statusCode, body: parsed(text), text }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown
  } catch {
    return null
  }
}

/** The Authorization field of a client with a secret. Both parts are form-encoded first (RFC 6749 2.3.1). */
export function clientAuthorization(clientId: string, secret: string): string {
  const escaped = [clientId, secret].map((each) =>
    new URLSearchParams({ '': each }).toString().slice(1),
  )
  return `Basic ${Buffer.from(escaped.join(':')).toString('base64')}`
}
