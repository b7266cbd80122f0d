import { openBodyBudgets } from './bodies/body-budget.ts'
import {
  type IncomingMessage,
  createServer,
  type Server,
  type ServerOptions as HttpOptions,
} from 'node:http'
import type { Socket, AddressInfo } from 'node:net'
import { TargetGuard } from '#shared/net/target-guard.ts'
import { DENIED_NETWORKS, type DenyList } from '#shared/addresses/denied-targets.ts'
import type { Alarms } from '#shared/base/alarms.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { ControlPlane, FreeSpace, ScrubReport } from '../ports.ts'
import { createApp } from './app.ts'
import type { ApiContext, CertificateService } from './context.ts'
import { DEFAULT_BOUNDS, type ApiBounds, API_LINGER_MS_MAX } from './bounds.ts'
import { CountExchange } from '../fleet/count-exchange.ts'
import { Forwarder, isForwarded } from './cluster/forward.ts'
import { ServiceRegistry } from '#shared/registry/extension.ts'
import { startExtensions, type NodeHost } from './extensions.ts'
import { serveInOrder } from './connections.ts'
import { Authenticator, OPEN_ACCESS, type AccessOptions } from './authenticator.ts'
import type { FaultBarrier } from '../base/fault-barrier.ts'
import { GatewayGate } from '../fleet/gateway-gate.ts'
import { GatewayBalance } from '../fleet/gateway-balance.ts'
import { GatewayRegistry } from '../fleet/gateway-registry.ts'
import { LeaderlessPeriod } from '../fleet/leaderless-period.ts'
import { metricsSource } from './health.ts'
import { KeptGateways } from '../fleet/kept-gateways.ts'
import { LeaderClient } from './cluster/leader-client.ts'
import { Metrics, type DiskSource } from './metrics.ts'
import { toProblem } from './problem.ts'
import { QuotaAlerts } from '../fleet/quota-alerts.ts'
import { PropagationTracker } from '../fleet/propagation.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import { UnauthenticatedConnections } from '../base/unauthenticated-connections.ts'
import { yieldToEventLoop, runInTurn } from '#shared/process/slices.ts'
import { ClientCertificates, createTlsServer, type ApiTls } from './tls.ts'
import { UsageRelay } from './gateways/usage-relay.ts'
import { acceptUpgrade, requestsLink } from './watch/watch.ts'
import { WatchHub } from './watch/watch-hub.ts'
import { apiCalls } from './call-table.ts'
import { enrolBearer } from './gateways/reports.ts'
import { RolloutController } from '../fleet/rollouts/controller.ts'
import { ELECTION_MS_DEFAULT, resolveSizeLimits } from '../options.ts'
import { Safeguards } from '../admission/safeguards.ts'

const API_HEAD_BYTES_MAX = 32 * 1024
/** Open connections to the admin API of one node. Further connections are closed. @limit Cluster and admin API */
const API_CONNECTIONS_MAX = 20_000
const API_CLOSE_MS_MAX = 5_000
const TCP_KEEP_ALIVE_MS = 10_000
const CLOSE_SWEEP_MS = 20
const BODY_SWEEP_MS = 500
const TIMEOUTS_CHECK_MS = 1_000
const NOT_SCRUBBED: ScrubReport = { bytes: 0, passes: 0, damages: 0, isDamaged: false }

export type ApiOptions = {
  readonly host: string
  /** 0 lets the system choose. */
  readonly port: number
  readonly plane: ControlPlane
  readonly clock: Clock
  readonly logger: Logger
  readonly alarms: Alarms
  /** The API and the extensions run behind it. */
  readonly barrier: FaultBarrier
  readonly version: string
  /**
   * Shortest election timeout of the cluster. A call searches for a leader for twice this time, but at least a second.
   */
  readonly electionMs?: number
  /** How long a disconnected gateway is remembered. */
  readonly forgetGatewaysAfterMs?: number
  /** File for the list of gateways. Omitted: the list does not survive a restart. */
  readonly gatewaysFile?: string
  /** How long gateways are accepted without a leader, and the file for the time of the last one. */
  readonly leaderless: { readonly graceMs: number; readonly file: string }
  readonly bounds?: Partial<ApiBounds>
  /** Options for authentication. Default: an open API. */
  readonly access?: Omit<AccessOptions, 'peerOf'> & Partial<Pick<AccessOptions, 'peerOf'>>
  /** Issues certificates. Requires `tls`. */
  readonly certificateService?: CertificateService
  /** Omitted: plain HTTP. */
  readonly tls?: ApiTls
  readonly optionCertificates: ApiContext['optionCertificates']
  /** Keys for sealing secrets. Without them, definitions with secrets are refused. */
  readonly sealKeys?: SealKeys
  /** Targets that definitions must not call. The port of this API is added. */
  readonly denied?: DenyList
  /** The results of scrubbing; null if it is off. */
  readonly scrub?: () => ScrubReport | null
  /** All options of the node, for extensions. */
  readonly node: NodeHost['options']
  /** The disk of the node's data. */
  readonly disk: DiskSource & { readonly space: FreeSpace }
}

/** The running HTTP API of a node. */
export type ApiServer = {
  /** `http://127.0.0.1:7400`, or https. */
  readonly url: string
  readonly port: number
  /** What the extensions of this node provide. */
  readonly services: ServiceRegistry
  /**
   * Reports that the node is not ready, refuses new watches, and asks clients to reconnect elsewhere. Still serves all
   * other calls.
   */
  drain(): void
  /** Ends watches with a reason, answers pending calls, and closes all connections. */
  close(): Promise<void>
}

/**
 * Starts the HTTP API of a node. Resolves when it listens. Rejects with the system's error if the address is not
 * available. Does not take ownership of the plane.
 */
export function startApi(options: ApiOptions): Promise<ApiServer> {
  return options.barrier.enter(() => serve(options))
}

async function serve(options: ApiOptions): Promise<ApiServer> {
  // It may throw, so it comes before anything that must be closed.
  const allCalls = apiCalls()
  const ownPorts = [...(options.denied?.ownPorts ?? [])]
  const room = createRoom(options, createGuard(options, ownPorts))
  const { api } = room
  const app = createApp(api, allCalls)
  const server = listenerFor(options.tls ?? null, {
    maxHeaderSize: API_HEAD_BYTES_MAX,
    headersTimeout: api.bounds.headersMsMax,
    // Bodies have their own limits for time and rate.
    requestTimeout: 0,
    connectionsCheckingInterval: TIMEOUTS_CHECK_MS,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: TCP_KEEP_ALIVE_MS,
    shouldUpgradeCallback: requestsLink,
  })
  server.on('upgrade', (request: IncomingMessage, _socket, first: Buffer) => {
    const response = acceptUpgrade(request, first)
    if (response !== null) runInTurn(() => void app(request, response))
  })
  server.maxConnections = API_CONNECTIONS_MAX + api.bounds.strangersMax
  // The code that reads the body sends `100 Continue`.
  server.on('checkContinue', (...exchange) => void server.emit('request', ...exchange))
  const allowsPlainHttp = options.tls?.allowsPlainHttp ?? true
  server.prependListener('connection', (socket: Socket) => api.strangers.add(socket))
  server.on(
    'request',
    serveInOrder((request, response) => {
      // A client that reconnects for its next call finds another node. Other nodes find one on their own.
      if (api.isStopping() && !isForwarded(request)) response.shouldKeepAlive = false
      app(request, response)
    }),
  )
  room.certificates?.follow(server)
  server.on('clientError', (error, socket) => {
    if (!socket.writable) return
    socket.end(refusalOfMalformed(error, api.plane.state.revision))
    // A client that reads the refusal closes its side too. Others would keep the connection open forever.
    setTimeout(() => socket.destroy(), API_LINGER_MS_MAX).unref()
  })
  try {
    await room.open()
    await listen(server, options)
  } catch (error) {
    await room.close()
    throw error
  }
  const { port } = server.address() as AddressInfo // The server listens on TCP, so its address is an object.
  ownPorts.push({ host: options.host, port, name: 'the API of this node' })
  const host = options.host.includes(':') ? `[${options.host}]` : options.host
  let closing: Promise<void> | null = null
  return {
    url: `${allowsPlainHttp ? 'http' : 'https'}://${host}:${port}`,
    port,
    services: api.services,
    drain: () => room.drain(),
    close() {
      closing ??= closeAll(server, room)
      return closing
    },
  }
}

type ApiResources = {
  readonly api: ApiContext
  readonly certificates: ClientCertificates | null
  open(): Promise<void>
  drain(): void
  stop(): void
  close(): Promise<void>
}

function createGuard({ denied, logger }: ApiOptions, ownPorts: DenyList['ownPorts']): TargetGuard {
  const networks = denied?.networks ?? DENIED_NETWORKS
  return new TargetGuard({ networks, ownPorts }, (denial) => {
    logger.warn(denial, 'a definition specifies a forbidden target')
  })
}

function createRoom(options: ApiOptions, guard: TargetGuard): ApiResources {
  const { plane, clock, logger, version, tls, sealKeys = [] } = options
  const bounds = { ...DEFAULT_BOUNDS, ...options.bounds }
  const { space } = options.disk
  let isStopping = false
  let isClosed = false
  const metrics: Metrics = new Metrics(() => metricsSource(api), options.disk)
  const certificates = tls === undefined ? null : new ClientCertificates(tls, options)
  const authenticator = createAuthenticator(options, certificates, () => api)
  const hub = new WatchHub({ plane, clock, logger, bounds, metrics, yieldToEventLoop, sealKeys })
  const leaderWaitMs = Math.max(1_000, 2 * (options.electionMs ?? ELECTION_MS_DEFAULT))
  const services = new ServiceRegistry()
  const fleet = createFleet(options, { hub, bounds, metrics, leaderWaitMs, services })
  const { gateways, gate, balance, propagation, counts } = fleet
  const files = fleetFiles(options, fleet)
  const forwarder = createForwarder(options, { metrics, leaderWaitMs })
  const usage = new UsageRelay({ plane, clock, forwarder })
  const background = [
    fleet.safeguards,
    new RolloutController({ ...options, gateways, groups: hub.groups }),
    new QuotaAlerts({ plane, clock, logger, guard, services }),
  ]
  const parts = [authenticator, hub, propagation, balance, gateways, gate, counts, usage]
  const api: ApiContext = {
    plane,
    clock,
    logger,
    version,
    bounds,
    leaderWaitMs,
    authenticator,
    bodies: openBodyBudgets(),
    strangers: new UnauthenticatedConnections(bounds.strangersMax),
    certificateService: options.certificateService ?? null,
    sealKeys,
    optionCertificates: options.optionCertificates,
    hub,
    ...fleet,
    forwarder,
    usage,
    services,
    metrics,
    isDiskFull: () => space.level() === 'none',
    scrub: () => options.scrub?.() ?? NOT_SCRUBBED,
    isStopping: () => isStopping,
    isClosed: () => isClosed,
  }
  const bodySweep = setInterval(() => api.bodies.sweep(performance.now()), BODY_SWEEP_MS).unref()
  const extensions = new AsyncDisposableStack()
  const host = { api, options: options.node, alarms: options.alarms, guard, space }
  return {
    api,
    certificates,
    drain: () => void (isStopping = true),
    stop() {
      isStopping = true
      isClosed = true
      for (const each of [...parts, ...background]) each.close()
    },
    open: async () => void (await Promise.all([files.open(), startExtensions(host, extensions)])),
    async close() {
      await files.close()
      this.stop()
      await Promise.all([forwarder.close(), extensions.disposeAsync()])
      clearInterval(bodySweep)
      metrics.close()
    },
  }
}

/** Creates the parts that track gateways. */
function createFleet(
  options: ApiOptions,
  {
    hub,
    bounds,
    metrics,
    leaderWaitMs,
    services,
  }: Pick<ApiContext, 'hub' | 'bounds' | 'metrics' | 'leaderWaitMs' | 'services'>,
) {
  const { plane, clock, alarms, logger } = options
  const { graceMs, file: path } = options.leaderless
  const file = new KeptList<number>(path, 'last leader', logger)
  const { groups } = hub
  const markers = () => services.find('countMarkers')
  const hashAt = (revision: number, group: string) => groups.pointAt(group, revision)?.hash ?? null
  const gateways = new GatewayRegistry({
    ...options,
    hashAt,
    onGroups: (all) => hub.keepFeeds(all),
  })
  const sizes = resolveSizeLimits(options.node)
  const safeguards = new Safeguards({ sealKeys: [], ...options, gateways, groups, sizes })
  for (const rule of safeguards.rules) services.provide('admissionRule', rule)
  return {
    gateways,
    safeguards,
    gate: new GatewayGate({ plane, clock, bounds, groups, gateways, metrics }),
    balance: new GatewayBalance({ gateways, clock }),
    propagation: new PropagationTracker({ gateways, hashAt }),
    counts: new CountExchange({ plane, clock, groups, metrics, markers }),
    leaderless: new LeaderlessPeriod({ plane, clock, alarms, graceMs, leaderWaitMs, file }),
    testRequests: new Map(),
    comparisons: new Map(),
    tls: options.tls ?? null,
    barrier: options.barrier,
  }
}

/** Opens and closes the parts of the fleet that have a file. */
function fleetFiles(
  { gatewaysFile, clock, logger }: ApiOptions,
  { gateways, leaderless }: Pick<ApiContext, 'gateways' | 'leaderless'>,
) {
  const kept =
    gatewaysFile === undefined
      ? null
      : new KeptGateways({ gateways, clock, file: new KeptList(gatewaysFile, 'gateways', logger) })
  return {
    open: () => Promise.all([kept?.open(), leaderless.open()]),
    close: () => Promise.all([kept?.close(), leaderless.close()]),
  }
}

function createForwarder(
  { plane, clock, logger, tls }: ApiOptions,
  forwarding: { readonly metrics: Metrics; readonly leaderWaitMs: number },
): Forwarder {
  const port = new LeaderClient({ tls: tls ?? null, clock, plane })
  return new Forwarder({ ...forwarding, plane, clock, port, logger })
}

function createAuthenticator(
  options: ApiOptions,
  certificates: ClientCertificates | null,
  api: () => ApiContext,
): Authenticator {
  const gateways: Pick<AccessOptions, 'enrolBearer' | 'tokenOfGateway' | 'groupOfGateway'> = {
    enrolBearer: (caller, gateway) => enrolBearer(api(), caller, gateway),
    tokenOfGateway: (name) => api().gateways.named(name)[0]?.token ?? null,
    groupOfGateway: (name) => api().gateways.named(name)[0]?.group,
  }
  const schemes = () => api().services.findAll('authenticationScheme')
  const access = { ...OPEN_ACCESS, ...gateways, schemes, ...options.access }
  if (certificates === null) return new Authenticator(options.plane, options.clock, access)
  const peerOf: AccessOptions['peerOf'] = (request) => certificates.resolvePeer(request)
  const seedOf = () => options.tls?.credentials.seed ?? null
  const mutual = { ...access, isMutual: true, peerOf, seedOf }
  return new Authenticator(options.plane, options.clock, mutual)
}

function listenerFor(tls: ApiTls | null, options: HttpOptions): Server {
  return tls === null ? createServer(options) : createTlsServer(options, tls)
}

function listen(server: Server, options: ApiOptions): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  server.once('error', reject)
  server.listen(options.port, options.host, () => {
    server.off('error', reject)
    resolve()
  })
  return promise
}

async function closeAll(server: Server, room: ApiResources): Promise<void> {
  const closed = new Promise<void>((resolve) => {
    server.close(() => resolve())
  })
  room.stop()
  server.closeIdleConnections()
  // A connection becomes idle only after its last response is sent.
  const sweep = setInterval(() => server.closeIdleConnections(), CLOSE_SWEEP_MS)
  const timer = setTimeout(() => server.closeAllConnections(), API_CLOSE_MS_MAX)
  await closed
  clearInterval(sweep)
  clearTimeout(timer)
  await room.close()
}

/** The response for a request that the HTTP parser rejected. There is no response object for it. */
function refusalOfMalformed(error: Error & { readonly code?: string }, revision: number): string {
  const document = toProblem(malformed(error.code))
  const text = JSON.stringify(document)
  const head = [
    `HTTP/1.1 ${document.status} ${document.title}`,
    'Content-Type: application/problem+json; charset=utf-8',
    `Content-Length: ${Buffer.byteLength(text)}`,
    `Raftway-Revision: ${revision}`,
    'Connection: close',
  ]
  return `${head.join('\r\n')}\r\n\r\n${text}`
}

function malformed(code: string | undefined): RaftwayError {
  if (code === 'HPE_HEADER_OVERFLOW') {
    const detail = `A request head must not exceed ${API_HEAD_BYTES_MAX} bytes (API_HEAD_BYTES_MAX).`
    return new RaftwayError('HEAD_TOO_LARGE', detail)
  }
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') {
    return new RaftwayError('REQUEST_TIMEOUT', 'The request took too long to arrive.')
  }
  return new RaftwayError('BAD_REQUEST', 'The request is not HTTP/1.1.')
}
