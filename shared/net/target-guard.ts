import { lookup } from 'node:dns'
import { isIP, type LookupFunction, type Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import { BoundedMap } from '../base/bounded-map.ts'
import { DeniedTargets, type DenyList, type OwnPort } from '../addresses/denied-targets.ts'
import { RaftwayError } from '../base/errors.ts'
import { allowedPath } from '../process/allowed-path.ts'
import { connectIfAllowed } from './allowed-sockets.ts'
import { withStaleAddresses } from './stale-lookup.ts'

/** A target in a definition to which connections are denied. */
export type Denial = {
  /** `HOST:PORT` or the path of a file or socket, as in the definition. */
  readonly target: string
  readonly reason: string
}

const DENIALS_KEPT_MAX = 1_000
/** How long until a target that is still requested is reported again. */
const LOG_AGAIN_MS = 600_000

/**
 * Checks every connection that a definition causes, and every file that it references. It checks the address at the moment of
 * dialling, because the DNS records of a name can change after any earlier check.
 */
export class TargetGuard {
  readonly #denied: DeniedTargets
  readonly #allowedFolders: readonly string[]
  readonly #sockets: DenyList['sockets']
  readonly #onDenied: (denial: Denial) => void
  readonly #resolve = withStaleAddresses(lookup, () => performance.now())
  /** By `Denial.target`. */
  readonly #denials = new BoundedMap<
    string,
    { readonly reason: string; readonly reportedAtMs: number }
  >(DENIALS_KEPT_MAX)

  /** `onDenied` is called once for each target, and again after ten minutes if it is still requested. */
  constructor(places: DenyList, onDenied: (denial: Denial) => void) {
    this.#denied = new DeniedTargets(places, { networkInterfaces })
    this.#allowedFolders = places.allowedFolders ?? []
    this.#sockets = places.sockets
    this.#onDenied = onDenied
  }

  /**
   * Returns the options that `connect` of node:net and node:tls needs in addition to host and port. Throws UPSTREAM_DENIED for a
   * denied address. If a name resolves only to denied addresses, the connection fails with that error. `more` are denied for this
   * connection only.
   */
  dialOptions(
    host: string,
    port: number,
    more: readonly OwnPort[] = [],
  ): { readonly lookup: LookupFunction } {
    const name = host.replace(/^\[(.*)\]$/, '$1')
    const target = `${host}:${port}`
    const reason = isIP(name) === 0 ? null : this.#denied.denialReason(name, port, more)
    if (reason !== null) throw this.#refusal(target, reason)
    return { lookup: (...asked) => this.#lookUp({ target, port, more }, ...asked) }
  }

  /** Returns why an open connection would not be allowed now, or null. `more`: see `dialOptions`. */
  checkConnection(socket: Socket, more: readonly OwnPort[]): string | null {
    const { localAddress, remoteAddress, remotePort = 0 } = socket
    if (remoteAddress === undefined) return null
    if (remoteAddress === localAddress) this.#denied.noteOwnAddress(remoteAddress)
    return this.#denied.denialReason(remoteAddress, remotePort, more)
  }

  /** Denies further ports of this process. */
  denyPorts(ports: readonly OwnPort[]): void {
    this.#denied.denyPorts(ports)
  }

  /** Returns the real path of a file that a definition references. Throws UPSTREAM_DENIED outside the allowed folders. */
  filePath(path: string): string {
    const allowed = allowedPath(path, this.#allowedFolders)
    if (allowed !== null) return allowed
    const reason = `${path} is outside the folders that definitions may read: move it, or start the gateway with --allow-files FOLDER`
    throw this.#refusal(path, reason)
  }

  /** Connects to a Unix socket: see `connectIfAllowed`. Throws UPSTREAM_DENIED for a denied one. */
  withSocketPath(path: string, connect: (path: string) => Socket): Socket {
    const result = connectIfAllowed(path, this.#sockets, connect)
    if (typeof result === 'string') throw this.#refusal(path, result)
    this.#denials.delete(path)
    return result
  }

  /** Returns why a target was denied when it was last dialled, or null. `target`: as in `Denial`. */
  denialOf(target: string): string | null {
    return this.#denials.get(target)?.reason ?? null
  }

  #lookUp(
    {
      target,
      port,
      more,
    }: { readonly target: string; readonly port: number; readonly more: readonly OwnPort[] },
    ...[name, options, callback]: Parameters<LookupFunction>
  ): void {
    this.#resolve(name, { ...options, all: true }, (error, found) => {
      if (error !== null) return callback(error, [])
      const reasons = found.map(({ address }) => this.#denied.denialReason(address, port, more))
      // Names on a local network often resolve to a link-local address too.
      const permitted = found.filter((_each, at) => reasons[at] === null)
      const [first] = permitted
      if (first === undefined) {
        const reason = `${name} resolves to ${found[0]?.address ?? 'nothing'}: ${reasons[0] ?? ''}`
        return callback(this.#refusal(target, reason), [])
      }
      this.#denials.delete(target)
      if (options.all === true) callback(null, permitted)
      else callback(null, first.address, first.family)
    })
  }

  #refusal(target: string, reason: string): RaftwayError {
    const before = this.#denials.get(target)
    const nowMs = performance.now()
    const isChanged = before === undefined || nowMs - before.reportedAtMs >= LOG_AGAIN_MS
    this.#denials.set(target, { reason, reportedAtMs: isChanged ? nowMs : before.reportedAtMs })
    if (isChanged) this.#onDenied({ target, reason })
    return new RaftwayError('UPSTREAM_DENIED', reason)
  }
}

/** The log message for a `Denial`. */
export const TARGET_DENIED = 'a definition specifies a forbidden target'
