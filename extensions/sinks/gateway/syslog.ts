import { createSocket } from 'node:dgram'
import { lookup } from 'node:dns/promises'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { closedOnError } from '#shared/net/closed-on-error.ts'
import type { SyslogDestination } from '../destination-schemas.ts'
import { SINK_RESPONSE_MS_MAX, createTlsSource } from './http-client.ts'
import { extractTime } from './opensearch.ts'
import type { DriverDependencies } from './open-sink.ts'
import type { SinkDriver, SinkRecord } from './sink.ts'

/** rsyslog truncates longer messages. */
const MESSAGE_BYTES_MAX = 7_999
const FACILITY_DEFAULT = 16
/** Severity "informational". */
const SEVERITY = 6
/** Strings are truncated to each of these lengths in turn, until the message fits. */
const TEXT_CHARS = [1_024, 512, 256, 128, 64, 32]

/** A syslog server: one RFC 5424 message per record, with JSON as its text. */
export function openSyslog(place: SyslogDestination, parts: DriverDependencies): SinkDriver {
  const { facility = FACILITY_DEFAULT, url } = place
  const [, protocol = '', hostname = '', port = ''] = /^(\w+):\/\/(.+):(\d+)$/.exec(url) ?? []
  const server = { host: hostname.replace(/^\[(.*)\]$/, '$1'), port: Number(port) }
  const start = `<${facility * 8 + SEVERITY}>1`
  const messageOf = (text: string): Buffer => {
    const head = `${start} ${extractTime(text)} ${parts.gateway} raftway - access - `
    return Buffer.from(`${head}${shortened(text, MESSAGE_BYTES_MAX - head.length)}`)
  }
  return {
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      const messages = records.map(({ text }) => messageOf(text))
      if (protocol === 'udp') return sendDatagrams(messages, server, parts.guard)
      const limit = AbortSignal.any([signal, AbortSignal.timeout(SINK_RESPONSE_MS_MAX)])
      const options = { ...server, ...parts.guard.dialOptions(server.host, server.port) }
      const socket =
        protocol === 'tls'
          ? connectTls({
              ...options,
              ...createTlsSource(server.host, place.tls, parts.guard).get(),
            })
          : connect(options)
      await deliver(socket, Buffer.concat(messages.flatMap(framed)), limit)
    },
    close: () => Promise.resolve(),
  }
}

type Server = { readonly host: string; readonly port: number }

/** Octet counting (RFC 6587 3.4.1, RFC 5425 4.3): a message may contain line breaks. */
function framed(message: Buffer): readonly Buffer[] {
  return [Buffer.from(`${message.length} `), message]
}

/**
 * Sends the bytes and closes our side. Syslog has no acknowledgments, but a server that has read everything closes its side too. If it
 * fails earlier, the connection is reset.
 */
function deliver(socket: Socket, bytes: Buffer, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      socket.destroy(new Error('the server has not confirmed the end of the connection in time'))
    }
    signal.addEventListener('abort', onAbort)
    let hasEnded = false
    closedOnError(socket).once('error', reject)
    socket.once('end', () => (hasEnded = socket.writableFinished))
    socket.once('close', () => {
      signal.removeEventListener('abort', onAbort)
      if (hasEnded) resolve()
      else reject(new Error('the server closed the connection before it received everything'))
    })
    socket.resume()
    socket.end(bytes)
  })
}

async function sendDatagrams(
  messages: readonly Buffer[],
  { host, port }: Server,
  guard: DriverDependencies['guard'],
): Promise<void> {
  const { address, family } = await lookup(host)
  guard.dialOptions(address, port)
  const socket = createSocket(family === 6 ? 'udp6' : 'udp4')
  try {
    for (const message of messages) {
      await new Promise<void>((resolve, reject) => {
        socket.send(message, port, address, (error) => (error === null ? resolve() : reject(error)))
      })
    }
  } finally {
    socket.close()
  }
}

/** Truncates the strings of a record until its JSON has at most `bytesMax` bytes. */
function shortened(text: string, bytesMax: number): string {
  if (Buffer.byteLength(text) <= bytesMax) return text
  const record: unknown = JSON.parse(text)
  for (const chars of TEXT_CHARS) {
    const cut = JSON.stringify(record, (_name, value: unknown) =>
      typeof value === 'string' ? value.slice(0, chars).toWellFormed() : value,
    )
    if (Buffer.byteLength(cut) <= bytesMax) return cut
  }
  return '{}'
}
