import { isObject, type JsonObject } from 'raftway/content'
import type { Reply, RequestContext, StageResult, TunnelFilter, TunnelWriter } from 'raftway/plugin'
import { applyMask, frameFor, FrameReader, OPCODE, type FrameHead } from './frames.ts'
import type { ReadOptions } from './http-request.ts'
import {
  checkSpelling,
  editJson,
  memberName,
  PARAMETERS_MAX,
  parseStrictly,
  splitJson,
} from './parameters.ts'
import { badRequest, graphqlError, orRefusal } from './refusal.ts'

/** The subprotocols of the libraries graphql-ws and subscriptions-transport-ws. */
const PROTOCOLS = ['graphql-transport-ws', 'graphql-ws']
/** The types of client messages without an operation, in both protocols. */
const PLAIN_TYPES: readonly unknown[] = [
  'connection_init',
  'connection_terminate',
  'ping',
  'pong',
  'complete',
  'stop',
]
/** Close codes: RFC 6455 7.4.1, and "bad request" of graphql-ws. */
const CLOSE = { protocol: 1002, tooLarge: 1009, badRequest: 4400 }
const CONTROL_BYTES_MAX = 125
const FRAGMENTS_MAX = 1_024

/** Restricts a handshake to what the gateway can read: a GraphQL subprotocol without compression. Throws a Refusal if there is none. */
export function restrictHandshake({ outgoing, request: { headers } }: RequestContext): void {
  const offered = headers.get('sec-websocket-protocol')?.split(',') ?? []
  const known = offered.map((name) => name.trim()).filter((name) => PROTOCOLS.includes(name))
  if (outgoing.upgrade?.toLowerCase() !== 'websocket' || known.length === 0)
    throw badRequest(
      `an upgrade must be a WebSocket with the subprotocol ${PROTOCOLS.join(' or ')}`,
    )
  headers.delete('Sec-WebSocket-Extensions')
  headers.set('Sec-WebSocket-Protocol', known.join(', '))
}

/** The checks for the operations of one connection. */
export type SocketChecks = Pick<ReadOptions, 'check' | 'bodyBytesMax'> & {
  /** Charges the operation that has just passed `check`. */
  readonly charge: () => StageResult
  /** Called for each refused operation, and if the gateway closes the connection. */
  readonly onRefused: (reply: Reply) => void
}

/** Checks each message of a client before the target gets any of it. The messages of the target pass as they arrive. */
export class SocketFilter implements TunnelFilter {
  readonly #tunnel: TunnelWriter
  readonly #checks: SocketChecks
  readonly #client = new FrameReader()
  readonly #target = new FrameReader()
  /** The payload of the client's current frame. */
  #payload: Buffer = Buffer.alloc(0)
  /** The frames of the client's current message. */
  #fragments: Buffer[] = []
  #messageBytes = 0
  /** The target has begun a fragmented message. */
  #isTargetInMessage = false
  /** Called when the target's current message has ended. */
  #onBoundary: (() => void) | null = null
  #isClosed = false

  constructor(tunnel: TunnelWriter, checks: SocketChecks) {
    this.#tunnel = tunnel
    this.#checks = checks
  }

  async fromClient(bytes: Buffer): Promise<void> {
    for (const { head, offset, payload } of this.#client.read(bytes)) {
      if (offset === 0) await this.#begin(head)
      if (this.#isClosed || head.mask === null) return
      payload.copy(this.#payload, offset)
      if (offset + payload.length === head.length)
        await this.#frame(head, applyMask(this.#payload, head.mask))
    }
  }

  fromTarget(bytes: Buffer): void {
    let from = 0
    for (const { head, to } of this.#target.read(bytes)) {
      if (head.opcode < OPCODE.close) this.#isTargetInMessage = !head.isFinal
      if (this.#onBoundary === null || !this.#isAtBoundary()) continue
      this.#tunnel.toClient(bytes.subarray(from, to))
      from = to
      this.#onBoundary()
    }
    if (from < bytes.length) this.#tunnel.toClient(bytes.subarray(from))
  }

  async #begin({ isFinal, length, mask, opcode }: FrameHead): Promise<void> {
    const { bodyBytesMax } = this.#checks
    const isControl =
      opcode >= OPCODE.close && opcode <= 10 && isFinal && length <= CONTROL_BYTES_MAX
    const isData =
      this.#fragments.length > 0
        ? opcode === OPCODE.continuation
        : opcode === OPCODE.text || opcode === OPCODE.binary
    if (mask === null || !(isControl || isData))
      return this.#close(CLOSE.protocol, badRequest('the WebSocket frame is malformed').reply)
    if (
      isData &&
      (this.#messageBytes + length > bodyBytesMax || this.#fragments.length >= FRAGMENTS_MAX)
    )
      return this.#close(
        CLOSE.tooLarge,
        badRequest(
          `the message has more than ${bodyBytesMax} bytes (bodyBytesMax), or too many frames`,
        ).reply,
      )
    this.#payload = Buffer.allocUnsafe(length)
  }

  async #frame({ isFinal, opcode }: FrameHead, payload: Buffer): Promise<void> {
    if (opcode >= OPCODE.close) return this.#tunnel.toTarget(frameFor('target', opcode, payload))
    this.#fragments.push(payload)
    this.#messageBytes += payload.length
    if (!isFinal) return
    const bytes = Buffer.concat(this.#fragments)
    this.#fragments = []
    this.#messageBytes = 0
    const read = orRefusal(() => readMessage(bytes))
    if ('status' in read) return this.#close(CLOSE.badRequest, read)
    const checked = PLAIN_TYPES.includes(read.message['type'])
      ? bytes
      : await this.#operation(read.message, bytes)
    if (checked !== null) this.#tunnel.toTarget(frameFor('target', OPCODE.text, checked))
  }

  /** Returns the message for the target. Null: the client has got an error for this operation, and its others continue. */
  async #operation({ id, type, payload }: JsonObject, bytes: Buffer): Promise<Buffer | null> {
    const edits = orRefusal(() => this.#checks.check(payload))
    const refusal = 'status' in edits ? edits : await this.#checks.charge()
    if (refusal === undefined)
      return 'status' in edits || !edits[0] ? bytes : editPayload(bytes, edits[0])
    this.#checks.onRefused(refusal)
    const error = graphqlError(refusal)
    const text = JSON.stringify({ id, type: 'error', payload: type === 'start' ? error : [error] })
    await this.#send(frameFor('client', OPCODE.text, Buffer.from(text)))
    return null
  }

  async #close(code: number, refusal: Reply): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#checks.onRefused(refusal)
    // These messages are ASCII.
    const payload = Buffer.from(`..${refusal.message}`).subarray(0, CONTROL_BYTES_MAX)
    payload.writeUInt16BE(code)
    await this.#send(frameFor('client', OPCODE.close, payload))
    this.#tunnel.close()
  }

  /** Sends a frame between two messages of the target. */
  #send(frame: Buffer): Promise<void> {
    return new Promise((resolve) => {
      this.#onBoundary = () => {
        this.#onBoundary = null
        this.#tunnel.toClient(frame)
        resolve()
      }
      if (this.#isAtBoundary()) this.#onBoundary()
    })
  }

  #isAtBoundary(): boolean {
    return this.#target.isBetweenFrames && !this.#isTargetInMessage
  }
}

function readMessage(bytes: Buffer): { readonly message: JsonObject } {
  const message = parseStrictly(bytes, 'the message')
  if (!isObject(message) || Object.keys(message).length > PARAMETERS_MAX)
    throw badRequest('the message must be a small JSON object')
  checkSpelling(Object.keys(message), ['type', 'payload'])
  const { type, payload } = message
  if (
    PLAIN_TYPES.includes(type) ||
    ((type === 'subscribe' || type === 'start') && isObject(payload))
  )
    return { message }
  throw badRequest('the message has an unknown type, or no payload')
}

function editPayload(bytes: Buffer, edits: JsonObject): Buffer {
  const members = splitJson(bytes.toString()).map((member) =>
    memberName(member) === 'payload'
      ? `"payload":${editJson(member.slice(member.indexOf('{')), edits)}`
      : member,
  )
  return Buffer.from(`{${members.join(',')}}`)
}
