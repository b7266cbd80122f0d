import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { RaftwayError } from '../../shared/errors.ts'
import { encodeFrame, FRAME_HEAD_BYTES, type Frame } from '../../shared/protocols/framing.ts'
import type { NodeId, PeerIdentity } from '../ports.ts'
import { malformed } from './bytes.ts'
import { FRAME, type Challenge, type Purpose } from './wire.ts'

// Without TLS, two nodes prove to each other that they know the cluster's secret, without revealing it:
//
//   dialler                                 listener
//   hello with a nonce               ──►
//                                    ◄──    challenge: another nonce, and its own proof
//   proof                            ──►
//                                    ◄──    welcome or refuse
//
// A node in the middle could relay these proofs and then impersonate one side. So every frame on a connection for calls
// is followed by a MAC (`FrameSeals`). Other connections are only opened to a known member. An attacker would have to
// be on the network path between the two, and only TLS protects against that.

/** The secret shared by all members of a cluster without TLS. */
export type ClusterSecret = {
  /** Null while this node knows no secret. */
  readonly read: () => string | null
  /** Whether peers must prove that they know it. Not required if every caller is an admin. */
  readonly isNeeded: () => boolean
}

type Side = 'dialler' | 'listener'

/** The connection that both proofs are bound to. */
type Subject = {
  readonly purpose: Purpose
  readonly dialler: NodeId
  readonly listener: NodeId
  readonly nonces: readonly [string, string]
}

export function makeNonce(): string {
  return randomBytes(16).toString('base64url')
}

/** Creates the listener's response to a hello with a nonce. */
export function challenge(
  secret: string,
  self: NodeId,
  hello: { readonly id: NodeId; readonly purpose: Purpose; readonly nonce: string },
): {
  readonly sent: Challenge
  readonly isResponse: (proof: string) => boolean
  readonly seals: FrameSeals
} {
  const nonce = makeNonce()
  const nonces = [hello.nonce, nonce] as const
  const subject = { purpose: hello.purpose, dialler: hello.id, listener: self, nonces }
  return {
    sent: { id: self, nonce, proof: proofOf(secret, 'listener', subject) },
    isResponse: (proof) => isSame(proof, proofOf(secret, 'dialler', subject)),
    seals: new FrameSeals(proofOf(secret, 'seals', subject), 'listener'),
  }
}

/** Creates the dialler's response to a challenge, and checks the listener's proof. */
export function respondToChallenge(
  secret: string,
  hello: { readonly id: NodeId; readonly purpose: Purpose; readonly nonce: string },
  { id, nonce, proof }: Challenge,
): { readonly proof: string; readonly isProved: boolean; readonly seals: FrameSeals } {
  const nonces = [hello.nonce, nonce] as const
  const subject = { purpose: hello.purpose, dialler: hello.id, listener: id, nonces }
  return {
    proof: proofOf(secret, 'dialler', subject),
    isProved: isSame(proof, proofOf(secret, 'listener', subject)),
    seals: new FrameSeals(proofOf(secret, 'seals', subject), 'dialler'),
  }
}

function proofOf(
  secret: string,
  what: Side | 'seals',
  { purpose, dialler, listener, nonces }: Subject,
): string {
  const words = ['raftway-link', what, purpose, dialler, listener, ...nonces]
  return createHmac('sha256', secret).update(words.join('\n')).digest('base64url')
}

function isSame(given: string, wanted: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(wanted)]
  return a.length === b.length && timingSafeEqual(a, b)
}

/**
 * Creates and verifies the MACs of frames. Each MAC covers the frame and its position in the stream. Only the two ends
 * of the connection can derive the key.
 */
export class FrameSeals {
  readonly #key: string
  readonly #self: Side
  #sent = 0
  #opened = 0
  /** The last received frame, until its MAC arrives. */
  #waiting: Frame | null = null

  constructor(key: string, self: Side) {
    this.#key = key
    this.#self = self
  }

  /** Returns the frame with the MAC. It must be sent directly after `frame`. */
  seal(frame: Uint8Array): Uint8Array {
    const said = frame.subarray(FRAME_HEAD_BYTES - 1)
    return encodeFrame(FRAME.seal, this.#sealOf(this.#self, this.#sent++, said))
  }

  /**
   * Handles a received frame. Returns the previous frame once its MAC is verified. Throws FRAME_CORRUPT if the MAC is
   * missing or wrong.
   */
  open(arrived: Frame): Frame | null {
    const frame = this.#waiting
    this.#waiting = frame === null ? arrived : null
    if (frame === null) return null
    const other = this.#self === 'dialler' ? 'listener' : 'dialler'
    const wanted = this.#sealOf(other, this.#opened++, Uint8Array.of(frame.type), frame.payload)
    const { type, payload } = arrived
    if (type === FRAME.seal && payload.length === wanted.length && timingSafeEqual(payload, wanted))
      return frame
    throw malformed('it is not from the node that opened or took the connection')
  }

  #sealOf(side: Side, at: number, ...said: readonly Uint8Array[]): Buffer {
    const seal = createHmac('sha256', this.#key).update(`${side} ${at}\n`)
    for (const bytes of said) seal.update(bytes)
    return seal.digest()
  }
}

/** Authenticates peers on connections without TLS. */
export class LinkGuard {
  readonly #secret: ClusterSecret | null
  readonly #self: () => PeerIdentity

  /** `secret` null: peers have certificates, or no proof is required. */
  constructor(options: {
    readonly secret: ClusterSecret | null
    readonly self: () => PeerIdentity
  }) {
    this.#secret = options.secret
    this.#self = options.self
  }

  /** Null if this node knows no secret. */
  get secret(): string | null {
    return this.#secret?.read() ?? null
  }

  /** Why the peer needs a better proof; null if it is accepted. */
  objectionTo(other: PeerIdentity, purpose: Purpose): RaftwayError | null {
    if (other.proved !== undefined || this.secret === null) return null
    if (this.#secret?.isNeeded() !== true) return null
    const self = this.#self()
    // A node without a cluster may ask a member to admit it.
    if (self.clusterId !== null && other.clusterId === null && purpose === 'calls') return null
    return new RaftwayError('PEER_REFUSED', missingProof(self, other))
  }
}

function missingProof(self: PeerIdentity, { name, auth, clusterId }: PeerIdentity): string {
  if (self.clusterId !== null)
    return `${name} has not shown that it belongs to the cluster of ${self.name}: a new node joins with --join-token`
  if (clusterId !== null) {
    return (
      `the cluster of ${name} was not founded with the founding token of ${self.name}: to join it, make a token there with ` +
      '"raftway token create --role node --ttl 1h"'
    )
  }
  if (auth !== undefined && auth !== self.auth)
    return `${name} runs with --auth ${auth}, and ${self.name} with --auth ${self.auth}: start both with the same`
  return `${name} does not have the founding token of ${self.name}: start both with the same --join-token`
}
