import { parseSecretHost } from './secrets/secret-hosts.ts'
import { Networks } from '../addresses/networks.ts'
import { parseSocketPath } from '../addresses/socket-url.ts'

/** A host as `URL` writes it, without a final dot, and a port. Null: the default port of the protocol is not known. A Unix socket has `unix:PATH` as its host, and no port. */
export type Destination = { readonly host: string; readonly port: number | null }

const DEFAULT_PORTS: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443 }

/** Parses a URL of any scheme. Returns null if it is invalid. */
export function parseDestination(text: string): Destination | null {
  const socketPath = parseSocketPath(text)
  if (socketPath !== null) return { host: `unix:${socketPath}`, port: null }
  const url = URL.parse(text)
  // `URL` normalizes the host only for schemes that it knows.
  const host = url && URL.parse(`http://${url.hostname}`)?.hostname.replace(/\.$/, '')
  if (!url || !host) return null
  return { host, port: url.port === '' ? (DEFAULT_PORTS[url.protocol] ?? null) : Number(url.port) }
}

/** Returns a test for a list of hosts, networks and sockets, such as the `targets` of a Team. An entry without a port or a scheme allows every port. Names are not resolved. */
export function compileTargets(targets: readonly string[]): (destination: Destination) => boolean {
  const networks = new Networks(targets)
  const hosts = targets.flatMap((text) => {
    const entry = parseSecretHost(text)
    if (entry === null) return []
    const port = Number(entry.port || DEFAULT_PORTS[entry.protocol])
    return { ...entry, port: /:(\/\/|\d+$)/.test(text) ? port : 'any' }
  })
  const sockets = targets.flatMap((text) =>
    text.startsWith('unix:/') ? text.replace(':///', ':/') : [],
  )
  return ({ host, port }) =>
    host.startsWith('unix:/')
      ? sockets.some((each) => (each.endsWith('/') ? host.startsWith(each) : host === each))
      : networks.hasText(host.replace(/^\[(.*)\]$/, '$1')) ||
        hosts.some(
          (each) =>
            (each.port === 'any' || each.port === port) &&
            (each.isBelow ? host.endsWith(`.${each.host}`) : host === each.host),
        )
}

/** Splits an entry of the `hosts` of a Team at its first slash. */
export function splitPath(text: string): { readonly host: string; readonly path: string } {
  const at = text.indexOf('/')
  return at === -1 ? { host: text, path: '/' } : { host: text.slice(0, at), path: text.slice(at) }
}
