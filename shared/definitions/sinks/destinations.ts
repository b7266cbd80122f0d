import type { SinkSpec } from './sink.ts'

// No schemas here, so that gateways can load this file.

/** A server that a Sink connects to. */
export type SinkDestination = {
  /** `https://HOST:PORT` with TLS, otherwise `http://HOST:PORT`, whatever protocol the server speaks. */
  readonly url: string
  /** Its path in the definition. */
  readonly path: string
}

/** The servers that a Sink sends its Secrets to. An S3 secret access key is only used for signing, and is never sent. */
export function destinationsOf(spec: SinkSpec): readonly SinkDestination[] {
  const { clickhouse, http, kafka, opensearch, otlp, postgres } = spec
  const named = { http, clickhouse, opensearch, otlp }
  const byUrl = Object.entries(named).flatMap(([type, place]) =>
    place?.url === undefined ? [] : [{ url: place.url, path: `spec.${type}.url` }],
  )
  const brokers = (kafka?.brokers ?? []).map((broker, at) => ({
    url: `${schemeOf(kafka?.tls)}://${broker}`,
    path: `spec.kafka.brokers.${at}`,
  }))
  const database = postgres?.url === undefined ? null : URL.parse(postgres.url)
  if (database === null) return [...byUrl, ...brokers]
  const url = `${schemeOf(postgres?.tls)}://${database.hostname}:${database.port || '5432'}`
  return [...byUrl, ...brokers, { url, path: 'spec.postgres.url' }]
}

function schemeOf(tls: object | false | undefined): string {
  return tls === false ? 'http' : 'https'
}
