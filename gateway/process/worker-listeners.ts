import type { Deadlines } from '../base/deadlines.ts'
import { ClientCount } from '../base/metrics/client-count.ts'
import { Http1Listener, type ListenerDependencies } from '../downstream/http1.ts'
import { createHttp2Dependencies } from '../downstream/http2-dependencies.ts'
import { buildTrustedProxies } from '../downstream/network-options.ts'
import type { TlsAcceptor } from '../downstream/tls/tls-acceptor.ts'
import type { RequestServices } from '../request/services.ts'
import type { Addresses, Ports, WorkerStart } from './worker-protocol.ts'

type Dependencies = Pick<RequestServices, 'current' | 'metrics' | 'records' | 'requestIds'> & {
  readonly deadlines: Deadlines
  /** Null: no port can use TLS. */
  readonly tls: TlsAcceptor | null
}

/** The listeners of a worker for `--http` and `--https`. Those of Listener definitions share their limits and their count of clients. */
export class WorkerListeners {
  readonly http: Http1Listener
  /** Null without `--https`. */
  readonly https: Http1Listener | null
  /** Returns a further listener, which does not listen yet. */
  readonly create: (protocol: 'http' | 'https') => Http1Listener
  readonly #tls: TlsAcceptor | null

  constructor(
    start: WorkerStart,
    serve: ListenerDependencies['serve'],
    { current, deadlines, metrics, records, requestIds, tls }: Dependencies,
  ) {
    const { clients, https, network } = start.settings
    const common: Omit<ListenerDependencies, 'http2'> = {
      serve,
      nextRequestId: () => requestIds.next(),
      onRefused: (refused) => {
        metrics.count('refused')
        if (refused !== null) records.addRefused(refused, current.revision)
      },
      onTooMany: () => metrics.count('clientsRefused'),
      deadlines,
      bounds: clients,
      clients: new ClientCount(start.metrics, start.index),
      trusted: buildTrustedProxies(network),
      proxyProtocol: network.proxyProtocol,
    }
    const http2 = createHttp2Dependencies(network.http2, metrics)
    this.create = (protocol) =>
      new Http1Listener({
        ...common,
        tls: protocol === 'https' ? tls : null,
        http2: http2[protocol],
      })
    this.https = https === null ? null : this.create('https')
    this.http = this.create('http')
    this.#tls = tls
  }

  /** Resolves with the ports in use. Rejects with the error of the system. */
  async listen(addresses: Addresses, isShared: boolean): Promise<Ports> {
    const http = await this.http.listen({ ...addresses.http, isShared })
    const https =
      addresses.https === null
        ? null
        : ((await this.https?.listen({ ...addresses.https, isShared })) ?? null)
    if (this.#tls !== null) this.#tls.port = https
    return { http, https }
  }
}
