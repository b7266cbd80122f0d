import { connect } from 'node:net'
import type { ByteStream } from '#gateway/http/exchange.ts'
import type { Reply } from '#gateway/http/reply.ts'
import { upstreamErrorReply } from '#gateway/request/forward/upstream-replies.ts'
import { toFailure } from '#gateway/upstream/connections/dial.ts'
import type { LiveUpstreams } from '#gateway/upstream/live-upstreams.ts'
import {
  compileTargets,
  parseDestination,
  type Destination,
} from '#shared/definitions/destinations.ts'
import { CLOSE_LINE, lengthLine, statusLine } from '#gateway/http/http1/serialise.ts'
import { CONNECT_MS_DEFAULT, TIMEOUT_MS_MAX } from '#shared/base/bounds.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { compileUpstream } from '#shared/routing/compile/compile-upstream.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { MESH_SUFFIX } from '#shared/definitions/service-identity.ts'

/** Hosts whose connections one worker keeps. With one more, it closes those that are idle. */
const UPSTREAMS_MAX = 256

/** The hosts outside the mesh that the operator lets the application reach. `--deny-targets` applies to them too. */
export class ExternalHosts {
  /** Null: there are none. */
  readonly #isListed: ((destination: Destination) => boolean) | null
  readonly #guard: TargetGuard
  readonly #upstreams = new Map<string, CompiledUpstream>()

  constructor(listed: readonly string[], guard: TargetGuard) {
    this.#isListed = listed.length === 0 ? null : compileTargets(listed)
    this.#guard = guard
  }

  /** Returns the destination if it is listed. It wins over a service of the same name, which any team might create. */
  find(host: string, authority: string): Destination | null {
    if (this.#isListed === null || host.endsWith(MESH_SUFFIX)) return null
    const destination = parseDestination(`http://${host}${/:\d+$/.exec(authority)?.[0] ?? ''}`)
    return destination !== null && this.#isListed(destination) ? destination : null
  }

  /** Returns the upstream for requests without TLS. The application decides how long it waits. */
  upstreamFor({ host, port }: Destination, live: Pick<LiveUpstreams, 'adopt'>): CompiledUpstream {
    const key = `Host/${host}:${port}`
    const known = this.#upstreams.get(key)
    if (known !== undefined) return known
    if (this.#upstreams.size >= UPSTREAMS_MAX) {
      for (const each of this.#upstreams.keys()) live.adopt(each, null)
      this.#upstreams.clear()
    }
    const upstream = compileUpstream(key, {
      targets: [{ url: `http://${host}:${port}` }],
      redirects: 'keep',
      timeouts: { firstByte: formatDuration(TIMEOUT_MS_MAX), idle: formatDuration(TIMEOUT_MS_MAX) },
    })
    this.#upstreams.set(key, upstream)
    live.adopt(key, upstream)
    return upstream
  }

  /** Responds to CONNECT, and copies bytes in both directions until either side closes, or both are idle for an hour. */
  openTunnel(client: ByteStream, destination: Destination): void {
    const refuse = (error: unknown): void =>
      refuseTunnel(client, upstreamErrorReply(toFailure(error)))
    const [host, port] = [destination.host.replaceAll(/[[\]]/g, ''), destination.port ?? 0]
    try {
      const options = {
        host,
        port,
        allowHalfOpen: true,
        noDelay: true,
        timeout: CONNECT_MS_DEFAULT,
      }
      const server = connect({ ...options, ...this.#guard.dialOptions(host, port) })
      server.on('timeout', () =>
        server.destroy(Object.assign(new Error('timeout'), { code: 'ETIMEDOUT' })),
      )
      client.once('close', () => server.writableEnded || server.destroy())
      server.once('error', refuse).once('connect', () => {
        server.off('error', refuse).setTimeout(TIMEOUT_MS_MAX)
        client.write(`${statusLine(200)}\r\n`)
        server.on('error', () => client.destroy())
        client.pipe(server).pipe(client)
      })
    } catch (error) {
      refuse(error)
    }
  }
}

/** Responds to CONNECT with an error, and closes the connection. */
export function refuseTunnel(client: ByteStream, { status, headers, body }: Reply): void {
  client.resume()
  client.write(
    `${statusLine(status)}${headers.serialize()}${lengthLine(body.length)}${CLOSE_LINE}\r\n`,
  )
  client.end(body, () => client.destroy())
}
