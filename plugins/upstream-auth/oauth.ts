import { hash } from 'node:crypto'
import {
  errorReply,
  withHeaders,
  withReason,
  type PluginServices,
  type Reply,
  type RequestContext,
  toMilliseconds,
} from 'raftway/plugin'
import { bearer, failure, targetRefusal, mapAwaitable, type Login } from './login.ts'
import plugin from './plugin.ts'
import type { OauthOptions } from './options.ts'
import { service } from './service.ts'
import { isToken, type OauthSource } from './token-sources.ts'

const EXCHANGE_GRANT = 'urn:ietf:params:oauth:grant-type:token-exchange'
const ACCESS_TOKEN_TYPE = 'urn:ietf:params:oauth:token-type:access_token'
const GRPC_UNAUTHENTICATED = '16'

const NO_SUBJECT = challenged(errorReply('TOKEN_MISSING'), 'Bearer')
const BAD_SUBJECT = challenged(errorReply('TOKEN_INVALID'), 'Bearer error="invalid_token"')

/** Logs in with the client credentials grant (RFC 6749 4.4), or by exchanging the caller's token (RFC 8693). */
export function oauthLogin(options: OauthOptions, services: PluginServices): Login {
  const {
    tokenUrl,
    clientId,
    clientSecret,
    clientAuth = 'basic',
    ca = null,
    timeout = '5s',
  } = options
  const exchange = options.exchange === true ? {} : options.exchange || null
  const { tokens } = services.service(service)
  const client = {
    tokenUrl,
    clientId,
    clientAuth,
    ca,
    timeoutMs: toMilliseconds(timeout),
    form: buildForm(options, exchange),
  }
  const header = (exchange?.header ?? 'Authorization').toLowerCase()
  let last = { secret: '', key: '' }
  return {
    replays: true,
    ...(exchange !== null && { subjectOf: (context) => callerToken(context, header) }),
    credential(target, subject) {
      const refusal = targetRefusal(clientSecret.secret, target, services)
      if (refusal !== null) return refusal
      const secret = services.secrets.getFor(clientSecret.secret, tokenUrl)?.trim()
      if (secret === undefined)
        return failure(
          `\`hosts\` of the Secret "${clientSecret.secret}" do not include the token endpoint`,
        )
      if (exchange !== null && subject === '') return NO_SUBJECT
      // Routes share a token only if they have the same secret, and a new secret gets a new token.
      if (secret !== last.secret)
        last = { secret, key: hash('sha256', JSON.stringify([client, secret])) }
      const key = subject === '' ? last.key : hash('sha256', last.key + subject)
      const source: OauthSource = { type: 'oauth', key, client, secret, subject }
      return mapAwaitable(tokens.get(source), (token) => {
        if (token.type === 'failure')
          return token.isCallers ? withReason(BAD_SUBJECT, token.reason) : failure(token.reason)
        return {
          sign: bearer(token.value, options.header, exchange === null ? [] : [header]),
          shouldReplay({ status, headers }) {
            if (status !== 401 && headers.get('grpc-status') !== GRPC_UNAUTHENTICATED) return false
            services.workerMetrics.of(plugin).rejections.add(1)
            return tokens.reject(source, token)
          },
        }
      })
    },
  }
}

function buildForm(
  { audience, form, resource, scopes = [] }: OauthOptions,
  exchange: { readonly subjectTokenType?: string | undefined } | null,
): Record<string, string> {
  return {
    ...form,
    grant_type: exchange === null ? 'client_credentials' : EXCHANGE_GRANT,
    ...(exchange !== null && {
      subject_token_type: exchange.subjectTokenType ?? ACCESS_TOKEN_TYPE,
    }),
    ...(scopes.length > 0 && { scope: scopes.join(' ') }),
    ...(audience !== undefined && { audience }),
    ...(resource !== undefined && { resource }),
  }
}

/** Empty: the request has none. */
function callerToken({ exchange }: RequestContext, header: string): string {
  const token = exchange.header(header)?.replace(/^bearer +/i, '')
  return isToken(token) ? token : ''
}

function challenged(reply: Reply, challenge: string): Reply {
  return withHeaders(reply, { 'WWW-Authenticate': challenge })
}
