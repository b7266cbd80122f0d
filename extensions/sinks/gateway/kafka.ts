import { isIPv6, type Socket } from 'node:net'
import {
  compatibilityPartitioner,
  connectionsConnectsChannel,
  findErrorBy,
  Producer,
  SASLMechanisms,
  type SASLOptions,
} from '@platformatic/kafka'
import { listDestinations } from '../manifest.ts'
import type { KafkaDestination } from '../destination-schemas.ts'
import { describeError } from '#shared/base/errors.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { guardSocket } from './guarded-socket.ts'
import { SINK_CONNECT_MS_MAX, SINK_RESPONSE_MS_MAX, createTlsSource } from './http-client.ts'
import type { DriverDependencies } from './open-sink.ts'
import { secretFor } from './secrets-of-sink.ts'
import { RecordsRefused, type SinkDriver, type SinkRecord } from './sink.ts'

/** Errors caused by the records. After the first two, smaller batches may succeed. */
const OF_RECORDS = [
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_RECORD',
  'CORRUPT_MESSAGE',
]

const MECHANISMS = {
  plain: SASLMechanisms.PLAIN,
  'scram-sha-256': SASLMechanisms.SCRAM_SHA_256,
  'scram-sha-512': SASLMechanisms.SCRAM_SHA_512,
} as const

type Message = { readonly topic: string; readonly key?: Buffer; readonly value: Buffer }

/** A Kafka topic. All in-sync replicas acknowledge each part. */
export function openKafka(
  place: KafkaDestination,
  { gateway, guard, secrets }: DriverDependencies,
): SinkDriver {
  const { brokers, compression = 'zstd', key, password, tls, topic } = place
  const scheme = tls === false ? 'http' : 'https'
  watchConnections()
  let unkeyed = 0
  const open = (): Producer => {
    const sasl = buildSaslOptions(place, secrets)
    return new Producer({
      clientId: `raftway-${gateway}`,
      bootstrapBrokers: [...brokers],
      connectTimeout: SINK_CONNECT_MS_MAX,
      requestTimeout: SINK_RESPONSE_MS_MAX,
      // The caller retries with backoff.
      retries: 1,
      compression,
      // Maps keys to the same partitions as other Kafka clients.
      partitioner: (message, bytes) =>
        bytes === undefined ? unkeyed++ : compatibilityPartitioner(message, bytes),
      context: new BrokerChecks(guard, (broker) => {
        if (password !== undefined) secretFor(secrets, password, `${scheme}://${broker}`)
      }),
      ...(tls === false ? {} : { tls: { ...createTlsSource('', tls, guard).get() } }),
      ...(sasl === null ? {} : { sasl }),
    })
  }
  let producer: Producer | null = null
  return {
    async send(records: readonly SinkRecord[]): Promise<void> {
      producer ??= open()
      const messages = records.map(({ text }): Message => {
        const value = Buffer.from(text)
        const found = key === undefined ? null : keyIn(text, key)
        return found === null ? { topic, value } : { topic, key: Buffer.from(found), value }
      })
      try {
        await producer.send({ messages, acks: -1 })
      } catch (error) {
        const reason = error instanceof Error ? error : new Error(String(error))
        const refusal = OF_RECORDS.find((code) => findErrorBy(reason, 'apiId', code) !== null)
        if (refusal !== undefined) throw new RecordsRefused(refusal)
        throw reason
      }
    },
    async close(): Promise<void> {
      await producer?.close(true).catch(() => {})
    },
  }
}

function buildSaslOptions(
  place: KafkaDestination,
  secrets: DriverDependencies['secrets'],
): SASLOptions | null {
  const { mechanism = 'scram-sha-512', password, username } = place
  if (username === undefined) return null
  const current = (): string => {
    if (password === undefined) return ''
    const texts = listDestinations({ kafka: place }).map(({ url }) =>
      secretFor(secrets, password, url),
    )
    return texts[0] ?? ''
  }
  return { mechanism: MECHANISMS[mechanism], username, password: current }
}

function keyIn(text: string, field: string): string | null {
  // The gateway produced this JSON.
  const value = (JSON.parse(text) as Readonly<Record<string, string | number | null>>)[field]
  return value === null || value === undefined ? null : String(value)
}

/** The checks for each connection of one producer. */
class BrokerChecks {
  readonly #guard: TargetGuard
  readonly #checkLogin: (broker: string) => void

  /** `checkLogin` throws if the broker at `HOST:PORT` may not receive the password. */
  constructor(guard: TargetGuard, checkLogin: (broker: string) => void) {
    this.#guard = guard
    this.#checkLogin = checkLogin
  }

  check(socket: Socket, host: string, port: number): void {
    try {
      this.#checkLogin(`${isIPv6(host) ? `[${host}]` : host}:${port}`)
    } catch (error) {
      socket.destroy(new Error(`broker ${host}:${port}: ${describeError(error)}`))
      return
    }
    guardSocket(socket, this.#guard, { host, port })
  }
}

let isWatching = false

/**
 * Checks the address of every connection that the library opens, including those to advertised brokers. The library has no option for
 * that, but announces each connection just before opening it.
 */
function watchConnections(): void {
  if (isWatching) return
  isWatching = true
  connectionsConnectsChannel.start.subscribe((event) => {
    const { connection, host, port } = event as {
      readonly connection: {
        readonly context: unknown
        readonly socket: Socket
      }
      readonly host: string
      readonly port: number
    }
    const checks = connection.context
    if (checks instanceof BrokerChecks)
      process.nextTick(() => checks.check(connection.socket, host, port))
  })
}
