import { classifyHeader, normalParameterName, parameterName } from 'raftway/http'
import { dropCookies, type RequestContext } from 'raftway/plugin'
import { isModelMember } from './other-models.ts'

/** Headers that select neither an account, nor a model, nor another call. The official clients describe themselves in `X-Stainless-…`. */
const KNOWN =
  /^(?:accept|user-agent|anthropic-(?:version|beta|dangerous-direct-browser-access)|openai-beta|idempotency-key|x-client-request-id|x-stainless-[a-z-]+|traceparent|tracestate)$/

/** Codex describes its session in these, and announces the format of its body. */
const OF_CODEX =
  /^(?:originator|(?:session|thread)-id|x-openai-subagent|x-(?:openai-internal-)?codex-[a-z-]+)$/

/** Headers that select the caller's account. With our key, they could select another of our projects. */
export const ACCOUNT_HEADERS: readonly string[] = [
  'authorization',
  'x-api-key',
  'api-key',
  'cookie',
  'openai-organization',
  'openai-project',
  'anthropic-workspace-id',
  'anthropic-user-profile-id',
]

/** Removes the client's headers, except the known ones and those in `listed`, which are in lower case. */
export function dropUnknownHeaders(context: RequestContext, listed: readonly string[]): void {
  const { request } = context
  // The gateway replaces or removes its own headers itself.
  const unknown = request.receivedHeaders
    .rawNames()
    .map((name) => name.toLowerCase())
    .filter(
      (name) =>
        classifyHeader(name) !== 'gateway' &&
        !KNOWN.test(name) &&
        !OF_CODEX.test(name) &&
        !listed.includes(name),
    )
  // The plugin sets the first two itself.
  request.removeReceived(['accept-encoding', 'content-type', ...unknown])
  // A plugin that removes one cookie adds the others again.
  if (!listed.includes('cookie')) dropCookies(context, () => true)
}

/** Removes the query parameters that name a model or a method. Some providers prefer them to the body and to the request line. */
export function dropOverrides({ exchange, outgoing }: RequestContext): void {
  const pairs = (outgoing.query ?? exchange.query).split('&')
  // Some servers also split a query at semicolons.
  const kept = pairs.filter((pair) => !pair.split(';').some(isOverride))
  if (kept.length < pairs.length) outgoing.query = kept.join('&')
}

function isOverride(pair: string): boolean {
  const name = normalParameterName(parameterName(pair))
  return name === '-method' || isModelMember(name)
}
