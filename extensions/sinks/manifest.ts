import type { KindTarget } from '#shared/registry/kind-spec.ts'
import { defineExtension } from '#shared/registry/extension.ts'
import type { SinkSpec } from './spec.ts'

declare module '#shared/registry/kind-spec.ts' {
  interface Specs {
    Sink: SinkSpec
  }
}

/** Log export: each gateway sends its access records to databases, log systems and buckets. */
export const sinks = defineExtension({
  name: 'sinks',
  needs: ['analytics'],
  supervisor: () => import('./gateway/sinks.ts'),
  kinds: {
    Sink: {
      plural: 'sinks',
      summary: 'Where gateways send a record of each request: a database, a log system, a bucket.',
      schema: async () => (await import('./spec.ts')).sinkSpecSchema,
      targets: listTargets,
      // Without its Secret, a Sink would accumulate records on gateway disks until an operator notices.
      referencesSecrets: 'existing',
      subscription: ({ only }: SinkSpec) => ({
        type: 'records',
        path: 'spec.only',
        apis: only?.apis,
        labels: only?.labels,
      }),
      columns: {
        TYPE: (spec: SinkSpec) => findDestination(spec)[0],
        TO: formatDestination,
        APIS: ({ only }: SinkSpec, abbreviate) => abbreviate(only?.apis ?? ['all']),
      },
      example: {
        name: 'events',
        spec: {
          kafka: { brokers: ['kafka-1:9093', 'kafka-2:9093'], topic: 'access' },
          only: { outcomes: ['failed'] },
          without: ['client', 'userAgent'],
        },
      },
    },
  },
})

/**
 * The servers that a Sink sends its Secrets to. Brokers and databases are `https://HOST:PORT` with TLS, otherwise `http://HOST:PORT`,
 * whatever protocol they speak.
 */
export function listDestinations(spec: SinkSpec): readonly KindTarget[] {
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

/** An S3 secret access key is only used for signing, and is never sent. */
function listTargets(spec: SinkSpec): readonly KindTarget[] {
  const { s3, syslog } = spec
  const targets = [...listDestinations(spec)]
  if (s3 !== undefined) {
    const url = s3.endpoint ?? `https://s3.${s3.region}.amazonaws.com`
    targets.push({ url, path: 'spec.s3.endpoint', isWithoutSecrets: true })
    if (s3.accessKeyId === undefined)
      targets.push({ url, path: 'spec.s3.accessKeyId', isWithoutSecrets: true, isAsGateway: true })
  }
  if (syslog !== undefined)
    targets.push({ url: syslog.url, path: 'spec.syslog.url', isWithoutSecrets: true })
  return targets
}

function schemeOf(tls: object | false | undefined): string {
  return tls === false ? 'http' : 'https'
}

/** Returns the member of a spec that names its type, and the value of that member. */
function findDestination(spec: SinkSpec): readonly [string, object] {
  const { only: _only, without: _without, batch: _batch, description: _note, ...types } = spec
  const [type = '', destination = {}] = Object.entries(types)[0] ?? []
  return [type, destination]
}

function formatDestination(
  spec: SinkSpec,
  abbreviate: (items: readonly string[]) => string,
): string {
  const fields = new Map(Object.entries(findDestination(spec)[1]))
  const texts = ['url', 'endpoint', 'bucket', 'table', 'index', 'topic'].map((name) =>
    fields.get(name),
  )
  return [abbreviate(spec.kafka?.brokers ?? []), ...texts].filter(Boolean).join(' ')
}
