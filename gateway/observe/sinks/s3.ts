import { Agent as HttpAgent } from 'node:http'
import { Agent as HttpsAgent } from 'node:https'
import { PutObjectCommand, S3Client } from '@aws-sdk/client-s3'
import type { S3Place } from '../../../shared/definitions/sinks/places.ts'
import { SINK_CONNECT_MS_MAX } from '../../base/limits.ts'
import { SINK_RESPONSE_MS_MAX, tlsSourceOf } from './http-client.ts'
import { timeOf } from './opensearch.ts'
import type { PlaceParts } from './open-sink.ts'
import { parquetOf } from './parquet.ts'
import { idOfAll, type SinkPlace, type SinkRecord } from './sink.ts'

/**
 * A bucket of S3. Each part becomes a Parquet file for each hour that it has records of. A repeat replaces the same
 * files.
 */
export function openS3(place: S3Place, parts: PlaceParts): SinkPlace {
  const { bucket, prefix = '' } = place
  let client: S3Client | null = null
  return {
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      client ??= clientOf(place, parts)
      const limit = AbortSignal.any([signal, AbortSignal.timeout(2 * SINK_RESPONSE_MS_MAX)])
      for (const [hour, ofHour] of byHour(records)) {
        const body = await parquetOf(ofHour.map(({ text }) => `${text}\n`).join(''))
        const folder = `dt=${hour.slice(0, 10)}/hour=${hour.slice(11)}`
        const key = `${prefix}${folder}/${parts.gateway}-${idOfAll(ofHour)}.parquet`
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

/** Calls a bucket only where the guard allows. Throws UPSTREAM_DENIED for a denied address. */
function clientOf(place: S3Place, { guard, secrets }: PlaceParts): S3Client {
  const { accessKeyId, endpoint, region, secretAccessKey, tls } = place
  const { hostname, port, protocol } = new URL(endpoint ?? `https://s3.${region}.amazonaws.com`)
  const dial = guard.dialOptions(hostname, Number(port) || (protocol === 'http:' ? 80 : 443))
  // Without options of its own, the name of each bucket is checked.
  const secure = tls === undefined ? {} : tlsSourceOf(hostname, tls, guard).get()
  return new S3Client({
    region,
    // Stores with an endpoint of their own seldom have a DNS name for each bucket.
    ...(endpoint === undefined ? {} : { endpoint, forcePathStyle: true }),
    // The SDK's default is the gateway's own credentials, whose session token is sent with each call.
    ...(accessKeyId === undefined && endpoint === undefined
      ? {}
      : { credentials: () => credentialsOf(accessKeyId ?? '', secretAccessKey?.secret, secrets) }),
    requestHandler: {
      httpAgent: new HttpAgent({ ...dial, keepAlive: true }),
      httpsAgent: new HttpsAgent({ ...dial, ...secure, keepAlive: true }),
      connectionTimeout: SINK_CONNECT_MS_MAX,
    },
    // Many other stores do not know the checksums that the SDK adds by default.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    maxAttempts: 1,
  })
}

type Credentials = {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly expiration: Date
}

function credentialsOf(
  accessKeyId: string,
  name: string | undefined,
  secrets: PlaceParts['secrets'],
): Promise<Credentials> {
  // The key signs requests. It is sent nowhere.
  const secret = name === undefined ? null : secrets.get(name)
  if (secret === null) {
    return Promise.reject(new Error(`the Secret "${name ?? ''}" cannot be used here`))
  }
  // Expired at once, so the SDK asks again for each call, and a changed Secret is used.
  return Promise.resolve({ accessKeyId, secretAccessKey: secret, expiration: new Date() })
}

/** Records by hour in UTC: `2026-01-31T12`. */
function byHour(records: readonly SinkRecord[]): ReadonlyMap<string, readonly SinkRecord[]> {
  return Map.groupBy(records, ({ text }) => timeOf(text).slice(0, 13))
}
