import { RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { Auth, ControlPlane, PeerIdentity } from '../ports.ts'
import { describeDifference, hasSameAuth } from './common-options.ts'
import { REFUSAL_LOG_MS } from '../base/peer-bounds.ts'

/** A node that asks to become a member. */
export type JoiningNode = {
  readonly name: string
  /** The node, as its connection identifies it. */
  readonly from: PeerIdentity
  /** The node was a member before, lost its data, and asks to rejoin. */
  readonly isReturning: boolean
}

export type JoinGuardOptions = {
  readonly plane: ControlPlane
  /** Whether this node's API requires tokens. */
  readonly auth: Auth
  /** Ids of this node's seal keys. The first one seals new secrets. */
  readonly sealKeyIds?: readonly string[]
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Decides which nodes may become members. A new node must use the same --auth and seal key as the cluster. With --auth
 * on, its connection has already proved that it has a certificate.
 */
export class JoinGuard {
  readonly #options: JoinGuardOptions
  #refusedMs = -Infinity

  constructor(options: JoinGuardOptions) {
    this.#options = options
  }

  /** Admits a node. Runs on the leader. Throws JOIN_REFUSED. */
  admit(newcomer: JoiningNode): void {
    try {
      this.#assertAuth(newcomer)
      this.#assertSealKey(newcomer)
    } catch (error) {
      this.#noteRefusal(newcomer, error)
      throw error
    }
  }

  #assertAuth({ name, from, isReturning }: JoiningNode): void {
    const auth = this.#auth()
    // Members may differ temporarily, for example while --auth is rolled out. That includes a member that is replaced
    // meanwhile.
    if (isReturning || hasSameAuth(from.auth, auth)) return
    const detail = `${name} runs with --auth ${from.auth}, and this cluster with --auth ${auth}: start ${name} with --auth ${auth}`
    throw new RaftwayError('JOIN_REFUSED', detail)
  }

  /**
   * Other members could not open what a node with a different key sealed. If the cluster has no key yet, a new node may
   * bring the first one.
   */
  #assertSealKey({ name, from }: JoiningNode): void {
    const { sealKeyIds = [] } = this.#options
    if (sealKeyIds.length === 0) return
    const newcomer = { name, sealKeyIds: from.sealKeyIds }
    const difference = describeDifference(newcomer, { name: 'this cluster', sealKeyIds })
    if (difference === null) return
    const cure = `start ${name} with the --seal-key file that the members use`
    throw new RaftwayError('JOIN_REFUSED', `${difference}: ${cure}`)
  }

  /** One member that requires tokens is enough: members with an open API are only temporary. */
  #auth(): Auth {
    const { auth, plane } = this.#options
    return auth === 'on' || plane.status().members.some((one) => one.auth === 'on') ? 'on' : 'off'
  }

  #noteRefusal({ name, from }: JoiningNode, error: unknown): void {
    const nowMs = this.#options.clock.monotonic()
    if (!(error instanceof RaftwayError) || nowMs - this.#refusedMs < REFUSAL_LOG_MS) return
    this.#refusedMs = nowMs
    const fields = { audit: true, action: 'join', node: name, peer: from.peer, code: error.code }
    this.#options.logger.warn({ ...fields, reason: error.message }, 'a node was refused')
  }
}
