import { toSecretHost } from '#shared/definitions/secrets/secret-hosts.ts'
import type { Fields } from '../../http/http1/fields.ts'
import type { CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import type {
  UpstreamCall,
  UpstreamHandler,
  UpstreamRequest,
} from '../../upstream/connections/upstream-connection.ts'
import type { LiveTarget } from '../../upstream/live-upstreams.ts'
import { encodeForUrl, getBodyEncoder, Placeholders } from '../../callers/secrets/placeholders.ts'
import type {
  RequestSecrets,
  SecretUser,
  UsedSecret,
} from '../../callers/secrets/request-secrets.ts'
import type { Secrets } from '../../callers/secrets/secrets.ts'
import { withReason } from '../../http/reply.ts'
import type { AttemptTarget, RequestContext, TargetCredential } from '../context.ts'
import { encodeHeaderValue, fromLines, toLines } from '../../http/headers.ts'

/** Why a request with a Secret was not sent. `reason` is for the operator. */
export type SecretRefusal = SecretUser & { readonly reason: string; readonly secret?: string }

/** A request, and the target that was chosen for it. */
type OutgoingCall = {
  readonly request: UpstreamRequest & { readonly context: RequestContext | null }
  /** The whole body. Null: there is none, or it is streamed from the client. */
  readonly body: Buffer | null
  readonly upstream: CompiledUpstream
  readonly target: Pick<LiveTarget, 'target' | 'connection'>
  /** A mirror has none. */
  readonly credential?: TargetCredential | null
}

/** A script can repeat a placeholder thousands of times. */
const INSERTED_CHARS_MAX = 1_048_576

/**
 * Creates the call to a target, with the values of Secrets in place of their placeholders. Refuses if one of them may not be sent
 * there. This is the one point at which a Secret enters a request.
 */
export function callWithSecrets(
  secrets: RequestSecrets,
  outgoing: OutgoingCall,
  handler: UpstreamHandler,
): UpstreamCall | SecretRefusal {
  const { request, body, upstream, target } = outgoing
  const { dependencies, inUrl, placeholders } = secrets
  const bodyText = body?.includes('secret-') === true ? body.toString('latin1') : ''
  const inPath = placeholders.findIn(request.path)
  const inBody = placeholders.findIn(bodyText)
  const used = [...inPath, ...placeholders.findIn(request.lines), ...inBody].map(([, it]) => it)
  const host = hostFor(used, outgoing, dependencies.secrets)
  const refusal = findRefusal(used, { ...outgoing, host }, dependencies.secrets)
  if (refusal !== null) {
    const { plugin, reason, secret } = refusal
    const fields = { plugin, api: request.context?.route?.api, upstream: upstream.key, secret }
    dependencies.warn(fields, `a request was not sent: ${reason}`)
    const about = secret === undefined ? '' : ` (Secret "${secret}")`
    return {
      ...refusal,
      reply: withReason(refusal.reply, `the request was not sent: ${reason}${about}`),
    }
  }
  // An internal API shares the placeholders, and inserts the values for its own target.
  if (used.length === 0 || isApi(target.target)) return signedCall(outgoing, handler)
  for (const [, { text }] of inPath) inUrl.add(encodeForUrl(text)).add(encodeHeaderValue(text))
  const path = placeholders.open(request.path, encodeForUrl)
  const opened = {
    ...request,
    host,
    path,
    lines: placeholders.open(request.lines, encodeHeaderValue),
  }
  if (inBody.length === 0) return signedCall({ ...outgoing, request: opened }, handler)
  const encode = getBodyEncoder(/^content-type:(.*)/im.exec(request.lines)?.[1] ?? '')
  const open = (bytes: Buffer): Buffer => {
    const asBytes = (value: string): string => Buffer.from(encode(value)).toString('latin1')
    return Buffer.from(new Placeholders(inBody).open(bytes.toString('latin1'), asBytes), 'latin1')
  }
  // In an internal API, a filter may still change the body while it streams.
  const { context } = request
  const isKnown =
    body?.length === request.bodyLength &&
    (context === null || context.outgoing.body !== null || context.internal.bodyFilters === null)
  const whole = isKnown ? open(body) : null
  const last = { ...opened, bodyLength: whole?.length ?? null }
  return withBody(signedCall({ ...outgoing, request: last, body: whole }, handler), open)
}

/** Creates the call to a target. The credential is added last, because a signature covers the final request. */
export function signedCall(
  { body, credential, request, target }: OutgoingCall,
  handler: UpstreamHandler,
): UpstreamCall {
  if (!credential) return target.connection.call(request, handler)
  // The body that a calling API has gathered may still change while it streams.
  const isFinal = request.context?.outgoing.body !== null
  const { method, host, bodyLength } = request
  const { path, headers } = credential.sign({
    method,
    host,
    path: request.path,
    headers: fromLines(request.lines),
    bodyLength,
    body: isFinal ? body : null,
  })
  return target.connection.call({ ...request, path, lines: toLines(headers) }, handler)
}

/** Describes where a request with this Host goes. */
export function attemptTarget(
  target: CompiledTarget,
  upstream: CompiledUpstream,
  host: string,
): AttemptTarget {
  const serverName = upstream.tls?.serverName ?? target.serverName
  return {
    upstream,
    url: destinationUrl(target, upstream),
    names: target.isTls ? [host, serverName] : [host],
  }
}

/** Behind a shared address, Host selects the server. So a client's Host is forwarded only if the Secrets allow it. */
function hostFor(
  used: readonly UsedSecret[],
  { request, target, upstream }: OutgoingCall,
  secrets: Pick<Secrets, 'getFor'>,
): string {
  if (upstream.hostHeader !== 'client') return request.host
  const url = destinationUrl(target.target, upstream)
  const isAllowed = [...new Set(used.flatMap(({ names }) => names))].every(
    (name) => secrets.getFor(name, url, [request.host]) !== null,
  )
  return isAllowed ? request.host : target.target.authority
}

function findRefusal(
  used: readonly UsedSecret[],
  { host, request, target, upstream }: OutgoingCall & { readonly host: string },
  secrets: Pick<Secrets, 'getFor'>,
): SecretRefusal | null {
  const { url, names: sent } = attemptTarget(target.target, upstream, host)
  const chars = used.reduce((sum, { text }) => sum + text.length, 0)
  for (const { names, user } of new Set(used)) {
    // RFC 9110 9.3.8: the response contains the request.
    if (request.method === 'TRACE') return { ...user, reason: 'TRACE would reveal a Secret' }
    if (chars > INSERTED_CHARS_MAX) {
      return { ...user, reason: `its Secrets have more than ${INSERTED_CHARS_MAX} characters` }
    }
    const name = names.find((each) => secrets.getFor(each, url, sent) === null)
    if (name === undefined) continue
    const missing =
      secrets.getFor(name, url) === null
        ? toSecretHost(url)
        : `the name that is sent in Host or SNI (${[...new Set(sent)].join(', ')})`
    const reason = `\`hosts\` of the Secret "${name}" do not include ${missing}. Add it there, or change the upstream`
    return { ...user, reason, secret: name }
  }
  return null
}

function isApi({ origin }: CompiledTarget): boolean {
  return origin.startsWith('api:')
}

/** A discovered target counts by its name, unless the author of the definition can choose the address of that name. */
function destinationUrl(
  { authority, isTls, origin }: CompiledTarget,
  { discovery }: CompiledUpstream,
): string {
  const isByName = discovery?.hasTrustedNames === true
  return isByName ? `${isTls ? 'https' : 'http'}://${authority}` : origin
}

/** Collects the body, which is in memory already, and writes what `open` returns for it. */
function withBody(call: UpstreamCall, open: (body: Buffer) => Buffer): UpstreamCall {
  const pieces: Buffer[] = []
  return {
    start: () => call.start(),
    write(bytes, from, to) {
      pieces.push(Buffer.from(bytes.subarray(from, to)))
      return true
    },
    flush: () => call.flush(),
    end(trailers) {
      const body = open(Buffer.concat(pieces))
      call.write(body, 0, body.length)
      call.end(trailers)
    },
    resume: () => call.resume(),
    abort: () => call.abort(),
  }
}

/** Returns the head of a response without the Secrets that were sent in the URL of its request. */
export function redactSecrets({ outgoing }: RequestContext, fields: Fields): Fields {
  return outgoing.secrets?.redact(fields) ?? fields
}
