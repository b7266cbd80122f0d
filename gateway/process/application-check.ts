import { connect } from 'node:net'
import { http } from '../base/node-http.ts'
import type { UpstreamReport } from '../upstream/report.ts'

/** How long the application may take to respond to `--ready-check`. */
const CHECK_MS_MAX = 2_000

/**
 * Returns a function that checks the application of a sidecar. It resolves with null if the application is ready, or else with the
 * reason. Nothing runs between calls, and concurrent calls share one check.
 */
export function applicationCheck(
  address: string,
  queryTargets: () => Promise<readonly UpstreamReport[]>,
): () => Promise<string | null> {
  const url = new URL(address)
  const check = async (): Promise<string | null> => {
    const failure = await probe(url)
    if (failure !== null) return failure
    // Active health checks mark the target as down while the application starts, and need some time to mark it as up again.
    const isDown = (await queryTargets())
      .flatMap(({ targets }) => targets)
      .some((target) => target.state === 'down' && isSameEndpoint(URL.parse(target.url), url))
    return isDown ? 'it responds, but its target is still down; see /targets' : null
  }
  let running: Promise<string | null> | null = null
  return () => (running ??= check().finally(() => (running = null)))
}

/** As with the probes of Kubernetes, a status of 200 to 399 is a success. */
function probe(url: URL): Promise<string | null> {
  const { promise, resolve } = Promise.withResolvers<string | null>()
  const connection =
    url.protocol === 'tcp:'
      ? connect(Number(url.port), url.hostname.replaceAll(/[[\]]/g, ''), () => resolve(null))
      : http.get(url, { agent: false }, ({ statusCode = 0 }) =>
          resolve(statusCode >= 200 && statusCode < 400 ? null : `status ${statusCode}`),
        )
  // Only the code, because /readyz is open to everyone and the message contains the address.
  connection.on('error', ({ code = 'the check failed' }: NodeJS.ErrnoException) => resolve(code))
  const timer = setTimeout(resolve, CHECK_MS_MAX, `no response within ${CHECK_MS_MAX} ms`)
  return promise.finally(() => {
    clearTimeout(timer)
    connection.destroy()
  })
}

function isSameEndpoint(target: URL | null, url: URL): boolean {
  const portOf = ({ port, protocol }: URL): string => port || (protocol === 'https:' ? '443' : '80')
  const hostOf = ({ hostname }: URL): string => (hostname === 'localhost' ? '127.0.0.1' : hostname)
  return target !== null && hostOf(target) === hostOf(url) && portOf(target) === portOf(url)
}
