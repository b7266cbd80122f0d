import { errorOf, type CompilePlugin, RequestState } from 'raftway/plugin'
import { manifest } from './manifest.ts'
import type { declaration } from './options.ts'

const NOT_SWAPPED = errorOf(manifest, 'TOKEN_NOT_SWAPPED')
const AWAY = errorOf(manifest, 'LOGIN_SERVER_AWAY')
const TIMEOUT_MS = 3_000
const TOKENS_MAX = 10_000

type Swapped = { readonly token: string; readonly untilMs: number }

export const compile: CompilePlugin<typeof declaration> = (options, services) => {
  /** By the `Authorization` of callers. */
  const known = new Map<string, Swapped>()
  const tokens = new RequestState<string>()

  async function swap(given: string): Promise<Swapped | null> {
    const secret = services.secrets.getFor(options.clientSecret.secret, options.url)
    if (secret === null) throw new Error(`no Secret "${options.clientSecret.secret}"`)
    const response = await fetch(options.url, {
      method: 'POST',
      signal: AbortSignal.timeout(TIMEOUT_MS),
      headers: { authorization: `Basic ${btoa(`${options.clientId}:${secret}`)}` },
      body: new URLSearchParams({
        grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange',
        subject_token_type: 'urn:ietf:params:oauth:token-type:access_token',
        subject_token: given.replace(/^bearer /i, ''),
        audience: options.audience,
      }),
    })
    if (response.status >= 500) throw new Error(`the login server answers ${response.status}`)
    if (!response.ok) return null
    const { access_token: token, expires_in: seconds = 60 } = (await response.json()) as {
      readonly access_token: string
      readonly expires_in?: number
    }
    return { token, untilMs: services.epochMs() + seconds * 1_000 }
  }

  return {
    async request(context) {
      const given = context.exchange.header('authorization') ?? ''
      let swapped = known.get(given) ?? null
      if (swapped === null || swapped.untilMs <= services.epochMs()) {
        try {
          swapped = await swap(given)
        } catch (error) {
          services.warn({ reason: String(error) }, 'tokens cannot be swapped')
          return AWAY
        }
        if (swapped === null) return NOT_SWAPPED
        const [oldest] = known.keys()
        if (known.size >= TOKENS_MAX && oldest !== undefined) known.delete(oldest)
        known.set(given, swapped)
      }
      tokens.set(context, swapped.token)
      return undefined
    },
    requestHead(head, context) {
      head.set('Authorization', `Bearer ${tokens.get(context) ?? ''}`)
    },
  }
}
