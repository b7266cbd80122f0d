import { hostname, networkInterfaces } from 'node:os'
import { OwnHosts } from '#shared/addresses/own-hosts.ts'
import type { RequestHead } from './request-head.ts'

/** Options of the page guard. */
export type PageGuardOptions = {
  /** Whether only this machine can reach the API. */
  readonly isLoopback: boolean
  /** Additional host names of this node, as for `OwnHosts`. */
  readonly hosts?: readonly string[]
}

/**
 * Detects calls from web pages of other origins, which must not use the API without a token. Browsers send Sec-Fetch-Site and Origin
 * with such calls. A page that points its own host name to this node (DNS rebinding) is recognised by that name in the Host header.
 */
export class PageGuard {
  readonly #isLoopback: boolean
  readonly #hosts: OwnHosts

  constructor({ isLoopback, hosts = [] }: PageGuardOptions) {
    this.#isLoopback = isLoopback
    this.#hosts = new OwnHosts({ hostname, networkInterfaces }, hosts)
  }

  /** Why a call needs a token although the API is open; null if it needs none. */
  explainTokenRequirement({ headers, socket }: RequestHead): string | null {
    const { host, origin } = headers
    const site = headers['sec-fetch-site'] ?? 'none'
    const isOtherPage = origin !== undefined && URL.parse(origin)?.host !== host?.toLowerCase()
    if (isOtherPage || (site !== 'none' && site !== 'same-origin')) {
      return 'The request comes from a web page of another origin, which needs a token.'
    }
    if (host === undefined || this.#hosts.has(host, socket.localAddress)) return null
    // Other machines may use names that this node does not know. Only browsers send Accept-Language, and pages cannot
    // suppress it.
    if (!this.#isLoopback && headers['accept-language'] === undefined) return null
    const name = host.replace(/:\d*$/, '')
    return (
      `Without a token this node does not accept requests for the host "${name}". If that is a name of the node, start it with ` +
      `--api-hosts ${name}.`
    )
  }
}
