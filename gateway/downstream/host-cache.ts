import { readHost } from '../http/host.ts'
import { detachText } from '#shared/base/detach.ts'

/**
 * The host of a connection's last request. The next request nearly always has the same one. Then nothing is parsed or
 * joined again, and V8 already knows the hash of the strings.
 */
export class HostCache {
  readonly #peerAddress: string
  readonly #fixedHost: string | null
  authority = ''
  /** As `readHost`. */
  host: string | null
  #forwardedLines = ''
  #isTls = false
  #clientAddress = ''
  #port: number | null = null
  #proxiedHost: string | null = null

  /** `peerAddress`: remote address of the connection. `fixedHost` replaces the host of every request, but not its authority. */
  constructor(peerAddress: string, fixedHost: string | null = null) {
    this.#peerAddress = peerAddress
    this.#fixedHost = fixedHost
    this.host = fixedHost ?? ''
  }

  read(authority: string): void {
    this.authority = detachText(authority)
    const host = readHost(this.authority)
    this.host = host === null ? null : (this.#fixedHost ?? host)
    this.#forwardedLines = ''
  }

  /** See `Exchange.forwardedLines`. Without `port`, it is the one in Host: a port mapping may hide it from the listener. */
  forwardedLines(
    clientAddress: string,
    isTls: boolean,
    port: number | null,
    proxiedHost: string | null = null,
  ): string {
    const isKnown =
      isTls === this.#isTls &&
      port === this.#port &&
      clientAddress === this.#clientAddress &&
      proxiedHost === this.#proxiedHost
    if (isKnown && this.#forwardedLines !== '') return this.#forwardedLines
    this.#isTls = isTls
    this.#port = port
    this.#clientAddress = clientAddress
    this.#proxiedHost = proxiedHost && detachText(proxiedHost)
    const authority = this.#proxiedHost ?? this.authority
    const named = Number(/:(\d+)$/.exec(authority)?.[1])
    const called = port ?? (named > 0 && named < 65_536 ? named : isTls ? 443 : 80)
    this.#forwardedLines =
      `${this.#peerAddress}\r\nX-Real-IP: ${clientAddress}\r\nX-Forwarded-Proto: ${isTls ? 'https' : 'http'}\r\n` +
      `X-Forwarded-Host: ${authority}\r\nX-Forwarded-Port: ${called}\r\n`
    return this.#forwardedLines
  }
}
