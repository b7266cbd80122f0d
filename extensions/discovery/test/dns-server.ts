import { createSocket } from 'node:dgram'
import { createServer, type Socket } from 'node:net'
import {
  AUTHORITATIVE_ANSWER,
  decode,
  encode,
  TRUNCATED_RESPONSE,
  type Answer,
  type Question,
} from 'dns-packet'
import { freePort } from '#test/free-port.ts'

/** The server's response to a query. */
export type DnsReply = {
  /** 0 is NOERROR, 2 SERVFAIL, 3 NXDOMAIN. */
  readonly rcode?: number
  readonly answers?: readonly Answer[]
  readonly authorities?: readonly Answer[]
  /** Over UDP, respond only with the truncation flag. */
  readonly isTruncated?: boolean
}

/** A DNS server with its own port, over UDP and TCP, with responses from the test. */
export type TestDns = {
  readonly port: number
  /** `127.0.0.1:PORT`, as in definitions. */
  readonly address: string
  /** The received queries, as `udp A name`. */
  readonly questions: string[]
  close(): Promise<void>
}

/** Null: the server does not respond. */
export async function startDns(
  answer: (question: Question, way: 'udp' | 'tcp') => DnsReply | null,
): Promise<TestDns> {
  const questions: string[] = []
  const reply = (data: Buffer, way: 'udp' | 'tcp'): Buffer | null => {
    const { id, questions: [question] = [] } = decode(data)
    if (question === undefined) return null
    questions.push(`${way} ${question.type} ${question.name}`)
    const said = answer(question, way)
    if (said === null) return null
    const isCut = way === 'udp' && said.isTruncated === true
    return encode({
      type: 'response',
      ...(id === undefined ? {} : { id }),
      flags: AUTHORITATIVE_ANSWER | (said.rcode ?? 0) | (isCut ? TRUNCATED_RESPONSE : 0),
      questions: [question],
      answers: isCut ? [] : [...(said.answers ?? [])],
      authorities: [...(said.authorities ?? [])],
    })
  }
  const sockets = new Set<Socket>()
  const tcp = createServer((socket) => {
    sockets.add(socket)
    socket.on('error', () => {})
    socket.on('data', (data: Buffer) => {
      const said = reply(data.subarray(2), 'tcp')
      if (said === null) return
      const length = Buffer.alloc(2)
      length.writeUInt16BE(said.length)
      // In two pieces, because a response may be split.
      socket.write(Buffer.concat([length, said.subarray(0, 5)]))
      setImmediate(() => socket.end(said.subarray(5)))
    })
  })
  const port = await freePort()
  await new Promise<void>((resolve) => tcp.listen(port, '127.0.0.1', () => resolve()))
  const udp = createSocket('udp4')
  udp.on('message', (data, { port: from, address }) => {
    const said = reply(data, 'udp')
    if (said !== null) udp.send(said, from, address)
  })
  await new Promise<void>((resolve) => udp.bind(port, '127.0.0.1', () => resolve()))
  return {
    port,
    address: `127.0.0.1:${port}`,
    questions,
    close: async () => {
      for (const socket of sockets) socket.destroy()
      await new Promise<void>((resolve) => udp.close(() => resolve()))
      await new Promise<void>((resolve) => tcp.close(() => resolve()))
    },
  }
}

/** An address record. */
export function a(name: string, data: string, ttl = 0): Answer {
  return { type: 'A', name, data, ttl }
}

/** The record that sets the lifetime of a negative result. */
export function soa(name: string, minimum: number, ttl = minimum): Answer {
  const data = { mname: 'ns', rname: 'root', serial: 1, refresh: 1, retry: 1, expire: 1, minimum }
  return { type: 'SOA', name, ttl, data }
}
