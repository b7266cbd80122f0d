import { describeError, isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { PEER_PORT_TEXT } from '#shared/protocols/wrong-port.ts'
import type { Frame } from '../base/framing.ts'
import type { NodeId, PeerIdentity, Proof } from '../ports.ts'
import { malformed } from './bytes.ts'
import { Connection, unreachable, type ConnectionOwner } from './connection.ts'
import type { Link, LinkPort } from './links.ts'
import {
  decodeError,
  decodeHello,
  decodeWelcome,
  encodeError,
  encodeHello,
  encodeWelcome,
  FRAME,
  toRaftwayError,
  type Hello,
  type Protocols,
  type Purpose,
} from './wire.ts'
import { PEER_HELLO_MS_MAX } from '../base/peer-bounds.ts'

/** Largest frame of a caller that has not proven that it belongs to the cluster. */
export const PEER_UNVERIFIED_BYTES_MAX = 256 * 1024

/** Takes over a connection synchronously when the handshake ends, so that no frame is lost between two owners. */
export type Adopt = (connection: Connection, peer: PeerIdentity) => ConnectionOwner

export type DialOptions = {
  readonly links: Pick<LinkPort, 'connect'>
  /** `HOST:PORT` */
  readonly peer: string
  readonly purpose: Purpose
  readonly self: PeerIdentity
  /** Protocol versions of this node. Default: those of this program. */
  readonly protocols?: Protocols
  /** The node that must respond; null accepts any. */
  readonly expected: NodeId | null
  readonly adopt: Adopt
  readonly signal: AbortSignal
}

/**
 * Connects and performs the handshake. Resolves after `adopt`. Rejects with PEER_UNREACHABLE, PEER_REFUSED (from either
 * side), or another error that the peer sent.
 */
export async function dial(options: DialOptions): Promise<void> {
  const { links, peer } = options
  const signal = AbortSignal.any([options.signal, AbortSignal.timeout(PEER_HELLO_MS_MAX)])
  const link = await links.connect(peer, signal).catch((cause: unknown) => {
    throw isRaftwayError(cause) ? cause : unreachable(peer, describeError(cause), cause)
  })
  await handshake(link, signal, options)
}

function handshake(link: Link, signal: AbortSignal, options: DialOptions): Promise<void> {
  const { peer, purpose, self, adopt } = options
  return new Promise((resolve, reject) => {
    const connection = new Connection(link.stream, peer, {
      onFrame(frame) {
        const other = readWelcome(options, link.proof, frame)
        if (other instanceof RaftwayError) return connection.close(other)
        signal.removeEventListener('abort', onAbort)
        connection.become(adopt(connection, other))
        resolve()
      },
      onClose(reason) {
        signal.removeEventListener('abort', onAbort)
        reject(reason)
      },
    })
    const onAbort = () => connection.close(unreachable(peer, 'no welcome in time'))
    signal.addEventListener('abort', onAbort, { once: true })
    connection.send(encodeHello(self, purpose, options.protocols))
    if (signal.aborted) onAbort()
  })
}

/** The peer's identity, or why the handshake failed on either side. */
function readWelcome(
  options: DialOptions,
  proof: Proof,
  { type, payload }: Frame,
): PeerIdentity | RaftwayError {
  if (type === FRAME.refuse) return toRaftwayError(decodeError(payload))
  if (type !== FRAME.welcome) throw malformed(`frame ${type} instead of a welcome`)
  const other = { ...decodeWelcome(payload), isVerified: proof.type === 'certificate' }
  return proofIssue(proof, other) ?? refusalReason(options, other) ?? other
}

/** Why this side refuses a peer that accepted the connection. */
function refusalReason(
  { self, expected, peer }: DialOptions,
  other: PeerIdentity,
): RaftwayError | null {
  if (expected !== null && other.id !== expected) return unexpected(peer, other.name)
  return foreign(self, other)
}

function unexpected(peer: string, name: string): RaftwayError {
  return new RaftwayError(
    'PEER_REFUSED',
    `the node at ${peer} is now ${name}, a different node than before`,
  )
}

/**
 * Handles the handshake of an incoming connection, within PEER_HELLO_MS_MAX and PEER_HELLO_BYTES_MAX. `decide` returns
 * the new owner of the connection, or an error. The error is sent to the peer before the connection closes. `onRefused`
 * is called with every such error.
 */
export function receive(options: {
  readonly link: Link
  readonly self: () => PeerIdentity
  readonly protocols: Protocols
  readonly decide: (
    from: PeerIdentity,
    purpose: Purpose,
    connection: Connection,
  ) => ConnectionOwner | RaftwayError
  readonly onRefused: (error: RaftwayError) => void
}): Connection {
  const { link, self, decide, onRefused } = options
  const { stream, remote, proof } = link
  const refuse = (error: RaftwayError): void => {
    onRefused(error)
    connection.finish(encodeError(FRAME.refuse, null, error), error)
  }
  stream.once('data', (chunk: Uint8Array) => {
    if (isHandshake(chunk)) refuse(SPEAKS_TLS)
    else if (isHttp(chunk)) connection.finish(HTTP_REFUSAL, malformed('an HTTP request'))
  })
  const welcome = (hello: Hello): void => {
    const { protocol: _max, protocolMin: _min, purpose, ...said } = hello
    const from = { ...said, isVerified: proof.type === 'certificate' }
    const response = decide(from, purpose, connection)
    if (response instanceof RaftwayError) return refuse(response)
    clearTimeout(timer)
    connection.send(encodeWelcome(self()))
    // Unauthenticated peers may only send small frames.
    const isStranger = purpose === 'enrol' || (purpose === 'calls' && !from.isVerified)
    connection.become(response, isStranger ? PEER_UNVERIFIED_BYTES_MAX : undefined)
  }
  const connection = new Connection(stream, remote, {
    onFrame(frame) {
      if (frame.type !== FRAME.hello) throw malformed(`frame ${frame.type} instead of a hello`)
      const hello = decodeHello(frame.payload)
      const refusal =
        refuseStranger(self(), options.protocols, hello) ?? refuseUnproved(proof, hello)
      if (refusal !== null) return refuse(refusal)
      welcome(hello)
    },
    onClose: () => clearTimeout(timer),
  })
  const timer = setTimeout(() => {
    connection.close(unreachable(remote, `no hello within ${PEER_HELLO_MS_MAX} ms`))
  }, PEER_HELLO_MS_MAX)
  return connection
}

/** Whether the bytes start a TLS handshake (RFC 8446 5.1). No valid frame starts like this: it would be too large. */
function isHandshake(chunk: Uint8Array): boolean {
  return chunk[0] === 0x16 && chunk[1] === 0x03
}

/** As a frame, these bytes would be too large too. */
function isHttp(chunk: Uint8Array): boolean {
  return /^(GET |HEAD|POST|PUT |PATC|DELE)/.test(String.fromCodePoint(...chunk.subarray(0, 4)))
}

const HTTP_REFUSAL = Buffer.from(
  'HTTP/1.1 421 Misdirected Request\r\nContent-Type: text/plain\r\nConnection: close\r\n' +
    `Content-Length: ${PEER_PORT_TEXT.length}\r\n\r\n${PEER_PORT_TEXT}`,
)

const SPEAKS_TLS = new RaftwayError(
  'PEER_REFUSED',
  'it uses TLS, but this node does not: start both with --tls on, or neither',
)

/** Why the peer's proof does not allow the purpose that it requests. */
function refuseUnproved(proof: Proof, hello: Hello): RaftwayError | null {
  if (hello.purpose !== 'enrol') return proofIssue(proof, hello)
  // Only a node without a certificate may enrol, and only over TLS. A plain connection would expose its token.
  if (proof.type === 'no-certificate') return null
  return new RaftwayError(
    'PEER_REFUSED',
    'a node may enrol only over TLS, and only while it has no certificate',
  )
}

/** Why the proof does not match the identity that the peer claims. */
function proofIssue(proof: Proof, other: PeerIdentity): RaftwayError | null {
  if (proof.type === 'plain') return null
  if (proof.type === 'refused') return new RaftwayError('PEER_REFUSED', proof.reason)
  if (proof.type === 'no-certificate') {
    const detail = `${other.name} has no certificate of this cluster: start it with --join-token`
    return new RaftwayError('PEER_REFUSED', detail)
  }
  const { role, nodeId, name, clusterId } = proof.certificate
  // A node gets its first certificate before it has a cluster, so either side may lack the cluster id.
  const isAtHome = clusterId === null || other.clusterId === null || clusterId === other.clusterId
  if (role === 'node' && nodeId === other.id && name === other.name && isAtHome) return null
  const detail = `${other.name} (${other.id}) presented the certificate of ${role} ${name} (${nodeId ?? 'no node'})`
  return new RaftwayError('PEER_REFUSED', detail)
}

function refuseStranger(self: PeerIdentity, own: Protocols, hello: Hello): RaftwayError | null {
  const other = { min: hello.protocolMin ?? hello.protocol, max: hello.protocol }
  if (other.max >= own.min && other.min <= own.max) return foreign(self, hello)
  const behind = other.max < own.min ? hello.name : self.name
  return new RaftwayError(
    'PEER_REFUSED',
    `${describeVersion(self)} speaks protocol ${rangeText(own)}, and ${describeVersion(hello)} ${rangeText(other)}: ` +
      `upgrade ${behind}, one release at a time`,
  )
}

function describeVersion({ name, release }: PeerIdentity): string {
  return release === undefined ? name : `${name} (raftway ${release.version})`
}

function rangeText({ min, max }: Protocols): string {
  return min === max ? String(max) : `${min} to ${max}`
}

function foreign(self: PeerIdentity, other: PeerIdentity): RaftwayError | null {
  if (self.clusterId === null || other.clusterId === null) return null
  if (self.clusterId === other.clusterId) return null
  return new RaftwayError(
    'PEER_REFUSED',
    `${self.name} belongs to cluster ${self.clusterId}, and ${other.name} to ${other.clusterId}`,
  )
}
