import { encodeHeaderValue, definePlugin, RequestState } from 'raftway/plugin'
import { secretNameSchema } from 'raftway/schemas'
import { z } from 'zod'

const TIMEOUT_MS = 3_000
const TOKENS_MAX = 10_000

type ExchangedToken = { readonly token: string; readonly untilMs: number }

export default definePlugin({
  name: 'token-exchange',
  summary: 'Swaps the token of the caller for one of the target, at a login server (RFC 8693).',
  example: {
    url: 'https://login.example.com/token',
    clientId: 'gateway',
    clientSecret: { secret: 'login' },
    audience: 'orders',
  },
  options: z.strictObject({
    url: z.url().describe('Where tokens are swapped.'),
    clientId: z.string().min(1),
    clientSecret: secretNameSchema,
    audience: z.string().min(1).describe('Who the new token is for.'),
  }),
  errors: {
    TOKEN_NOT_SWAPPED: { status: 401, message: 'the login server does not take this token' },
    LOGIN_SERVER_AWAY: { status: 503, message: 'the login server gives no response' },
  },
  setup: (options, host) => {
    /** By the `Authorization` of callers. */
    const known = new Map<string, ExchangedToken>()
    const tokens = new RequestState<string>()

    async function swap(given: string): Promise<ExchangedToken | null> {
      const secret = host.secrets.getFor(options.clientSecret.secret, options.url)
      if (secret === null) throw new Error(`no Secret "${options.clientSecret.secret}"`)
      const { status, body, failure } = await host.send({
        url: options.url,
        method: 'POST',
        timeoutMs: TIMEOUT_MS,
        headers: {
          Authorization: `Basic ${btoa(`${options.clientId}:${secret}`)}`,
          'Content-Type': 'application/x-www-form-urlencoded',
        },
        body: new URLSearchParams({
          grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange',
          subject_token_type: 'urn:ietf:params:oauth:token-type:access_token',
          subject_token: given.replace(/^bearer /i, ''),
          audience: options.audience,
        }).toString(),
      })
      if (failure !== null) throw new Error(failure.reason)
      if (status >= 500) throw new Error(`the login server answers ${status}`)
      if (status >= 300) return null
      const { access_token: token, expires_in: seconds = 60 } = JSON.parse(body.toString()) as {
        readonly access_token: string
        readonly expires_in?: number
      }
      return { token, untilMs: host.epochMs() + seconds * 1_000 }
    }

    return {
      async request(context) {
        const given = context.request.receivedHeaders.get('authorization') ?? ''
        let swapped = known.get(given) ?? null
        if (swapped === null || swapped.untilMs <= host.epochMs()) {
          try {
            swapped = await swap(given)
          } catch (error) {
            host.warn({ reason: String(error) }, 'tokens cannot be swapped')
            return host.refuse('LOGIN_SERVER_AWAY')
          }
          if (swapped === null) return host.refuse('TOKEN_NOT_SWAPPED')
          const [oldest] = known.keys()
          if (known.size >= TOKENS_MAX && oldest !== undefined) known.delete(oldest)
          known.set(given, swapped)
        }
        tokens.set(context, swapped.token)
        return undefined
      },
      requestHead(context) {
        const token = encodeHeaderValue(tokens.get(context) ?? '')
        context.request.headers.set('Authorization', `Bearer ${token}`)
      },
    }
  },
})
