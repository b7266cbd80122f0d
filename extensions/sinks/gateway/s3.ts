import { Agent as HttpAgent } from 'node:http'
import { Agent as HttpsAgent } from 'node:https'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PutObjectCommand, S3Client } from '@aws-sdk/client-s3'
import { DuckDBInstance } from '@duckdb/node-api'
import type { S3Destination } from '../destination-schemas.ts'
import { confinementSql } from '#extensions/analytics/store/confinement-sql.ts'
import { recordFields, type FieldType } from '#shared/records/access-record.ts'
import { SINK_CONNECT_MS_MAX, SINK_RESPONSE_MS_MAX, createTlsSource } from './http-client.ts'
import { extractTime } from './opensearch.ts'
import type { DriverDependencies } from './open-sink.ts'
import { idOfAll, type SinkDriver, type SinkRecord } from './sink.ts'
import { RELAY_MARK } from '#shared/net/relay-mark.ts'

/** An S3 bucket. Each part becomes one Parquet file per hour of records. A retry overwrites the same files. */
export function openS3(place: S3Destination, dependencies: DriverDependencies): SinkDriver {
  const { bucket, prefix = '' } = place
  let client: S3Client | null = null
  return {
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      client ??= createClient(place, dependencies)
      const limit = AbortSignal.any([signal, AbortSignal.timeout(2 * SINK_RESPONSE_MS_MAX)])
      for (const [hour, ofHour] of byHour(records)) {
        const body = await convertToParquet(ofHour.map(({ text }) => `${text}\n`).join(''))
        const folder = `dt=${hour.slice(0, 10)}/hour=${hour.slice(11)}`
        const key = `${prefix}${folder}/${dependencies.gateway}-${idOfAll(ofHour)}.parquet`
        const file = {
          Bucket: bucket,
          Key: key,
          Body: body,
          ContentType: 'application/vnd.apache.parquet',
        }
        await client.send(new PutObjectCommand(file), { abortSignal: limit })
      }
    },
    close: () => Promise.resolve(client?.destroy()),
  }
}

/** Creates a client that connects only to addresses that the guard allows. Throws UPSTREAM_DENIED for a denied address. */
function createClient(place: S3Destination, { guard, secrets }: DriverDependencies): S3Client {
  const { accessKeyId, endpoint, region, secretAccessKey, tls } = place
  const { hostname, port, protocol } = new URL(endpoint ?? `https://s3.${region}.amazonaws.com`)
  const dial = guard.dialOptions(hostname, Number(port) || (protocol === 'http:' ? 80 : 443))
  // Without explicit TLS options, each bucket's host name is verified.
  const secure = tls === undefined ? {} : createTlsSource(hostname, tls, guard).get()
  const client = new S3Client({
    region,
    // Stores with a custom endpoint rarely have a DNS name for each bucket.
    ...(endpoint === undefined ? {} : { endpoint, forcePathStyle: true }),
    // The SDK's default is the gateway's own credentials, whose session token is sent with each call.
    ...(accessKeyId === undefined && endpoint === undefined
      ? {}
      : {
          credentials: () =>
            resolveCredentials(accessKeyId ?? '', secretAccessKey?.secret, secrets),
        }),
    requestHandler: {
      httpAgent: new HttpAgent({ ...dial, keepAlive: true }),
      httpsAgent: new HttpsAgent({ ...dial, ...secure, keepAlive: true }),
      connectionTimeout: SINK_CONNECT_MS_MAX,
    },
    // Many other stores do not support the checksums that the SDK adds by default.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    maxAttempts: 1,
  })
  // This step runs after signing, so that proxies may extend the header.
  client.middlewareStack.add(
    (next) => (call) => {
      const { headers } = call.request as { headers: Record<string, string> } // An HTTP request of the SDK.
      headers[RELAY_MARK.name] = RELAY_MARK.value
      return next(call)
    },
    { step: 'deserialize' },
  )
  return client
}

type Credentials = {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly expiration: Date
}

function resolveCredentials(
  accessKeyId: string,
  name: string | undefined,
  secrets: DriverDependencies['secrets'],
): Promise<Credentials> {
  // The key only signs requests. It is never sent.
  const secret = name === undefined ? null : secrets.get(name)
  if (secret === null) {
    return Promise.reject(new Error(`the Secret "${name ?? ''}" cannot be used here`))
  }
  // Already expired, so the SDK fetches credentials for each call and picks up a changed Secret.
  return Promise.resolve({ accessKeyId, secretAccessKey: secret, expiration: new Date() })
}

/** Records by hour in UTC: `2026-01-31T12`. */
function byHour(records: readonly SinkRecord[]): ReadonlyMap<string, readonly SinkRecord[]> {
  return Map.groupBy(records, ({ text }) => extractTime(text).slice(0, 13))
}

/** Limits resources, and disables anything that DuckDB would download. */
const OPTIONS = {
  memory_limit: '256MB',
  threads: '1',
  autoinstall_known_extensions: 'false',
  autoload_known_extensions: 'false',
}

const TYPES: Readonly<Record<FieldType, string>> = {
  time: 'TIMESTAMPTZ',
  text: 'VARCHAR',
  count: 'BIGINT',
  amount: 'DOUBLE',
  millis: 'DOUBLE',
}

const COLUMNS = recordFields().map(({ name, type }) => `"${name}": '${TYPES[type]}'`)

/** Converts JSON lines to a Parquet file in a temporary folder. Returns the bytes of the file. */
async function convertToParquet(lines: string): Promise<Uint8Array> {
  const directory = await mkdtemp(join(tmpdir(), 'raftway-parquet-'))
  try {
    const source = join(directory, 'records.json')
    const file = join(directory, 'records.parquet')
    await writeFile(source, lines, { mode: 0o600 })
    const database = await DuckDBInstance.create(':memory:', {
      ...OPTIONS,
      temp_directory: directory,
    })
    try {
      const connection = await database.connect()
      await connection.run(confinementSql(directory))
      const read = `read_json(${quoted(source)}, format = 'newline_delimited', columns = {${COLUMNS.join(', ')}})`
      await connection.run(
        `COPY (SELECT * FROM ${read}) TO ${quoted(file)} (FORMAT parquet, COMPRESSION zstd)`,
      )
      connection.closeSync()
    } finally {
      database.closeSync()
    }
    return await readFile(file)
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}
