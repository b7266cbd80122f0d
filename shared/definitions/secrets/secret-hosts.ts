import { parseSocketPath } from '../../addresses/socket-url.ts'

/** A parsed entry of a Secret's `hosts`: where the Secret may be sent. */
type SecretHost = {
  readonly protocol: 'http:' | 'https:'
  /** As `URL` writes it: lower case, addresses in their usual form. */
  readonly host: string
  /** True for `*.host`: every name below `host`, but not `host` itself. */
  readonly isBelow: boolean
  /** Empty for the default port of the protocol. */
  readonly port: string
}

const ENTRY =
  /^(https?:\/\/)?(\*\.)?(\[[0-9a-f:.]+\]|[a-z0-9_-]+(?:\.[a-z0-9_-]+)*\.?)(:[0-9]{1,5})?$/i

/**
 * Parses `host`, `host:port`, or `*.host` for every name below it. `http://` may precede any of them. Without it, only https is
 * allowed. Returns null for anything else.
 */
export function parseSecretHost(text: string): SecretHost | null {
  const [, scheme = 'https://', below, host = '', port = ''] = ENTRY.exec(text) ?? []
  // The prefix makes `URL` refuse a wildcard before an address, such as `*.0.0.1`.
  const url = URL.parse(`${scheme}${below === undefined ? '' : 'x.'}${host}${port}`)
  if (host === '' || url === null) return null
  const name = plainHost(url)
  return {
    protocol: url.protocol === 'http:' ? 'http:' : 'https:',
    host: below === undefined ? name : name.slice('x.'.length),
    isBelow: below !== undefined,
    port: url.port,
  }
}

/**
 * Whether a Secret with these `hosts` may be sent to a URL. The URL is parsed as HTTP clients do, so userinfo before the host cannot
 * bypass the check. Without `hosts` a Secret may be sent anywhere. `names` are sent in Host or SNI. They select the server behind a
 * shared address, so `hosts` must list them too, with any port. A Unix socket must be listed itself, and its own name is `localhost`.
 */
export function maySendTo(
  hosts: readonly string[] | undefined,
  url: string,
  names: readonly string[] = [],
): boolean {
  if (hosts === undefined) return true
  const target = URL.parse(url)
  if (target === null) return false
  const entries = hosts.flatMap((text) => parseSecretHost(text) ?? [])
  const socketPath = parseSocketPath(url)
  const isAllowed =
    socketPath === null
      ? entries.some(
          (entry) =>
            entry.protocol === target.protocol &&
            entry.port === target.port &&
            hasHost(entry, target),
        )
      : hosts.some((text) => parseSocketPath(text) === socketPath)
  return (
    isAllowed &&
    names.every((name) => {
      if (socketPath !== null && name === 'localhost') return true
      const named = URL.parse(`http://${name}`) ?? URL.parse(`http://[${name}]`)
      return named?.username === '' && entries.some((entry) => hasHost(entry, named))
    })
  )
}

function hasHost({ host, isBelow }: SecretHost, url: URL): boolean {
  return isBelow ? plainHost(url).endsWith(`.${host}`) : plainHost(url) === host
}

/** Returns the entry for `hosts` that would allow a URL. */
export function toSecretHost(url: string): string {
  const target = URL.parse(url)
  if (target === null || target.host === '') return url
  const port = target.port === '' ? '' : `:${target.port}`
  return `${target.protocol === 'http:' ? 'http://' : ''}${plainHost(target)}${port}`
}

/** Removes the final dot of a fully qualified name. */
function plainHost({ hostname }: URL): string {
  return hostname.replace(/\.$/, '')
}
