import {
  errorReply,
  type Exchange,
  type PluginServices,
  type Reply,
} from '../../../gateway/plugin.ts'
import { hashApiKey } from '../../../shared/definitions/consumers/api-key.ts'
import { API_KEY_CHARS_MAX } from '../../../shared/limits.ts'
import { compileRegex } from '../../../shared/routing/compile/regex.ts'
import type { KeyAuthOptions } from './options.ts'
import { manifest } from './manifest.ts'
import { type AdoptionRequest, service } from './service.ts'

/** The key of a request, and where it came from. `name` is that of the header, the query parameter or the cookie. */
export type Sent = {
  readonly key: string
  readonly place: 'header' | 'query' | 'cookie'
  readonly name: string
}

type AdoptOptions = NonNullable<KeyAuthOptions['adopt']>

/** With Retry-After. */
const UNAVAILABLE = errorReply('IDENTITY_UNAVAILABLE')

/** The last four characters of a shorter key would reveal too much. */
const LAST_FOUR_CHARS_MIN = 16

/**
 * Returns a function that adopts an unknown key. It resolves with null once this gateway knows the key, or with the response for the
 * client: `refused` only if the old gateway has refused the key. Null: the key cannot be adopted.
 */
export function keyAdoption(
  { url, until, pattern = '[A-Za-z0-9_-]+' }: AdoptOptions,
  refused: Reply,
  services: PluginServices & { readonly api: string },
): (exchange: Exchange, sent: Sent) => Promise<Reply | null> | null {
  const { api, consumers, epochMs, metrics } = services
  const adoptions = services.service(service)
  const untilMs = Date.parse(until)
  const keys = compileRegex(`^(?:${pattern})$`)
  return (exchange, sent) => {
    const { key } = sent
    if (epochMs() >= untilMs || key.length > API_KEY_CHARS_MAX) return null
    if (!keys.ok || !keys.regex.test(key)) return null
    // The old gateway may ignore case. Another spelling must not evade what was decided here about a key.
    const [lower, upper] = [key.toLowerCase(), key.toUpperCase()]
    if ((consumers.byApiKey(lower) ?? consumers.byApiKey(upper)) !== null) return null
    const named = { api, url, hash: hashApiKey(key), lowerCaseHash: hashApiKey(lower) }
    const adoption =
      key.length < LAST_FOUR_CHARS_MIN ? named : { ...named, lastFour: key.slice(-4) }
    return adoptions.adopt({ adoption, ...asSent(url, exchange, sent) }).then((outcome) => {
      if (outcome === 'refused') return refused
      metrics.of(manifest)[outcome === 'adopted' ? 'keysAdopted' : 'adoptionsFailed'].add(1)
      return outcome === 'adopted' ? null : UNAVAILABLE
    })
  }
}

/** A request to the old gateway, with the key where the client sent it. */
function asSent(
  url: string,
  exchange: Exchange,
  { key, place, name }: Sent,
): Pick<AdoptionRequest, 'target' | 'headers'> {
  if (place === 'header') {
    const value = exchange.header(name) ?? key
    // Without the password: the old gateway must accept the key, and not something that came with it.
    const headers = {
      [name]: /^basic /i.test(value) ? `Basic ${Buffer.from(`${key}:`).toString('base64')}` : value,
    }
    return { target: url, headers }
  }
  if (place === 'cookie') return { target: url, headers: { cookie: `${name}=${key}` } }
  const target = new URL(url)
  target.searchParams.set(name, key)
  return { target: target.href, headers: {} }
}
