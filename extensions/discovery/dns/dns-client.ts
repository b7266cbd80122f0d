import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { connect, isIP } from 'node:net'
import { decode, encode, RECURSION_DESIRED, type DecodedPacket } from 'dns-packet'
import { describeConnectionFailure } from '#shared/net/connection-failure.ts'
import { hostPortText } from '#shared/process/options.ts'
import {
  isTruncated,
  readResponse,
  type DnsMessage,
  type DnsOutcome,
  type DnsType,
} from './dns-answer.ts'
import type { DnsServer } from './resolv-conf.ts'

const DNS_MESSAGE_BYTES_MAX = 1_232
/** A UDP response with this many records may be incomplete. Consul 1.7 cuts lists without marking them, down to this length. */
const MAYBE_CUT_RECORDS_MIN = 3
/** How long to wait for TCP when a usable response is at hand. Some firewalls drop DNS over TCP. */
const OPTIONAL_TCP_MS = 1_000

type DnsQuestion = { readonly name: string; readonly type: DnsType }

/**
 * Queries DNS servers one after the other until one responds: over UDP, or over TCP if the response may not fit.
 * Node's own client reports neither the TTL of SRV records nor that of negative results.
 */
export class DnsClient {
  readonly #servers: readonly DnsServer[]
  readonly #timeoutMs: number
  readonly #attempts: number

  constructor(options: {
    readonly servers: readonly DnsServer[]
    readonly timeoutMs: number
    readonly attempts: number
  }) {
    this.#servers = options.servers
    this.#timeoutMs = options.timeoutMs
    this.#attempts = options.attempts
  }

  /** Never rejects: a server that does not respond is a `failed` outcome. */
  async query(question: DnsQuestion, signal: AbortSignal): Promise<DnsOutcome<unknown>> {
    let last: DnsOutcome<unknown> = { type: 'failed', reason: 'no DNS server responds' }
    for (let attempt = 0; attempt < this.#attempts; attempt++) {
      for (const server of this.#servers) {
        if (signal.aborted) return last
        const limit = AbortSignal.any([signal, AbortSignal.timeout(this.#timeoutMs)])
        last = await queryServer(question, server, limit)
        if (last.type !== 'failed') return last
      }
    }
    return last
  }
}

async function queryServer(
  question: DnsQuestion,
  server: DnsServer,
  limit: AbortSignal,
): Promise<DnsOutcome<unknown>> {
  try {
    const short = await queryOverUdp(question, server, limit)
    if (isTruncated(short))
      return readResponse(await queryOverTcp(question, server, limit), question)
    const outcome = readResponse(short, question)
    if (outcome.type !== 'found' || outcome.found.length < MAYBE_CUT_RECORDS_MIN) return outcome
    const soon = AbortSignal.any([limit, AbortSignal.timeout(OPTIONAL_TCP_MS)])
    const whole = await queryOverTcp(question, server, soon).then(
      (message) => readResponse(message, question),
      () => null,
    )
    return whole?.type === 'found' ? whole : outcome
  } catch (error) {
    const cause = limit.aborted ? 'no response in time' : describeConnectionFailure(error)
    return { type: 'failed', reason: `DNS server ${hostPortText(server)}: ${cause}` }
  }
}

/** Each query has its own port and a random id. A response that does not match both is ignored as foreign. */
function queryOverUdp(
  question: DnsQuestion,
  server: DnsServer,
  limit: AbortSignal,
): Promise<DnsMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<DnsMessage>()
  const { id, bytes } = encodeQuery(question)
  const socket = createSocket({ type: isIP(server.host) === 6 ? 'udp6' : 'udp4' })
  const stop = (): void => reject(new Error('no response in time'))
  limit.addEventListener('abort', stop)
  socket.on('error', reject)
  socket.on('message', (data) => {
    const message = decodeResponse(data, id, question)
    if (message !== null) resolve(message)
  })
  // A connected socket only receives from its server, and reports a closed port. A `connect` callback would get
  // failures too.
  socket.on('connect', () => socket.send(bytes))
  socket.connect(server.port, server.host)
  return promise.finally(() => {
    limit.removeEventListener('abort', stop)
    socket.close()
  })
}

function queryOverTcp(
  question: DnsQuestion,
  server: DnsServer,
  limit: AbortSignal,
): Promise<DnsMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<DnsMessage>()
  const { id, bytes } = encodeQuery(question)
  const length = Buffer.alloc(2)
  length.writeUInt16BE(bytes.length)
  let received = Buffer.alloc(0)
  const socket = connect({ host: server.host, port: server.port, signal: limit })
  socket.on('error', reject)
  socket.on('end', () => reject(new Error('the DNS server aborted its response')))
  socket.on('connect', () => socket.write(Buffer.concat([length, bytes])))
  socket.on('data', (data: Buffer) => {
    received = Buffer.concat([received, data])
    if (received.length < 2 || received.length < 2 + received.readUInt16BE(0)) return
    const message = decodeResponse(received.subarray(2, 2 + received.readUInt16BE(0)), id, question)
    if (message === null) reject(new Error('the DNS response does not match the query'))
    else resolve(message)
  })
  return promise.finally(() => socket.destroy())
}

function encodeQuery({ name, type }: DnsQuestion): { readonly id: number; readonly bytes: Buffer } {
  const id = randomInt(0x1_0000)
  const bytes = encode({
    type: 'query',
    id,
    flags: RECURSION_DESIRED,
    questions: [{ name, type }],
    additionals: [
      {
        type: 'OPT',
        name: '.',
        udpPayloadSize: DNS_MESSAGE_BYTES_MAX,
        extendedRcode: 0,
        ednsVersion: 0,
        flags: 0,
        flag_do: false,
        options: [],
      },
    ],
  })
  return { id, bytes }
}

/** Returns null unless the data is the response to this query. */
function decodeResponse(data: Buffer, id: number, question: DnsQuestion): DecodedPacket | null {
  let packet: DecodedPacket
  try {
    packet = decode(data)
  } catch {
    return null
  }
  const [asked] = packet.questions ?? []
  const isResponse =
    packet.type === 'response' &&
    packet.id === id &&
    asked?.type === question.type &&
    asked.name.toLowerCase() === question.name.toLowerCase()
  return isResponse ? packet : null
}
