import type { SinkSpec } from '#shared/definitions/sinks/sink.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { BatchSender } from '../delivery/batch.ts'
import { BisectingSender } from './bisecting-sender.ts'
import { SecretsOfSink, type SinkSecrets } from './secrets-of-sink.ts'
import { selectRecords, type LabelsOf } from './select-records.ts'
import type { SinkDriver } from './sink.ts'

const SINK_BATCH_RECORDS_DEFAULT = 5_000
const SINK_BATCH_BYTES_DEFAULT = 4 * 1024 * 1024
const SINK_BATCH_SECONDS_DEFAULT = 2
/** Files in a bucket are used for analysis, which favors fewer, larger files. */
const SINK_FILE_RECORDS_DEFAULT = 50_000
const SINK_FILE_BYTES_DEFAULT = 16 * 1024 * 1024
const SINK_FILE_SECONDS_DEFAULT = 300

/** Dependencies of every driver. */
export type DriverDependencies = {
  /** Checks every connection. */
  readonly guard: TargetGuard
  /** Read for each connection or call, so that changed Secrets apply immediately. */
  readonly secrets: SinkSecrets
  /** Name of the gateway. */
  readonly gateway: string
}

type OpenSinkOptions = DriverDependencies & { readonly labelsOf: LabelsOf }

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

/** Returns the thresholds for sending a batch. S3 files are used for analysis, so they are larger by default. */
export function batchBounds({ batch = {}, s3 }: SinkSpec): {
  readonly records: number
  readonly bytes: number
  readonly ms: number
} {
  const isFile = s3 !== undefined
  const {
    bytesMax = isFile ? SINK_FILE_BYTES_DEFAULT : SINK_BATCH_BYTES_DEFAULT,
    recordsMax = isFile ? SINK_FILE_RECORDS_DEFAULT : SINK_BATCH_RECORDS_DEFAULT,
    secondsMax = isFile ? SINK_FILE_SECONDS_DEFAULT : SINK_BATCH_SECONDS_DEFAULT,
  } = batch
  return { records: recordsMax, bytes: bytesMax, ms: secondsMax * 1_000 }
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
