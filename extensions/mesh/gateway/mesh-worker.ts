import type { MessagePort } from 'node:worker_threads'
import type { WorkerHost } from '#gateway/process/extensions.ts'
import { callerNotAllowed } from '#gateway/request/mesh/calling-service.ts'
import type { LookupResult } from '#gateway/upstream/discovery/known-endpoints.ts'
import type { WatchedSource } from '#gateway/upstream/discovery/target-source.ts'
import { Listeners } from '#shared/base/listeners.ts'
import { parseHostPort } from '#shared/process/options.ts'
import { MESH_SUFFIX } from '#shared/definitions/service-identity.ts'
import type { ServiceView } from '../protocol.ts'
import { CallCounter } from './call-counts.ts'
import type { SupervisorMessage } from './messages.ts'
import { Peers } from './peers.ts'

/** The mesh in one worker: its identity, the services that it knows, and the counts of calls. */
export class MeshWorker {
  readonly #listeners = new Listeners<[changed: ReadonlySet<string> | 'all']>()
  /** Called after `find` has changed for some services, or for all. */
  readonly onChange = this.#listeners.add
  /** The service that this gateway belongs to. */
  readonly group: string
  readonly peers: Peers
  readonly calls: CallCounter
  readonly #channel: MessagePort
  #services: Map<string, ServiceView> | null = null

  constructor({ openChannel, options, warn }: WorkerHost) {
    this.group = options.group
    this.peers = new Peers(warn)
    this.#channel = openChannel('mesh')
    this.#channel.on('message', (message: SupervisorMessage) => this.#apply(message))
    this.#channel.unref()
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel between threads has no origin
    this.calls = new CallCounter((calls) => this.#channel.postMessage(calls))
  }

  /** Whether the gateway can call other services. */
  get isReady(): boolean {
    return this.#services !== null && this.peers.isReady
  }

  /** Returns undefined if there is no such service. */
  find(service: string): ServiceView | undefined {
    return this.#services?.get(service)
  }

  /** Returns the source of targets for `discover.group`. It reports nothing until the gateway can call them. */
  createSource(service: string): WatchedSource {
    const transport = this.peers.createTransport(service, () => {
      const view = this.find(service)
      return typeof view === 'object' ? view.affinity : undefined
    })
    const report = (onResult: (result: LookupResult) => void): void => {
      if (!this.isReady) return
      const view = this.find(service)
      const endpoints = (typeof view === 'object' ? view.replicas : []).flatMap(
        ({ address, zone, isLost }) => {
          const place = parseHostPort(address)
          const name = service + MESH_SUFFIX
          return place === null
            ? []
            : { ...place, weight: 1, name, zone, isBackup: isLost, transport }
        },
      )
      onResult({ type: 'found', endpoints, ttlMs: 0 })
      if (endpoints.length === 0) onResult(this.#explainAbsence(service, view))
    }
    return {
      type: 'watch',
      watch: (onResult) => {
        report(onResult)
        return this.onChange(
          (changed) => (changed === 'all' || changed.has(service)) && report(onResult),
        )
      },
      meshCall: {
        from: this.group,
        to: service,
        onFailed: (status) => {
          if (this.find(service) === 'forbidden') this.calls.deny(this.group, service)
          else this.calls.add(this.group, service, status, null)
        },
      },
    }
  }

  close(): void {
    this.#channel.close()
  }

  #explainAbsence(service: string, view: ServiceView | undefined): LookupResult {
    if (view === undefined) return { type: 'failed', reason: `there is no service ${service}` }
    if (view !== 'forbidden') return { type: 'failed', reason: `no replica of ${service} is ready` }
    const reason = `${this.group} is not among the callers of ${service}`
    return { type: 'failed', reason, refusal: callerNotAllowed(this.group, service) }
  }

  #apply({ credential, trust, services }: SupervisorMessage): void {
    const wasReady = this.isReady
    if (credential !== undefined) this.peers.setCredential(credential)
    if (trust !== undefined) this.peers.setTrust(trust)
    if (services?.isWhole === true) this.#services = new Map()
    for (const [name, view] of services?.views ?? []) {
      if (view === null) this.#services?.delete(name)
      else this.#services?.set(name, view)
    }
    if (services?.isWhole === true || wasReady !== this.isReady) this.#listeners.emit('all')
    else if (services !== undefined)
      this.#listeners.emit(new Set(services.views.map(([name]) => name)))
  }
}
