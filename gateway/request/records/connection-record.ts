import { partOf, type RecordLines } from './record-lines.ts'
import type { RecordSettings } from './settings.ts'
import { Moments, type Timing } from './timing.ts'

/** The record of a finished Stream connection. */
export type ConnectionRecord = {
  readonly client: string
  readonly stream: string
  readonly port: number
  /** Null if the client sent no SNI, or if the port does not need it. */
  readonly serverName: string | null
  readonly upstream: string
  /** The last target that was called. Null if none was. */
  readonly target: string | null
  readonly attempts: number
  /** Why the connection failed. Null if it succeeded. */
  readonly code: string | null
  readonly receivedBytes: number
  readonly sentBytes: number
}

/** Writes a finished connection as one line. */
type ConnectionFormat = (lines: RecordLines, record: ConnectionRecord, timing: Timing) => void

/**
 * JSON with the fields of a request record where they apply, and `stream` instead of `api` and `route`.
 * docs/guides/tcp.md lists them.
 */
export function jsonConnectionFormat({ gateway }: RecordSettings): ConnectionFormat {
  const moments = new Moments()
  const time = partOf('{"time":"')
  const name = partOf(`Z","gateway":${JSON.stringify(gateway)}`)
  return (lines, record, { startedAtMs, durationMs }) => {
    const { client, stream, port, serverName, code, upstream, target } = record
    lines.fixed(time)
    moments.iso(lines, startedAtMs)
    lines.fixed(name)
    // There are far fewer connections than requests, so JSON.stringify is fast enough.
    const rest = { client, protocol: 'TCP', stream, port, serverName, code, upstream, target }
    const { attempts, receivedBytes, sentBytes } = record
    lines.text(`,${JSON.stringify({ ...rest, attempts, receivedBytes, sentBytes }).slice(1, -1)}`)
    lines.text(',"durationMs":')
    lines.millis(durationMs)
    lines.text('}\n')
  }
}
