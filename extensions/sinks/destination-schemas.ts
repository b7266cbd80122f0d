import { z } from 'zod'
import { HOST_CHARS_MAX, URL_CHARS_MAX } from '#shared/base/bounds.ts'
import { recordFields } from '#shared/records/access-record.ts'
import { headerNameSchema } from '#shared/schemas/key-source.ts'
import { remoteUrlSchema, secretNameSchema } from '#shared/schemas/common.ts'
import { clientTlsSchema } from '#shared/definitions/upstreams/upstream-tls.ts'

const SINK_BROKERS_MAX = 100
/** Names of topics, tables, indexes, buckets and users. */
const SINK_NAME_CHARS_MAX = 255

// The destinations that can receive access records. One schema each, in the order of the reference page.

/** The fields that a Sink can refer to. */
export const RECORD_FIELD_NAMES = recordFields().map(({ name }) => name)

const nameSchema = z.string().min(1).max(SINK_NAME_CHARS_MAX)

const tableSchema = z
  .string()
  .max(SINK_NAME_CHARS_MAX)
  .regex(
    /^[A-Za-z_][A-Za-z0-9_]*(\.[A-Za-z_][A-Za-z0-9_]*)?$/,
    'must be letters, digits and "_", with a schema or database and a "." before it if it is not in the default one',
  )

const tls = clientTlsSchema
  .optional()
  .describe('How to verify the server, and which certificate to present to it.')

const tlsOrOff = z
  .union([clientTlsSchema, z.literal(false)])
  .optional()
  .describe(
    'How to verify the server. Omitted: TLS, with the authorities of the gateway’s system. false: not encrypted.',
  )

const authorization = {
  authorization: secretNameSchema
    .optional()
    .describe('A Secret with the whole Authorization header, such as `Bearer …`. Omitted: none.'),
  authorizationHeader: headerNameSchema
    .optional()
    .describe('Another header to send the Secret in, such as X-Api-Key. Default Authorization.'),
}

const login = {
  username: nameSchema.optional().describe('Omitted: no login.'),
  password: secretNameSchema.optional().describe('A Secret with the password.'),
}

const createTable = z
  .boolean()
  .optional()
  .describe('Create the table if it does not exist, and add missing columns. Default false.')

const httpSchema = z.strictObject({
  url: remoteUrlSchema.describe('Where batches are posted, as JSON lines.'),
  ...authorization,
  compression: z
    .enum(['none', 'gzip', 'zstd'])
    .optional()
    .describe('How to compress bodies (Content-Encoding). Default none.'),
  tls,
})

const kafkaSchema = z.strictObject({
  brokers: z
    .array(
      z
        .string()
        .max(HOST_CHARS_MAX)
        .regex(/^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\]):\d{1,5}$/, 'must be HOST:PORT'),
    )
    .min(1)
    .max(SINK_BROKERS_MAX)
    .describe('Some brokers of the cluster. The others are discovered from them.'),
  topic: z
    .string()
    .max(249)
    .regex(/^(?!\.{1,2}$)[A-Za-z0-9._-]+$/, 'must be letters, digits, ".", "_" and "-"')
    .describe('It must exist, unless the brokers create topics.'),
  key: z
    .enum(RECORD_FIELD_NAMES)
    .optional()
    .describe(
      'The field whose value is the key. Records with equal keys go to the same partition. Omitted: no key.',
    ),
  compression: z.enum(['none', 'gzip', 'zstd']).optional().describe('Default zstd.'),
  ...login,
  mechanism: z
    .enum(['plain', 'scram-sha-256', 'scram-sha-512'])
    .optional()
    .describe('How to log in (SASL). Default scram-sha-512.'),
  tls: tlsOrOff,
})

const clickhouseSchema = z.strictObject({
  url: remoteUrlSchema.describe('The HTTP interface, such as https://clickhouse:8443.'),
  table: tableSchema.describe('Its columns are named like the fields of records.'),
  createTable,
  ...login,
  tls,
})

const opensearchSchema = z.strictObject({
  url: remoteUrlSchema.describe('OpenSearch or Elasticsearch, such as https://search:9200.'),
  index: z
    .string()
    .max(SINK_NAME_CHARS_MAX)
    .regex(
      /^[a-z0-9]([a-z0-9._-]|\{date\})*$/,
      'must be lower-case letters, digits, ".", "_", "-" and {date}',
    )
    .describe(
      'An index or data stream. `{date}` becomes the day of the record, in UTC: access-{date} → access-2026.01.31.',
    ),
  ...login,
  authorization: authorization.authorization,
  tls,
})

const postgresSchema = z.strictObject({
  url: z
    .string()
    .max(URL_CHARS_MAX)
    .refine(
      isPostgresUrl,
      'must be postgres://USER@HOST:PORT/DATABASE, without a password and options',
    )
    .describe('postgres://USER@HOST:PORT/DATABASE. The port is 5432 unless you specify one.'),
  password: login.password,
  table: tableSchema.describe('Its columns are named like the fields of records, and `id`.'),
  createTable,
  tls: tlsOrOff,
})

const s3Schema = z
  .strictObject({
    bucket: z
      .string()
      .regex(/^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/, 'must be the name of a bucket')
      .describe('It must exist.'),
    region: z
      .string()
      .regex(/^[a-z0-9-]{1,64}$/, 'must be a region, such as eu-central-1')
      .describe('Often us-east-1 for stores other than Amazon S3.'),
    endpoint: remoteUrlSchema
      .optional()
      .describe('The URL of an S3-compatible store, such as MinIO. Omitted: Amazon S3.'),
    prefix: z
      .string()
      .max(SINK_NAME_CHARS_MAX)
      .regex(/^[A-Za-z0-9!_.*'()/=-]*$/, "must be letters, digits and ! _ . * ' ( ) / = -")
      .optional()
      .describe('The key prefix of all files, such as `raftway/`. Default none.'),
    accessKeyId: nameSchema
      .optional()
      .describe(
        'Omitted: the gateway’s own credentials: AWS_ variables, or the role of its machine. Required with `endpoint`, and for teams other than `default`.',
      ),
    secretAccessKey: secretNameSchema.optional().describe('A Secret with the secret access key.'),
    tls,
  })
  .refine(({ accessKeyId, endpoint }) => endpoint === undefined || accessKeyId !== undefined, {
    path: ['accessKeyId'],
    message:
      'is required with `endpoint`, because the gateway sends its own AWS credentials only to Amazon S3: add it and `secretAccessKey`',
  })

const syslogSchema = z.strictObject({
  url: z
    .string()
    .max(URL_CHARS_MAX)
    .refine(isSyslogUrl, 'must be tls://HOST:PORT, tcp://HOST:PORT or udp://HOST:PORT')
    .describe(
      'tls://HOST:PORT, tcp://HOST:PORT or udp://HOST:PORT. Only TLS and TCP detect that a server is unavailable.',
    ),
  facility: z.int().min(0).max(23).optional().describe('Default 16 (local0).'),
  tls,
})

const otlpSchema = z.strictObject({
  url: remoteUrlSchema.describe(
    'Where a collector accepts logs over HTTP, such as http://collector:4318/v1/logs.',
  ),
  encoding: z.enum(['protobuf', 'json']).optional().describe('Default protobuf.'),
  ...authorization,
  tls,
})

/** The options of each type of Sink, by its name. */
export const SINK_DESTINATIONS = {
  http: httpSchema.optional().describe('Any HTTP server: JSON lines in POST requests.'),
  kafka: kafkaSchema.optional().describe('A topic: a message for each record.'),
  clickhouse: clickhouseSchema.optional().describe('A ClickHouse table.'),
  opensearch: opensearchSchema.optional().describe('An OpenSearch or Elasticsearch index.'),
  postgres: postgresSchema.optional().describe('A PostgreSQL table.'),
  s3: s3Schema.optional().describe('A bucket: a Parquet file for each batch.'),
  syslog: syslogSchema.optional().describe('A syslog server: an RFC 5424 message for each record.'),
  otlp: otlpSchema.optional().describe('OpenTelemetry: a log record for each record.'),
}

export type HttpDestination = z.infer<typeof httpSchema>
export type KafkaDestination = z.infer<typeof kafkaSchema>
export type ClickhouseDestination = z.infer<typeof clickhouseSchema>
export type OpensearchDestination = z.infer<typeof opensearchSchema>
export type PostgresDestination = z.infer<typeof postgresSchema>
export type S3Destination = z.infer<typeof s3Schema>
export type SyslogDestination = z.infer<typeof syslogSchema>
export type OtlpDestination = z.infer<typeof otlpSchema>

function isPostgresUrl(text: string): boolean {
  const url = URL.parse(text)
  if (url === null || !/^postgres(ql)?:$/.test(url.protocol)) return false
  const { hash, hostname, password, pathname, search, username } = url
  const isPlain = password === '' && search === '' && hash === ''
  return isPlain && username !== '' && hostname !== '' && /^\/[^/]+$/.test(pathname)
}

function isSyslogUrl(text: string): boolean {
  return /^(tls|tcp|udp):\/\/([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\]):\d{1,5}$/.test(text)
}
