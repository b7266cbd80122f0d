import { setTimeout as sleep } from 'node:timers/promises'
import type { MessagePort } from 'node:worker_threads'
import type { SupervisorHost } from '#gateway/process/extensions.ts'
import { readEarliestExpiry, type Validity } from '#shared/definitions/certificate-expiry.ts'
import { describeError } from '#shared/base/errors.ts'
import type { NodeMessage, ServiceChanges, ServiceView, Trust } from '../protocol.ts'
import type { MeshReport } from '../schemas.ts'
import { Advertiser } from './advertiser.ts'
import { CallWindow } from './call-counts.ts'
import type { Credential, SupervisorMessage, WorkerMessage } from './messages.ts'
import { Renewer } from './renewer.ts'
import { StateFile } from './state-file.ts'

/** How long a sidecar that has left keeps serving, so that its callers hear of it first. */
const LEAVE_MS = 500

/** The mesh in the supervisor. It keeps what the nodes send, stores it for the next start, and passes it on to the workers. */
export class Agent {
  readonly #host: SupervisorHost
  readonly #file: StateFile
  readonly #renewer: Renewer
  /** Null without a mesh port. */
  readonly #advertiser: Advertiser | null
  readonly #calls = new CallWindow()
  readonly #workers = new Set<MessagePort>()
  #trust: Trust | null = null
  /** Null until the first list has arrived. */
  #services: Map<string, ServiceView> | null = null

  private constructor(host: SupervisorHost) {
    this.#host = host
    this.#file = new StateFile(host, () => this.#snapshot())
    this.#renewer = new Renewer(host, (credential) => this.#onCredential(credential))
    this.#advertiser = host.options.mesh.inbound && new Advertiser(host, host.options.mesh.inbound)
    this.#calls.onChange = (when) => host.sendReport(when)
  }

  /** Continues from the stored state. Nodes start to send when the next report arrives. */
  static async open(host: SupervisorHost): Promise<Agent> {
    const agent = new Agent(host)
    const { credential, ...rest } = await agent.#file.read()
    if (credential !== undefined) agent.#renewer.restore(credential)
    agent.#apply(rest)
    return agent
  }

  /** The validity of the gateway's certificate. Null without one. */
  get validity(): Validity | null {
    return readEarliestExpiry(this.#renewer.credential?.chain ?? '')
  }

  /** Keeps a worker up to date until it closes the channel. */
  addWorker(port: MessagePort): void {
    this.#workers.add(port)
    port.on('close', () => this.#workers.delete(port))
    port.on('message', (calls: WorkerMessage) => this.#calls.add(calls))
    port.unref()
    port.postMessage(this.#snapshot())
    this.#host.sendReport()
  }

  onNodeMessage(body: unknown): void {
    try {
      this.#apply(body as NodeMessage) // Gateways trust their nodes.
      this.#file.saveSoon()
    } catch (error) {
      this.#host.warn({ reason: describeError(error) }, 'a message about the mesh cannot be used')
    }
  }

  /** The mesh port is open, if there is one. */
  onListening(port: number | undefined): void {
    if (port !== undefined) this.#advertiser?.start(port)
  }

  report(): MeshReport {
    const replica = this.#advertiser?.describe()
    if (this.#advertiser !== null && replica === undefined) return { isStarting: true }
    return {
      ...(replica && { replica: { ...replica, ready: replica.ready && this.#hasIdentity } }),
      ...this.#calls.report(),
    }
  }

  /** Returns why calls cannot work yet, or null. */
  unready(): string | null {
    if (!this.#hasIdentity) return 'the gateway has no valid certificate for the mesh'
    return this.#services === null ? 'the gateway has no list of services' : null
  }

  /** Takes the sidecar off the list, and resolves when its callers should know. */
  async leave(): Promise<void> {
    const wasListed = this.report().replica?.ready === true
    this.#advertiser?.leave()
    if (wasListed && typeof this.#host.node?.origin === 'string') await sleep(LEAVE_MS)
  }

  async close(): Promise<void> {
    this.#advertiser?.leave()
    this.#renewer.stop()
    this.#calls.stop()
    await this.#file.close()
  }

  get #hasIdentity(): boolean {
    return this.#renewer.isValid && this.#trust !== null
  }

  #apply({ services, tokenId, trust }: NodeMessage): void {
    // A node that lags must not undo a revocation.
    const isOlder =
      trust?.clusterId === this.#trust?.clusterId &&
      (trust?.revision ?? 0) < (this.#trust?.revision ?? 0)
    if (trust !== undefined && !isOlder) this.#adoptTrust(trust)
    if (tokenId !== undefined) this.#renewer.tokenId = tokenId
    if ((trust ?? tokenId) !== undefined && this.#trust !== null) this.#renewer.check(this.#trust)
    if (services !== undefined) this.#send({ services: this.#merge(services) })
  }

  /** Revocations are not part of the config, but a restored cluster that lacks one needs a confirmation too. */
  #adoptTrust(trust: Trust): void {
    const narrowedRevision = findNarrowedRevision(this.#trust, trust)
    this.#host.noteChange({ clusterId: trust.clusterId, revision: narrowedRevision })
    this.#trust = { ...trust, narrowedRevision }
    this.#send({ trust: this.#trust })
  }

  /** Returns the changes with the complete list of replicas for each service. */
  #merge({ isWhole, views }: ServiceChanges): ServiceChanges {
    const before = this.#services
    const merged = views.map(
      ([name, view]) => [name, keepUnmentioned(view, before?.get(name))] as const,
    )
    this.#services = isWhole || before === null ? new Map() : before
    for (const [name, view] of merged) {
      if (view === null) this.#services.delete(name)
      else this.#services.set(name, view)
    }
    return { isWhole, views: merged }
  }

  #onCredential(credential: Credential): void {
    this.#send({ credential })
    this.#file.saveSoon()
    this.#host.sendReport()
  }

  #snapshot(): SupervisorMessage {
    const { credential } = this.#renewer
    return {
      ...(credential && { credential }),
      ...(this.#trust && { trust: this.#trust }),
      ...(this.#services && { services: { isWhole: true, views: [...this.#services] } }),
    }
  }

  #send(message: SupervisorMessage): void {
    for (const port of this.#workers) port.postMessage(message)
  }
}

/** A node that has just started has not heard from all replicas yet. Only those that it reports as removed are dropped. */
function keepUnmentioned(
  view: ServiceView | null,
  before: ServiceView | undefined,
): ServiceView | null {
  if (view === null || view === 'forbidden' || view.removed === undefined) return view
  const { removed, replicas, ...options } = view
  const mentioned = new Set([...removed, ...replicas.map(({ address }) => address)])
  const known = typeof before === 'object' ? before.replicas : []
  return {
    replicas: [...replicas, ...known.filter(({ address }) => !mentioned.has(address))],
    ...options,
  }
}

function findNarrowedRevision(before: Trust | null, after: Trust): number {
  if (before?.clusterId !== after.clusterId) return after.narrowedRevision ?? 0
  const isNarrowed =
    before.roots.at(-1) !== after.roots.at(-1) ||
    !new Set(before.grants).isSubsetOf(new Set(after.grants)) ||
    !new Set(after.revoked).isSubsetOf(new Set(before.revoked))
  return isNarrowed ? after.revision : (before.narrowedRevision ?? 0)
}
