import type { ServiceRegistry } from '#shared/registry/extension.ts'
import type { Deadlines } from '../base/deadlines.ts'
import { ClientCount } from '../base/metrics/client-count.ts'
import { Http1Listener, type Handshaker, type ListenerDependencies } from '../downstream/http1.ts'
import { createHttp2Dependencies } from '../downstream/http2-dependencies.ts'
import { buildTrustedProxies } from '../downstream/network-options.ts'
import type { TlsAcceptor } from '../downstream/tls/tls-acceptor.ts'
import type { PortRules } from '../request/context.ts'
import type { Pipeline } from '../request/pipeline.ts'
import type { RequestServices } from '../request/services.ts'
import type { Addresses, Ports, WorkerStart } from './worker-protocol.ts'
import { LOCAL_STREAMS_MAX } from '../downstream/client-bounds.ts'

type Dependencies = Omit<RequestServices, 'tls'> & {
  readonly deadlines: Deadlines
  /** Null: no port can use TLS. */
  readonly tls: TlsAcceptor | null
}

/** How an extension serves one of its `gatewayPorts`. The port speaks HTTP/1.1 and HTTP/2, and accepts no PROXY header. */
export type PortOptions = Pick<ListenerDependencies, 'fixedHost' | 'onConnect'> & {
  /** Its key in `gatewayPorts`. */
  readonly name: string
  /** Omitted: no TLS. */
  readonly tls?: Handshaker
  createRules(services: RequestServices): PortRules
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In workers. */
    port: PortOptions
  }
}

/** The listeners of a worker for `--http`, `--https` and extensions. Those of Listener definitions share their limits and their count of clients. */
export class WorkerListeners {
  readonly http: Http1Listener
  /** Null without `--https`. */
  readonly https: Http1Listener | null
  /** Those of extensions. */
  readonly others: readonly {
    readonly name: string
    readonly isLocal: boolean
    readonly listener: Http1Listener
  }[]
  /** Returns a further listener, which does not listen yet. `handshaker` replaces TLS. */
  readonly create: (protocol: 'http' | 'https', handshaker?: Handshaker) => Http1Listener
  /** The same for a port of an extension. */
  readonly createOther: (port: PortOptions) => Http1Listener
  readonly #tls: TlsAcceptor | null

  constructor(
    start: WorkerStart,
    serve: Pipeline['serve'],
    dependencies: Dependencies,
    extensions: ServiceRegistry,
  ) {
    const { current, deadlines, metrics, records, requestIds, tls } = dependencies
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
    if (tls !== null) tls.certificates.offersHttp2 = http2.https !== null
    this.create = (protocol, handshaker) =>
      new Http1Listener({
        ...common,
        tls: protocol === 'https' ? (handshaker ?? tls) : null,
        http2: http2[protocol],
      })
    this.https = https === null ? null : this.create('https')
    this.http = this.create('http')
    this.#tls = tls
    const isLocal = ({ name }: PortOptions): boolean =>
      start.settings.extensionPorts[name]?.isLocal === true
    this.createOther = (port) => {
      const rules = port.createRules(dependencies)
      const { http } = createHttp2Dependencies('on', metrics)
      return new Http1Listener({
        ...common,
        ...port,
        ...(isLocal(port) && {
          trusted: common.trusted ? { ...common.trusted, reportsHost: true } : null,
          bounds: { ...clients, streamsMax: LOCAL_STREAMS_MAX },
        }),
        serve: (exchange) => serve(exchange, rules),
        http2: http && { ...http, allowsQuietCalls: isLocal(port) || rules.isMesh === true },
        proxyProtocol: 'off',
      })
    }
    this.others = extensions.findAll('port').map((port) => ({
      name: port.name,
      isLocal: isLocal(port),
      listener: this.createOther(port),
    }))
  }

  /** Resolves with the ports in use. Rejects with the error of the system. */
  async listen(addresses: Addresses, isShared: boolean): Promise<Ports> {
    const http = addresses.http && (await this.http.listen({ ...addresses.http, isShared }))
    const https =
      addresses.https === null
        ? null
        : ((await this.https?.listen({ ...addresses.https, isShared })) ?? null)
    if (this.#tls !== null) this.#tls.port = https
    const others: Record<string, number> = {}
    for (const { name, listener } of this.others) {
      const address = addresses.others?.[name]
      if (address !== undefined) others[name] = await listener.listen({ ...address, isShared })
    }
    return { http, https, others }
  }
}
