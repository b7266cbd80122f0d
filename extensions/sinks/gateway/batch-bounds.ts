import { toSeconds } from '#shared/text/duration.ts'
import type { SinkSpec } from '../spec.ts'

const SINK_BATCH_RECORDS_DEFAULT = 5_000
const SINK_BATCH_BYTES_DEFAULT = 4 * 1024 * 1024
const SINK_BATCH_SECONDS_DEFAULT = 2
/** Files in a bucket are used for analysis, which favors fewer, larger files. */
const SINK_FILE_RECORDS_DEFAULT = 50_000
const SINK_FILE_BYTES_DEFAULT = 16 * 1024 * 1024
const SINK_FILE_SECONDS_DEFAULT = 300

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
  } = batch
  const seconds =
    toSeconds(batch.interval) ?? (isFile ? SINK_FILE_SECONDS_DEFAULT : SINK_BATCH_SECONDS_DEFAULT)
  return { records: recordsMax, bytes: bytesMax, ms: seconds * 1_000 }
}
