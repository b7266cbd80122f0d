import type { Comparable } from '#shared/definitions/comparable.ts'
import { UsageError } from '../command/failures.ts'
import { readListenAddress } from '../start/option-values.ts'
import type { HostPort } from '#shared/process/options.ts'

/** What `raftway proxy` serves, and where. */
export type ProxyPlan = {
  readonly listen: HostPort
  readonly target: URL
  readonly definition: Comparable
}

/**
 * Reads the arguments of `raftway proxy`. A port alone means this machine, and a target without scheme speaks http. Throws
 * UsageError.
 */
export function planProxy(port: string, target: string): ProxyPlan {
  if (port.includes('://'))
    throw new UsageError('the port comes first: raftway proxy 8080 http://localhost:3000')
  const listen = readListenAddress('the port', /^\d+$/.test(port) ? `127.0.0.1:${port}` : port)
  const url = readTarget(target)
  if (isOwn(url) && effectivePort(url) === listen.port)
    throw new UsageError(`port ${listen.port} cannot forward requests to itself`)
  return { listen, target: url, definition: buildDefinition(url) }
}

/** Returns the port of a URL, even if it is the default for its scheme. */
export function effectivePort({ port, protocol }: URL): number {
  if (port !== '') return Number(port)
  return protocol === 'https:' ? 443 : 80
}

function readTarget(text: string): URL {
  const address = /^:?\d+$/.test(text) ? `localhost:${text.replace(':', '')}` : text
  const url = URL.parse(address.includes('://') ? address : `http://${address}`)
  const isPlain = url !== null && url.username === '' && url.search === '' && url.hash === ''
  if (isPlain && /^https?:$/.test(url.protocol)) return url
  throw new UsageError(`the target must be a URL such as http://localhost:3000, not "${text}"`)
}

/** Whether the target's host name refers to this machine. */
function isOwn({ hostname }: URL): boolean {
  return /^(localhost|.+\.localhost|127\.[\d.]+|\[::1\])$/.test(hostname)
}

/**
 * A local target gets the client's `Host`, and may have a self-signed certificate. A remote one may serve several hosts, so it gets
 * its own name.
 */
function buildDefinition(target: URL): Comparable {
  const prefix = target.pathname.endsWith('/') ? target.pathname : `${target.pathname}/`
  const targets = [{ url: target.origin }]
  const local = target.protocol === 'https:' ? { targets, tls: { verify: false } } : { targets }
  return {
    kind: 'Api',
    name: 'proxy',
    spec: {
      routes: [{ path: '/', ...(prefix === '/' ? {} : { rewrite: { prefix } }) }],
      upstream: isOwn(target) ? local : { targets, hostHeader: 'target' },
    },
  }
}
