import type { SinkSpec } from '../spec.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { BatchSender } from '#gateway/observe/delivery/batch.ts'
import { batchBounds } from './batch-bounds.ts'
import { BisectingSender } from './bisecting-sender.ts'
import { SecretsOfSink, type SinkSecrets } from './secrets-of-sink.ts'
import { selectRecords, type LabelsOf } from './select-records.ts'
import type { SinkDriver } from './sink.ts'

/** Dependencies of every driver. */
export type DriverDependencies = {
  /** Checks every connection. */
  readonly guard: TargetGuard
  /** Read for each connection or call, so that changed Secrets apply immediately. */
  readonly secrets: SinkSecrets
  /** Name of the gateway. */
  readonly gateway: string
}

/** What the sender of a Sink needs. */
export type OpenSinkOptions = DriverDependencies & { readonly labelsOf: LabelsOf }

/**
 * Opens the sender of a Sink. It connects with the first batch. Rejects if the library for the type is not installed.
 */
export async function openSink(spec: SinkSpec, options: OpenSinkOptions): Promise<BatchSender> {
  const { bytes, records } = batchBounds(spec)
  const secrets = new SecretsOfSink(options.secrets, spec)
  const place = await openPlace(spec, { ...options, secrets })
  const send = place.send.bind(place)
  place.send = (...given) =>
    send(...given).catch((error: unknown) => {
      // The message of a DOMException cannot be set.
      if (error instanceof Error && Object.hasOwn(error, 'message'))
        error.message = secrets.redact(error.message)
      throw error
    })
  return new BisectingSender({
    place,
    select: (batch) => selectRecords(batch, spec, options.labelsOf),
    recordsMax: records,
    charsMax: bytes,
  })
}

/** Loads a driver on first use. Some need an optional dependency that may not be installed. */
async function openPlace(spec: SinkSpec, dependencies: DriverDependencies): Promise<SinkDriver> {
  const { clickhouse, http, kafka, opensearch, otlp, postgres, s3, syslog } = spec
  if (http !== undefined) return (await import('./http.ts')).openHttp(http, dependencies)
  if (kafka !== undefined) return (await import('./kafka.ts')).openKafka(kafka, dependencies)
  if (postgres !== undefined)
    return (await import('./postgres.ts')).openPostgres(postgres, dependencies)
  if (s3 !== undefined) return (await import('./s3.ts')).openS3(s3, dependencies)
  if (syslog !== undefined) return (await import('./syslog.ts')).openSyslog(syslog, dependencies)
  if (otlp !== undefined) return (await import('./otlp.ts')).openOtlp(otlp, dependencies)
  if (clickhouse !== undefined) {
    return (await import('./clickhouse.ts')).openClickhouse(clickhouse, dependencies)
  }
  if (opensearch !== undefined) {
    return (await import('./opensearch.ts')).openOpensearch(opensearch, dependencies)
  }
  throw new Error('this version does not support the type of the Sink')
}
