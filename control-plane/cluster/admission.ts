import { createHash } from 'node:crypto'
import { RaftwayError } from '../../shared/errors.ts'
import { REFUSAL_LOG_MS } from '../../shared/limits/limits.ts'
import type { Logger } from '../../shared/logger.ts'
import { formatToken } from '../../shared/callers/token-text.ts'
import { tokenResponse } from '../../shared/callers/token-uses.ts'
import { readShown, sealForHolder, type Entry, type ShownToken } from '../access/shown-token.ts'
import { accessViewOf, tokenSpecOf, verifyToken } from '../access/verify-token.ts'
import type { Clock } from '../clock.ts'
import type { Auth, ControlPlane, PeerIdentity } from '../ports.ts'
import { differenceOf, hasSameAuth } from './common-options.ts'
import { countUse } from './token-uses.ts'

/** A node that asks to become a member. */
export type Newcomer = {
  readonly id: number
  readonly name: string
  /** The node, as its connection identifies it. */
  readonly from: PeerIdentity
  readonly token: ShownToken | undefined
  /** The node was a member before, lost its data, and wants its place back. */
  readonly isReturning: boolean
}

export type AdmissionOptions = {
  readonly plane: ControlPlane
  /** Whether this node's API requires tokens. */
  readonly auth: Auth
  /** Ids of this node's seal keys. The first one seals new secrets. */
  readonly sealKeyIds?: readonly string[]
  /** The secret that members without TLS share; null while there is none. */
  readonly secret: () => string | null
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Decides which nodes may become members. A new node must use the same --auth as the cluster. If callers need tokens, a
 * new node needs a join token too. Nodes that already proved themselves need none: they have a certificate or know the
 * cluster's secret.
 */
export class Admission {
  readonly #options: AdmissionOptions
  #refusedMs = -Infinity

  constructor(options: AdmissionOptions) {
    this.#options = options
  }

  /**
   * Admits a node. Runs on the leader. Returns the cluster's secret: sealed for the node's join token, or in plain text
   * if the API is open. Returns undefined for nodes that have already proved themselves. Throws JOIN_REFUSED,
   * TOKEN_USED_UP, and the errors of `write`.
   */
  async admit(newcomer: Newcomer): Promise<string | undefined> {
    try {
      return await this.#admit(newcomer)
    } catch (error) {
      this.#noteRefusal(newcomer, error)
      throw error
    }
  }

  async #admit(newcomer: Newcomer): Promise<string | undefined> {
    const { id, name, from, token, isReturning } = newcomer
    const { plane, secret } = this.#options
    const auth = this.#auth()
    // Members may differ temporarily, for example while --auth is rolled out. That includes a member that is replaced
    // meanwhile.
    const mayDiffer = isReturning && from.proved !== undefined
    if (!mayDiffer && !hasSameAuth(from.auth, auth)) {
      const lacksToken = auth === 'on' && from.proved === undefined && token === undefined
      const detail = `${name} runs with --auth ${from.auth}, and this cluster with --auth ${auth}: start ${name} with --auth ${auth}`
      throw new RaftwayError(
        'JOIN_REFUSED',
        lacksToken ? `${detail} and --join-token; ${HOW}` : detail,
      )
    }
    this.#assertSealKey(newcomer)
    if (from.proved !== undefined) return undefined
    if (auth === 'off') return secret() ?? undefined
    if (token === undefined) throw new RaftwayError('JOIN_REFUSED', `${name} ${NO_TOKEN}`)
    const clusterId = plane.identity?.clusterId ?? ''
    return this.#byToken(name, token, { clusterId, nodeId: id })
  }

  /**
   * Other members could not open what a node with a different key sealed. If the cluster has no key yet, a new node may
   * bring the first one.
   */
  #assertSealKey({ name, from }: Newcomer): void {
    const { sealKeyIds = [] } = this.#options
    if (sealKeyIds.length === 0) return
    const newcomer = { name, sealKeyIds: from.sealKeyIds }
    const difference = differenceOf(newcomer, { name: 'this cluster', sealKeyIds })
    if (difference === null) return
    const cure = `start ${name} with the --seal-key file that the members have`
    throw new RaftwayError('JOIN_REFUSED', `${difference}: ${cure}`)
  }

  /** One member that requires tokens is enough: members with an open API are only temporary. */
  #auth(): Auth {
    const { auth, plane } = this.#options
    return auth === 'on' || plane.status().members.some((one) => one.auth === 'on') ? 'on' : 'off'
  }

  async #byToken(name: string, token: ShownToken, entry: Entry): Promise<string> {
    const { plane, clock } = this.#options
    const secret = this.#options.secret()
    if (secret === null) throw new RaftwayError('NOT_FORMED', 'the cluster has no secret yet')
    const spec = tokenSpecOf(plane.state.get('Token', token.name))
    const held = spec === undefined ? null : readShown(token, spec.hash, entry)
    if (spec === undefined || held === null) throw refused(name, 'it is not known here')
    const text = formatToken({ ...held, letter: 'j', fingerprint: '' })
    const verified = verifyToken(accessViewOf(plane.state, null), text, clock.now(), null)
    if (!verified.ok) throw refused(name, `it is ${verified.reason}`)
    const { role } = verified.holder
    if (role !== 'node') throw refused(name, `it has the role ${role}`)
    const use = { name, key: createHash('sha256').update(held.key).digest('hex') }
    // A node that used the token before is admitted without a write. The cluster may need its vote to elect the leader
    // that accepts writes.
    if (tokenResponse(spec, use) !== 'known') await countUse(plane, token.name, use)
    return sealForHolder(spec.hash, entry, secret)
  }

  #noteRefusal({ name, from }: Newcomer, error: unknown): void {
    const nowMs = this.#options.clock.monotonic()
    if (!(error instanceof RaftwayError) || nowMs - this.#refusedMs < REFUSAL_LOG_MS) return
    this.#refusedMs = nowMs
    const fields = { audit: true, action: 'join', node: name, peer: from.peer, code: error.code }
    this.#options.logger.warn({ ...fields, reason: error.message }, 'a node was refused')
  }
}

const HOW = 'make one with "raftway token create --role node --ttl 1h"'
const NO_TOKEN = `shows no join token, and callers of this cluster need tokens: ${HOW}, and start the node with --join-token`

function refused(name: string, why: string): RaftwayError {
  return new RaftwayError('JOIN_REFUSED', `the join token of ${name} is refused: ${why}; ${HOW}`)
}
