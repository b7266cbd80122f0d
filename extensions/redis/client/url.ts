import { readFileSync } from 'node:fs'
import { describeFileError } from '#shared/base/errors.ts'
import { URL_CHARS_MAX } from '#shared/base/bounds.ts'
import { Invalid, parseHostPort, type HostPort } from '#shared/process/options.ts'

/** A null `username` means the default user. */
type RedisLogin = { readonly username: string | null; readonly password: string }

/** How to reach a Redis or Valkey server, a cluster or Sentinels. Plain data that contains passwords: never log it. */
export type RedisLocation = {
  /** One server, or some members of a cluster, or some Sentinels. */
  readonly seeds: readonly HostPort[]
  readonly isTls: boolean
  /** PEM text of the CAs to trust. Null: the system CAs. */
  readonly ca: string | null
  readonly login: RedisLogin | null
  /** Null: Sentinels get `login`, if they require one. */
  readonly sentinelLogin: RedisLogin | null
  /** The name under which Sentinels monitor the primary. Null: they monitor only one. */
  readonly primary: string | null
  /** Number of the database. */
  readonly db: number
}

const PORT_DEFAULT = 6379
const PARAMETERS = ['primary', 'sentinel-user', 'sentinel-password', 'ca']
// `URL` cannot parse a list of hosts.
const FORM =
  /^redis(s?):\/\/(?:([^/?#:]*)(?::([^/?#]*))?@)?([^/?#@]+)(?:\/([^?#]*))?(?:\?([^#]*))?$/i

/**
 * Parses `redis[s]://[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]…][/PATH][?NAME=VALUE&…]`, and reads the file of the parameter `ca`.
 * The caller interprets `path`, which has no leading slash; `db` is 0. `pathForm`, such as `[/DB]`, is for error messages. They omit
 * the URL, which may contain a password.
 */
export function parseRedisUrl(
  text: string,
  pathForm: string,
): (RedisLocation & { readonly path: string }) | Invalid {
  const form = `must be redis://[USER:PASSWORD@]HOST[:PORT][,HOST…]${pathForm}, or rediss:// for TLS`
  const parts = text.length > URL_CHARS_MAX ? null : FORM.exec(text)
  if (parts === null || !isDecodable(text)) return new Invalid(form)
  const [, tls, username = '', password = '', hosts = '', path = '', query = ''] = parts
  const seeds = hosts
    .split(',')
    .map((host) => parseHostPort(host) ?? parseHostPort(`${host}:${PORT_DEFAULT}`))
  if (!seeds.every((seed) => seed !== null)) return new Invalid(form)
  // A plus sign in a password is not a space.
  const given = new URLSearchParams(query.replaceAll('+', '%2B'))
  if (!given.keys().every((name) => PARAMETERS.includes(name)))
    return new Invalid(`${form}; the only parameters are ${PARAMETERS.join(', ')}`)
  const caFile = given.get('ca')
  if (caFile !== null && tls === '') return new Invalid('has the parameter ca, so use rediss://')
  const ca = caFile === null ? null : readAuthorities(caFile)
  if (ca instanceof Invalid) return ca
  return {
    seeds,
    isTls: tls !== '',
    ca,
    login: parseLogin(decodeURIComponent(username), decodeURIComponent(password)),
    sentinelLogin: parseLogin(
      given.get('sentinel-user') ?? '',
      given.get('sentinel-password') ?? '',
    ),
    primary: given.get('primary'),
    db: 0,
    path: decodeURIComponent(path),
  }
}

function parseLogin(username: string, password: string): RedisLogin | null {
  return username === '' && password === '' ? null : { username: username || null, password }
}

function readAuthorities(file: string): string | Invalid {
  try {
    const pem = readFileSync(file, 'utf8')
    if (pem.includes('-----BEGIN CERTIFICATE-----')) return pem
    return new Invalid(`the ca file ${file} contains no certificate in PEM format`)
  } catch (error) {
    return new Invalid(`cannot read the ca file ${file}: ${describeFileError(error)}`)
  }
}

function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text)
    return true
  } catch {
    return false
  }
}
