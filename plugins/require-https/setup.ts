import { httpsRedirect, httpsUrl } from 'raftway/http'
import {
  errorReply,
  withReason,
  type Check,
  type Exchange,
  type Reply,
  type RequestContext,
  type Setup,
  type StageResult,
} from 'raftway/plugin'
import { ownError } from './error-messages.ts'
import type plugin from './plugin.ts'

const NO_HOST = errorReply('HTTPS_REQUIRED')

/** Requires TLS for all requests. During a transition, only for new or missing credentials. */
export const setup: Setup<typeof plugin> = ({ action, from }, { tls }) => {
  const refuse = ({ exchange, route }: RequestContext): Reply => {
    if (exchange.host === '') return NO_HOST
    const port = tls?.redirectPort(route) ?? null
    return action === 'redirect' ? httpsRedirect(exchange, port) : refusal(exchange, port)
  }
  if (from === undefined) {
    return { request: (context) => (context.exchange.isTls ? undefined : refuse(context)) }
  }
  const fromMs = Date.parse(from)
  const evaluate = (context: RequestContext, reply: Reply | undefined): Reply | undefined => {
    if (reply !== undefined) return isMissing(reply) ? refuse(context) : reply
    const { identity } = context
    // A client without credentials may be the anonymous Consumer, whose identity has no key.
    if (identity === null || identity.key === '') return refuse(context)
    return (identity.createdAtMs ?? -Infinity) < fromMs ? undefined : refuse(context)
  }
  const check =
    (inner: Check | null): Check =>
    (context) => {
      const result: StageResult = inner === null ? undefined : inner(context)
      if (context.exchange.isTls) return result
      if (result instanceof Promise) return result.then((reply) => evaluate(context, reply))
      return evaluate(context, result)
    }
  return { around: { plugin: 'authentication', check } }
}

function isMissing({ code }: Reply): boolean {
  return code === 'API_KEY_MISSING' || code === 'CREDENTIALS_MISSING'
}

/** Returns an error that contains the https URL. */
function refusal(exchange: Exchange, port: number | null): Reply {
  const reply = ownError('HTTPS_REQUIRED.url', { url: httpsUrl(exchange, port) })
  // The message contains the query, which may contain a key.
  return withReason(reply, 'the request came without TLS, which require-https refuses')
}
