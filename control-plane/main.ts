import { randomBytes, randomInt, randomUUID } from 'node:crypto'
import { access } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { findOptionCertificates } from '#shared/definitions/certificate-expiry.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { OWN_RELEASE } from '#shared/base/features.ts'
import type { Logger } from '#shared/base/logger.ts'
import { makeOwnDirectory } from '#shared/process/own-directory.ts'
import { hostPortText } from '#shared/process/options.ts'
import { Random } from '#shared/base/random.ts'
import { parseToken, TOKEN_SECRET_BYTES } from '#shared/callers/token-text.ts'
import { VERSION } from '#shared/base/version.ts'
import { catalog } from '#shared/registry/catalog.ts'
import { listCustomKinds } from '#shared/registry/registry.ts'
import { DEFAULT_BOUNDS, type ApiBounds } from './api/bounds.ts'
import { startApi, type ApiServer } from './api/server.ts'
import { JoinGuard } from './cluster/join-guard.ts'
import { FormingResponder, formOrJoin } from './cluster/forming.ts'
import { MERGE_REMEDY, watchJoinList } from './cluster/join-check.ts'
import { expandJoin } from './cluster/join-list.ts'
import { writeMemberCard, type MemberCard } from './cluster/member-card.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { LocalControlPlane } from './node/local-control-plane.ts'
import { Node } from './node/node.ts'
import { PeerSwitch } from './node/membership/peer-switch.ts'
import { assertNotRemoved, isRemoved } from './node/membership/removal.ts'
import { DefinitionFiles } from './definition-files/definition-files.ts'
import { DiskSpace, raiseWhileFull } from './storage/disk-space.ts'
import { isEmptyClusterOfOne } from './storage/empty-cluster.ts'
import type { NodeStore } from './storage/node-store.ts'
import type { Scrub } from './storage/scrub.ts'
import { tcpLinks } from './transport/links.ts'
import { TcpTransport } from './transport/tcp-transport.ts'
import { deniedNetworks, type DenyList } from '#shared/addresses/denied-targets.ts'
import { openOrReplace, type OpenedStore } from './node/recovery/replace-damaged-store.ts'
import { FaultBarrier, outsideBarriers } from './base/fault-barrier.ts'
import {
  DATA_DIR_DEFAULT,
  resolveApiAccess,
  checkServerOptions,
  needsTokens,
  nodeOptions,
  usesTls,
  type CheckedServerOptions,
  type ServerOptions,
} from './options.ts'
import type { Auth, ControlPlane, Identity, Lookup, NodeAddress, PeerNote } from './ports.ts'
import type { NodeTls } from './tls/node-tls.ts'
import { beginScrub } from './node/recovery/start-scrub.ts'
import { setAside, wasRemoved } from './node/recovery/archive-data.ts'
import { systemLookup } from './transport/system-lookup.ts'
import { SYSTEM_CLOCK } from './base/system-clock.ts'
import { TRANSFER_MS_MAX } from './base/peer-bounds.ts'
import { loadCalls } from './api/call-table.ts'

export { containBackgroundErrors } from './base/fault-barrier.ts'
export type { ServerOptions } from './options.ts'

/** A running node. */
export type Server = {
  readonly name: string
  /** Address of the HTTP API, such as `http://127.0.0.1:7400`. */
  readonly apiUrl: string
  /** Address for peers, such as `127.0.0.1:7401`. */
  readonly peer: string
  /** Fingerprint of the cluster authority's certificate, as tokens contain it; null without TLS. */
  readonly fingerprint: string | null
  /** The node behind the API, for callers in the same process. */
  readonly plane: ControlPlane
  /** The node's log and database. `stop` closes them. */
  readonly store: NodeStore
  /**
   * Resolves when the node belongs to a cluster and has a certificate for its current address. Rejects if that fails.
   */
  readonly formed: Promise<void>
  /**
   * Resolves with the reason if the node stops on its own: the disk failed, or the node was removed from its cluster.
   */
  readonly ended: Promise<unknown>
  /** Whether the node has known a leader since it started. */
  hasSeenLeader(): boolean
  /** Reads the files of `apiCert` again now. The node also does this regularly. */
  reload(): Promise<void>
  /** Notifies the other members that this process is about to pause, so that they do not start an election. */
  announcePause(): void
  /** Transfers leadership, finishes running work and closes everything. */
  stop(): Promise<void>
}

/** How often the member card is updated from the membership. */
const CARD_CHECK_MS = 1_000

/**
 * Starts a node. The API listens immediately, while the node looks for its cluster in the background. Throws
 * INVALID_REQUEST with all issues of the options, STORAGE_CORRUPT, or the system's error for a port or directory.
 */
export async function startServer(given: ServerOptions): Promise<Server> {
  await Promise.all([nodeOptions.load(), loadCalls()])
  const checked = checkServerOptions(await withKeptTls(given))
  if (!checked.ok) {
    const detail = checked.issues.map(({ path, message }) => `${path}: ${message}`).join('; ')
    throw new RaftwayError('INVALID_REQUEST', detail, { issues: checked.issues })
  }
  const { options } = checked
  await makeOwnDirectory(options.dataDir, given.logger)
  const space = await DiskSpace.open({
    dir: options.dataDir,
    reserveBytes: options.diskReserveBytes,
    clock: SYSTEM_CLOCK,
    logger: given.logger,
  })
  let store: NodeStore | null = null
  try {
    const { dataDir, healCorrupt: mayHeal } = options
    const { logger, retention } = given
    const opened = await openOrReplace({ dataDir, mayHeal, space, logger, retention })
    store = opened.store
    const reason = await reasonToSetAside(options, store)
    if (reason === null) {
      await assertNotRemoved(store.notes)
      return await new ServerProcess(options, given, { ...opened, space }).start()
    }
    await store.close()
    store = null
    if (reason === 'standalone') given.withdrawToken?.()
    await setAside(dataDir, reason, logger)
  } catch (error) {
    await store?.close()
    await space.close()
    throw error
  }
  await space.close()
  // Starts over, because the data directory decides whether TLS stays on.
  return startServer(given)
}

async function reasonToSetAside(
  options: CheckedServerOptions,
  store: NodeStore,
): Promise<'removed' | 'standalone' | null> {
  if (await isRemoved(store.notes)) return options.rejoin ? 'removed' : null
  const { join: entries, expect, peer, advertisePeer } = options
  const own = [advertisePeer, hostPortText(peer)]
  const wantsOthers = expect !== 1 && entries.some((entry) => !own.includes(entry))
  return wantsOthers && isEmptyClusterOfOne(store) ? 'standalone' : null
}

/**
 * Keeps TLS on for a node that has used it before, unless `tls` is given. Losing an option must not turn encryption
 * off.
 */
async function withKeptTls(given: ServerOptions): Promise<ServerOptions> {
  if ((given.tls ?? null) !== null || given.auth === 'on') return given
  const dataDir = given.dataDir ?? DATA_DIR_DEFAULT
  const hasAuthority = await access(join(dataDir, 'tls', 'authority.crt')).then(
    () => true,
    () => false,
  )
  return hasAuthority ? { ...given, tls: 'on' } : given
}

class ServerProcess {
  readonly #options: CheckedServerOptions
  readonly #common: { readonly auth: Auth; readonly sealKeyIds: readonly string[] }
  readonly #lookup: Lookup
  readonly #logger: Logger
  readonly #alarms: Alarms
  readonly #barrier: FaultBarrier
  readonly #announceToken: (token: string) => void
  readonly #adminSecret: string | undefined
  readonly #sealKeys: SealKeys
  readonly #bounds: ApiBounds
  readonly #store: NodeStore
  readonly #space: DiskSpace
  /** The former member card, if this node has lost its data. */
  readonly #lost: MemberCard | null
  readonly #stops: (() => void)[] = []
  readonly #files: DefinitionFiles
  readonly #plane: LocalControlPlane
  readonly #responder: FormingResponder
  readonly #peers: PeerSwitch
  readonly #aborted = new AbortController()
  readonly #ended = Promise.withResolvers<unknown>()
  #self: NodeAddress
  #node: Node | null = null
  #scrub: Scrub | null = null
  #tls: NodeTls | null = null
  #api: ApiServer | null = null
  #transport: TcpTransport | null = null
  #stopping: Promise<void> | null = null
  #cardWritten = Promise.resolve()
  #hasSeenLeader = false

  constructor(
    options: CheckedServerOptions,
    { logger, announceToken = () => {}, adminSecret, sealKeys = [], bounds }: ServerOptions,
    found: OpenedStore & { readonly space: DiskSpace },
  ) {
    const { store, space, lost } = found
    this.#lost = lost
    this.#space = space
    this.#options = options
    const auth = needsTokens(options) ? 'on' : 'off'
    this.#common = { auth, sealKeyIds: sealKeys.map(({ id }) => id) }
    this.#lookup = systemLookup(options.dnsServer)
    this.#announceToken = announceToken
    this.#adminSecret = adminSecret
    this.#sealKeys = sealKeys
    this.#bounds = { ...DEFAULT_BOUNDS, ...bounds }
    this.#logger = logger
    this.#alarms = new Alarms(logger, () => SYSTEM_CLOCK.now())
    this.#barrier = new FaultBarrier(this.#alarms, logger, SYSTEM_CLOCK)
    raiseWhileFull(space, this.#alarms)
    this.#store = store
    const kinds = listCustomKinds()
    const plugins = catalog().custom
    const release = {
      ...OWN_RELEASE,
      ...(kinds.length > 0 && { kinds }),
      ...(plugins.length > 0 && { plugins }),
    }
    this.#self = { id: store.nodeId, name: options.name, api: '', peer: '', release }
    this.#files = new DefinitionFiles(join(options.dataDir, 'definitions'), logger, space, {
      alarms: this.#alarms,
    })
    this.#plane = new LocalControlPlane(() => this.#self, this.#barrier.attempt)
    this.#responder = new FormingResponder({
      self: () => this.#self,
      notes: store.notes,
      logger,
      options: this.#common,
    })
    this.#peers = new PeerSwitch(this.#responder)
  }

  async start(): Promise<Server> {
    const { api, peer, advertiseApi, advertisePeer } = this.#options
    const tls = await this.#openTls()
    this.#tls = tls
    // A damaged note must stop the node before it listens.
    await this.#responder.state()
    const transport = await TcpTransport.listen({
      ...peer,
      self: () => ({
        ...this.#self,
        clusterId: this.#store.identity?.clusterId ?? null,
        ...this.#common,
      }),
      handler: tls?.handling(this.#peers) ?? this.#peers,
      logger: this.#logger,
      membershipOf: (id) => this.#plane.state.membershipOf(id),
      ...(tls === null
        ? { links: tcpLinks(this.#lookup) }
        : { links: tls.links, onEnrol: (call: PeerNote) => tls.onEnrol(call) }),
    }).catch(async (error: unknown) => {
      await tls?.close()
      throw error
    })
    this.#transport = transport
    this.#self = { ...this.#self, peer: advertisePeer ?? transport.address }
    try {
      this.#api = await startApi({
        ...api,
        barrier: this.#barrier,
        plane: this.#plane,
        clock: SYSTEM_CLOCK,
        logger: this.#logger,
        alarms: this.#alarms,
        version: VERSION,
        bounds: this.#bounds,
        electionMs: this.#options.electionMs,
        forgetGatewaysAfterMs: this.#options.forgetGatewaysAfterMs,
        gatewaysFile: join(this.#options.dataDir, 'gateways.known'),
        leaderless: {
          graceMs: this.#options.leaderlessGraceMs,
          file: join(this.#options.dataDir, 'leader.seen'),
        },
        sealKeys: this.#sealKeys,
        scrub: () => this.#scrub?.report ?? null,
        node: this.#options,
        optionCertificates: findOptionCertificates(
          { kind: 'node', name: this.#options.name },
          nodeOptions(),
          this.#options,
        ),
        disk: { space: this.#space, onSynced: (listener) => this.#store.onSynced(listener) },
        denied: denyList(this.#options, transport.address),
        access: resolveApiAccess(this.#options),
        ...(tls === null ? {} : { tls: tls.apiTls, certificateService: tls.certificateService }),
      })
      this.#self = { ...this.#self, api: advertiseApi ?? this.#api.url }
    } catch (error) {
      await transport.close()
      await tls?.close()
      throw error
    }
    const formed = this.#form(transport)
    // Callers that do not wait for `formed` get the failure from `ended`.
    formed.catch((error: unknown) => this.#ended.resolve(error))
    return this.#serverAt(this.#api.url, formed)
  }

  #serverAt(apiUrl: string, formed: Promise<void>): Server {
    return {
      name: this.#self.name,
      apiUrl,
      peer: this.#self.peer,
      fingerprint: this.#tls?.credentials.fingerprint ?? null,
      plane: this.#plane,
      store: this.#store,
      formed,
      ended: this.#ended.promise,
      hasSeenLeader: () => this.#hasSeenLeader,
      reload: async () => this.#tls?.reload(),
      announcePause: () => this.#node?.announcePause(),
      stop: () => (this.#stopping ??= this.#stop()),
    }
  }

  async #form(transport: TcpTransport): Promise<void> {
    const hints = await this.#findCluster(transport)
    // A node that started now would outlive `stop`, and keep writing to the data directory.
    if (this.#aborted.signal.aborted) throw new RaftwayError('STOPPING', 'this node is stopping')
    const identity = this.#store.identity
    if (identity === null) throw new RaftwayError('INTERNAL', 'a formed node has an identity')
    const { removeDeadAfterMs: afterMs, removeDeadMin: votersMin } = this.#options
    const node = new Node({
      identity,
      self: this.#self,
      hints,
      seeds: () => this.#joinAddresses(),
      removeDead: afterMs === null ? null : { afterMs, votersMin },
      store: this.#store,
      files: this.#files,
      extensionRules: () => this.#api?.services.findAll('admissionRule') ?? [],
      space: this.#space,
      transport,
      gateways: this.#plane.gateways,
      clock: outsideBarriers(SYSTEM_CLOCK),
      logger: this.#logger,
      seed: randomInt(2 ** 32),
      makeId: randomUUID,
      tickMs: this.#options.tickMs,
      heartbeatMs: this.#options.heartbeatMs,
      electionMs: this.#options.electionMs,
      auth: this.#common.auth,
      staysLearner: this.#options.learner,
      backup: () => this.#api?.services.find('backupStatus')?.() ?? null,
      alarms: this.#alarms,
      joinGuard: new JoinGuard({
        plane: this.#plane,
        ...this.#common,
        clock: SYSTEM_CLOCK,
        logger: this.#logger,
      }),
      bootstrap: {
        newSecret: () => randomBytes(TOKEN_SECRET_BYTES).toString('base64url'),
        fingerprint: () => this.#tls?.credentials.fingerprint ?? '',
        announce: this.#announceToken,
        adminSecret: this.#adminSecret,
        checkMs: this.#options.tickMs,
      },
      onFatal: (error) => this.#ended.resolve(error),
    })
    this.#node = node
    this.#noteFirstLeader(node)
    this.#peers.deliverTo(node)
    this.#plane.attach(node)
    this.#keepCard(node, identity, hints)
    this.#checkJoinOptions(node, transport)
    this.#scrub = beginScrub({
      options: this.#options,
      store: this.#store,
      plane: this.#plane,
      logger: this.#logger,
      onFatal: (error) => this.#ended.resolve(error),
    })
    // Must come last: a certificate for a changed address may have to wait for a member with the authority.
    await this.#tls?.onFormed(identity, (...call) => transport.call(...call))
  }

  async #joinAddresses(): Promise<string[]> {
    const { peers } = await expandJoin(this.#options.join, this.#lookup)
    return [...peers.values()].flat()
  }

  /** A member keeps its cluster, whatever its options say. This reports the options that describe another cluster. */
  #checkJoinOptions(node: Node, transport: TcpTransport): void {
    const { join: entries, joinToken, expect, learner } = this.#options
    const { members } = node.status()
    if (learner && members.some(({ id, role }) => id === this.#self.id && role === 'voter')) {
      const remedy = 'remove it from the cluster, and let it join again'
      this.#logger.warn({ remedy }, '--learner has no effect: this node is a voter')
    }
    const count = members.length
    if (count > 0 && count < (expect ?? 0)) {
      const text = '--expect has no effect: this node already belongs to a cluster'
      this.#logger.warn({ expect, members: count }, text)
    }
    const wanted = parseToken(joinToken ?? '')?.fingerprint
    if (wanted !== undefined && wanted !== this.#tls?.credentials.fingerprint) {
      const problem = '--join-token belongs to another cluster than the data of this node'
      this.#alarms.raise('join-token', `${problem}. ${MERGE_REMEDY}`)
    }
    if (entries.length === 0) return
    const stop = watchJoinList({
      addresses: () => this.#joinAddresses(),
      isMember: (address) =>
        node.status().members.some(({ peer, healthy }) => peer === address && healthy),
      call: (...call) => transport.call(...call),
      clock: SYSTEM_CLOCK,
      alarms: this.#alarms,
    })
    this.#stops.push(stop)
  }

  #noteFirstLeader(node: Node): void {
    const stop = SYSTEM_CLOCK.every(this.#options.tickMs, () => {
      this.#hasSeenLeader = node.leader() !== null
      if (this.#hasSeenLeader) stop()
    })
    this.#stops.push(stop)
  }

  /**
   * Keeps the member card up to date. The node needs it to find its cluster if the database is damaged. A node that has just joined
   * has no state yet, so it uses the members that it discovered while joining.
   */
  #keepCard(node: Node, identity: Identity, hints: readonly NodeAddress[]): void {
    let written = ''
    const keep = (): void => {
      const known: readonly NodeAddress[] = node.status().members
      const listed = known.length > 0 ? known : hints
      const members = listed.map(({ id, name, api, peer }) => ({ id, name, api, peer }))
      const card = { ...identity, name: this.#self.name, members }
      const text = JSON.stringify(card)
      if (text === written || members.length === 0) return
      written = text
      this.#cardWritten = this.#cardWritten
        .then(() => writeMemberCard(this.#options.dataDir, card))
        .catch((error: unknown) => {
          written = ''
          this.#logger.warn({ reason: describeError(error) }, 'the member card was not written')
        })
    }
    keep()
    this.#stops.push(SYSTEM_CLOCK.every(CARD_CHECK_MS, keep))
  }

  /** Loaded only for nodes with TLS: the certificate library takes 20 MB of memory. */
  async #openTls(): Promise<NodeTls | null> {
    if (!usesTls(this.#options)) return null
    const { NodeTls: Opened } = await import('./tls/node-tls.ts')
    return Opened.open({
      options: this.#options,
      plane: this.#plane,
      self: this.#self,
      identity: this.#store.identity,
      isOnlyMember: [...this.#store.restored.members].length === 1,
      clock: SYSTEM_CLOCK,
      logger: this.#logger,
      alarms: this.#alarms,
      sealKeys: this.#sealKeys,
      lookup: this.#lookup,
    })
  }

  /** Forms or joins a cluster, unless the disk already holds an identity. Returns the members known so far. */
  async #findCluster(transport: TcpTransport): Promise<readonly NodeAddress[]> {
    if (this.#store.identity !== null) return []
    const lost = this.#lost
    if (lost !== null) await this.#responder.beginJoin(lost.clusterId)
    const known = lost?.members.map(({ peer }) => peer) ?? []
    const hasBeenMember = lost !== null || (await wasRemoved(this.#options.dataDir))
    if (hasBeenMember && known.length + this.#options.join.length === 0) {
      const detail = `${this.#self.name} was removed from its cluster, and must not found another: start it with --join, or with an empty data directory`
      throw new RaftwayError('MEMBER_REMOVED', detail)
    }
    const formation = await formOrJoin({
      responder: this.#responder,
      join: [...known, ...this.#options.join],
      lookup: this.#lookup,
      expect: hasBeenMember ? null : this.#options.expect,
      ...(lost === null ? {} : { replaces: lost.nodeId }),
      call: (peer, note, timeoutMs) => transport.call(peer, note, timeoutMs),
      clock: SYSTEM_CLOCK,
      random: new Random(randomInt(2 ** 32)),
      logger: this.#logger,
      signal: this.#aborted.signal,
    })
    if (formation.type === 'joined') {
      await this.#store.saveIdentity(formation.identity)
      return formation.members
    }
    const voters = formation.founders.map(({ id }) => id)
    await this.#store.bootstrap({
      identity: formation.identity,
      confState: { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
      members: formation.founders,
    })
    return formation.founders
  }

  async #stop(): Promise<void> {
    this.#aborted.abort()
    for (const stop of this.#stops) stop()
    // The API serves callers during the leadership transfer, and answers running requests before the node stops.
    this.#api?.drain()
    await Promise.all([this.#node?.handOver(TRANSFER_MS_MAX), pause(this.#bounds.drainMs)])
    await this.#api?.close()
    await this.#scrub?.stop()
    await this.#node?.stop(TRANSFER_MS_MAX)
    await this.#transport?.close()
    await this.#tls?.close()
    await Promise.all([this.#files.close(), this.#cardWritten])
    await this.#store.close()
    await this.#space.close()
  }
}

/**
 * Addresses that definitions may not call, in addition to the node's API. `peer`: the actual `HOST:PORT` of the peer port.
 */
export function denyList(options: CheckedServerOptions, peer: string): DenyList {
  const port = Number(peer.slice(peer.lastIndexOf(':') + 1))
  const links = { host: options.peer.host, port, name: 'the peer port of this node' }
  return { networks: deniedNetworks(options.denyTargets), ownPorts: [links] }
}
