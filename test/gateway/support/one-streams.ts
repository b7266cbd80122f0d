import { createServer, type AddressInfo, type Socket } from 'node:net'
import { Networks } from '#shared/addresses/networks.ts'
import { CurrentTable } from '#gateway/base/current-table.ts'
import { TableAdopter } from '#gateway/config/table-adopter.ts'
import { Deadlines } from '#gateway/base/deadlines.ts'
import { StreamMetrics } from '#gateway/base/metrics/stream-metrics.ts'
import { STREAM_SERIES, type MetricsMemory } from '#gateway/base/metrics/slots.ts'
import { makeMetrics } from '#gateway/base/metrics/worker-metrics.ts'
import { sumSeries } from '#gateway/base/metrics/series.ts'
import type { ConnectionRecord } from '#gateway/request/records/request-record.ts'
import { StreamPorts } from '#gateway/downstream/streams/stream-ports.ts'
import type { PortRules } from '#gateway/downstream/streams/port-rules.ts'
import { openUpstreams } from '#gateway/upstream/open-upstreams.ts'
import type { LiveUpstreams } from '#gateway/upstream/live-upstreams.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { withRevision } from '#shared/definitions/parse.ts'
import type { StreamSpec } from '#shared/definitions/stream.ts'
import { Random } from '#shared/base/random.ts'
import { upstreamOf } from '#shared/routing/table.ts'
import { until } from '../../kit/until.ts'
import { OPEN_GUARD } from './open-guard.ts'
import { parseChange } from '#gateway/base/definition-text.ts'

/** The Streams of a worker in this thread, with real sockets. Tests can reach all parts. */
export type OneStreams = {
  readonly records: readonly ConnectionRecord[]
  readonly upstreams: LiveUpstreams
  readonly ports: StreamPorts
  readonly memory: MetricsMemory
  /** Resolves when every port was tried. */
  adopt(...definitions: readonly DefinitionInput[]): Promise<void>
  remove(...names: readonly string[]): Promise<void>
  /** The metrics of a Stream, by slot. */
  counted(stream: string): Float64Array
  stop(): Promise<void>
}

export async function startStreams(
  options: {
    readonly trusted?: readonly string[]
    readonly drainMs?: number
    readonly rules?: PortRules
  } = {},
): Promise<OneStreams> {
  const now = (): number => performance.now()
  const deadlines = new Deadlines(now)
  const guard = OPEN_GUARD
  const random = new Random(1)
  const current = new CurrentTable()
  const { connections, upstreams } = openUpstreams({
    current,
    deadlines,
    guard,
    now,
    random,
    sources: [],
  })
  const adopter = new TableAdopter(current, upstreams)
  const memory = makeMetrics(1, 'full')
  const records: ConnectionRecord[] = []
  const ports = new StreamPorts({
    deadlines,
    upstreams,
    guard,
    findOwnPorts: () => [],
    metrics: new StreamMetrics(memory, 0),
    record: (record) => records.push(record),
    host: '127.0.0.1',
    rules: options.rules ?? {
      flag: '--stream-ports',
      allowed: [{ from: 1, to: 65_535 }],
      own: new Set(),
    },
    trusted: options.trusted === undefined ? null : new Networks(options.trusted),
    drainMs: options.drainMs ?? 5_000,
    revision: () => current.revision,
    upstreamOf: (key) => upstreamOf(current.table, key),
    onSettled: () => {},
  })
  ports.open(false)
  let revision = 0
  const swap = async (puts: readonly DefinitionInput[], deletes: readonly string[]) => {
    revision += 1
    const numbers = { revision, createdRevision: revision }
    const texts = puts.map((definition) => JSON.stringify(withRevision(definition, numbers)))
    const names = deletes.map((name) => ({ kind: 'Stream', name }) as const)
    const quarantined = adopter.adopt(parseChange(texts, names))
    if (quarantined.length > 0) throw new Error(JSON.stringify(quarantined))
    ports.adopt(current.table.streams)
    await until('ports that have been tried', () => ports.isSettled)
  }
  return {
    records,
    upstreams,
    ports,
    memory,
    adopt: (...definitions) => swap(definitions, []),
    remove: (...names) => swap([], names),
    counted: (stream) =>
      sumSeries(memory.streams, STREAM_SERIES).get(stream) ?? new Float64Array(STREAM_SERIES.slots),
    stop: async () => {
      await ports.drain()
      upstreams.close()
      await connections.close()
      deadlines.close()
    },
  }
}

/** A Stream with targets on this machine, by their ports. */
export function stream(
  name: string,
  port: number,
  targets: readonly number[],
  more: Partial<StreamSpec> = {},
): DefinitionInput {
  const upstream = { targets: targets.map((target) => ({ url: `tcp://127.0.0.1:${target}` })) }
  return { kind: 'Stream', name, spec: { port, upstream, ...more } }
}

/** A TCP server that hands out its connections and leaves them half-open. */
export async function startTcp(
  onConnection: (socket: Socket) => void,
): Promise<{ readonly port: number; readonly sockets: Set<Socket>; close(): Promise<void> }> {
  const sockets = new Set<Socket>()
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    sockets.add(socket)
    socket.on('error', () => {})
    socket.on('close', () => sockets.delete(socket))
    onConnection(socket)
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
  return {
    port: (server.address() as AddressInfo).port,
    sockets,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        for (const socket of sockets) socket.destroy()
      }),
  }
}
