import { promisify } from 'node:util'
import { constants, gzip, zstdCompress } from 'node:zlib'
import type { HttpDestination } from '../destination-schemas.ts'
import { SinkClient } from './http-client.ts'
import type { DriverDependencies } from './open-sink.ts'
import { authorizationFor } from './secrets-of-sink.ts'
import { idOfAll, type SinkDriver, type SinkRecord } from './sink.ts'

const gzipped = promisify(gzip)
const zstdCompressed = promisify(zstdCompress)

/** Any HTTP server. Each part is one POST request with JSON lines. */
export function openHttp(
  place: HttpDestination,
  { guard, secrets }: DriverDependencies,
): SinkDriver {
  const { compression = 'none', url } = place
  const client = new SinkClient(url, place.tls, guard)
  return {
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      const lines = records.map(({ text }) => `${text}\n`).join('')
      const headers = {
        ...authorizationFor(secrets, url, place),
        'content-type': 'application/x-ndjson',
        // Identical for identical bodies, so that the server can drop duplicates.
        'idempotency-key': idOfAll(records),
        ...(compression === 'none' ? {} : { 'content-encoding': compression }),
      }
      await client.post({ url, headers, body: await compressed(lines, compression), signal })
    },
    close: () => client.close(),
  }
}

/** Compresses a body in the thread pool, at fast levels. */
export async function compressed(
  text: string | Uint8Array,
  compression: 'none' | 'gzip' | 'zstd',
): Promise<string | Uint8Array> {
  if (compression === 'none') return text
  if (compression === 'gzip') return gzipped(text, { level: 4 })
  return zstdCompressed(text, { params: { [constants.ZSTD_c_compressionLevel]: 3 } })
}
