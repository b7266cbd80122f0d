// What the option `dialect` changes, besides the names of fields and the framing of streams.
import { GRPC_STATUSES, isRpc } from 'raftway/http'
import type { Reply, RequestContext } from 'raftway/plugin'

/** Names that control the call, or that a service trusts because gateways set or verify them. */
const RESERVED =
  /^(?:grpc-|content-|proxy-|raftway-|x-(?:anonymous|authenticated|caller|client|consumer|credential|forwarded|real|request)-|(?:authorization|cdn-loop|client-cert|connection|cookie|expect|forwarded|host|http2-settings|keep-alive|te|trailer|transfer-encoding|upgrade|via)$)/
const PREFIX = 'grpc-metadata-'

/** Turns `Grpc-Metadata-NAME` into `NAME`, as grpc-gateway does. Plugins have run by now, so it drops the names that they control. */
export function unwrapMetadata(context: RequestContext): void {
  const { headers } = context.request
  for (const [given, value] of Array.from(headers.entries())) {
    if (!given.startsWith(PREFIX)) continue
    const name = given.slice(PREFIX.length)
    headers.delete(given)
    if (name !== '' && !RESERVED.test(name.replaceAll('_', '-')) && !isTaken(name, context))
      headers.set(name, value)
  }
}

function isTaken(name: string, { request, calledBy }: RequestContext): boolean {
  if (request.headers.has(name) || request.removedNames.includes(name)) return true
  return calledBy !== null && isTaken(name, calledBy)
}

/** Writes an error of the gateway as Google's APIs do (AIP-193). Its own code is the reason in the details. */
export function toGoogleError({ exchange }: RequestContext, reply: Reply): Reply {
  if (isRpc(exchange)) return reply
  const { status: code, message, code: reason } = reply
  const similar = code === 502 ? 503 : code
  const { name = code < 500 ? 'INVALID_ARGUMENT' : 'INTERNAL' } =
    GRPC_STATUSES.find((each) => each.http === similar && each.name !== 'UNKNOWN') ?? {}
  const details = [
    { '@type': 'type.googleapis.com/google.rpc.ErrorInfo', reason, domain: 'raftway.dev' },
  ]
  const headers = reply.headers
    .omit(['content-type'])
    .concat({ 'Content-Type': 'application/json' })
  return {
    ...reply,
    headers,
    body: Buffer.from(JSON.stringify({ error: { code, message, status: name, details } })),
  }
}
