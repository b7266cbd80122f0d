import type * as S3 from '@aws-sdk/client-s3'
import { RaftwayError } from '#shared/base/errors.ts'
import { BackupCheck } from '#control-plane/storage/backup/backup-contents.ts'
import { openS3, type OpenedS3 } from '#control-plane/storage/backup/s3-client.ts'
import { readS3Address } from '#control-plane/storage/backup/s3-address.ts'
import type { BackupDestination } from './destination.ts'

/** Every part but the last must be at least 5 MiB. An upload has at most 10,000 parts. */
const PART_BYTES = 16 * 1024 * 1024
/** Timeout for one call, such as the upload of a part. */
const CALL_MS_MAX = 120_000
const ABORT_MS_MAX = 2_000

/**
 * Backups in an S3 bucket. Endpoint, region and credentials come from the standard AWS environment variables. Loads the client on the
 * first call. Throws INVALID_REQUEST for a bad address.
 */
export function backupBucket(text: string): BackupDestination {
  const address = readS3Address(text)
  const { bucket: Bucket, key } = address
  const prefix = key === '' ? '' : `${key}/`
  return {
    name: `s3://${Bucket}/${key}`,
    isOfCluster: true,
    async names(signal) {
      const { s3, client } = await openS3(address)
      const names: string[] = []
      for await (const { Contents = [] } of s3.paginateListObjectsV2(
        { client },
        { Bucket, Prefix: `${prefix}raftway-` },
        within(signal),
      )) {
        names.push(...Contents.map(({ Key = '' }) => Key.slice(prefix.length)))
      }
      return names
    },
    async save(name, pieces, signal) {
      const { s3, client } = await openS3(address)
      const object = { Bucket, Key: `${prefix}${name}` }
      const check = new BackupCheck()
      const upload = new Upload(object, { s3, client, signal })
      try {
        for await (const piece of pieces) {
          check.push(piece)
          await upload.write(piece)
        }
        const contents = check.finish()
        await upload.finish()
        const { ContentLength } = await client.send(
          new s3.HeadObjectCommand(object),
          within(signal),
        )
        if (ContentLength === contents.bytes) return contents
        const detail = `${this.name}/${name} has ${ContentLength} bytes instead of ${contents.bytes}`
        throw new RaftwayError('BACKUP_DAMAGED', detail)
      } catch (error) {
        await upload.abort()
        throw error
      }
    },
    async remove(name, signal) {
      const { s3, client } = await openS3(address)
      const object = { Bucket, Key: `${prefix}${name}` }
      await client.send(new s3.DeleteObjectCommand(object), within(signal))
    },
  }
}

/** Time limit for one call, including retries. */
function within(signal: AbortSignal): { readonly abortSignal: AbortSignal } {
  return { abortSignal: AbortSignal.any([signal, AbortSignal.timeout(CALL_MS_MAX)]) }
}

type S3Object = { readonly Bucket: string; readonly Key: string }

/**
 * Uploads an object of unknown length in parts. The object appears when it is complete. The server compares each part
 * with its checksum.
 */
class Upload {
  readonly #object: S3Object
  readonly #connection: OpenedS3 & { readonly signal: AbortSignal }
  #id: string | undefined
  #pieces: Uint8Array[] = []
  #bytes = 0
  readonly #parts: S3.CompletedPart[] = []

  constructor(object: S3Object, connection: OpenedS3 & { readonly signal: AbortSignal }) {
    this.#object = object
    this.#connection = connection
  }

  async write(piece: Uint8Array): Promise<void> {
    this.#pieces.push(piece)
    this.#bytes += piece.length
    if (this.#bytes >= PART_BYTES) await this.#send()
  }

  async finish(): Promise<void> {
    const { s3, client, signal } = this.#connection
    if (this.#bytes > 0) await this.#send()
    const upload = { ...this.#object, UploadId: this.#id, MultipartUpload: { Parts: this.#parts } }
    await client.send(new s3.CompleteMultipartUploadCommand(upload), within(signal))
    this.#id = undefined
  }

  /** Deletes the uploaded parts of an unfinished object. Never rejects. */
  async abort(): Promise<void> {
    if (this.#id === undefined) return
    const { s3, client } = this.#connection
    const upload = { ...this.#object, UploadId: this.#id }
    const soon = { abortSignal: AbortSignal.timeout(ABORT_MS_MAX) }
    // The original error is the one to report.
    await client.send(new s3.AbortMultipartUploadCommand(upload), soon).catch(() => {})
  }

  async #send(): Promise<void> {
    const { s3, client, signal } = this.#connection
    const Body = Buffer.concat(this.#pieces)
    this.#pieces = []
    this.#bytes = 0
    const ChecksumAlgorithm = 'CRC32'
    if (this.#id === undefined) {
      const begin = new s3.CreateMultipartUploadCommand({ ...this.#object, ChecksumAlgorithm })
      this.#id = (await client.send(begin, within(signal))).UploadId
    }
    const PartNumber = this.#parts.length + 1
    const part = {
      ...this.#object,
      UploadId: this.#id,
      PartNumber,
      Body,
      ChecksumAlgorithm,
    } as const
    const { ETag, ChecksumCRC32 } = await client.send(
      new s3.UploadPartCommand(part),
      within(signal),
    )
    this.#parts.push({ PartNumber, ETag, ChecksumCRC32 })
  }
}
