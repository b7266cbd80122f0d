import { z } from 'zod'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { encodeFrame, FrameDecoder, type Frame } from '../../base/framing.ts'

// A backup is one snapshot of the replicated state in a file, in the frames that nodes exchange: a header as JSON, then the
// chunks of `snapshot-stream.ts`. Each frame has a checksum, and the snapshot knows where it ends.

const FRAME = { header: 0x48, chunk: 0x53 } as const
const FORMAT_VERSION = 1

const headerSchema = z.object({
  format: z.int(),
  /** The cluster that the backup comes from. */
  clusterId: z.string(),
  /** Name of the node that created it. */
  node: z.string(),
  revision: z.int().min(0),
  /** Config hash at `revision`. */
  hash: z.string().regex(/^[0-9a-f]{64}$/),
  /** The backup contains the log up to this entry. */
  index: z.int().min(0),
  term: z.int().min(0),
  /** The history starts after this revision. */
  compactedRevision: z.int().min(0),
  /** ISO 8601, by the clock of the node. */
  createdAt: z.iso.datetime(),
  /** Raftway version that wrote it. */
  version: z.string(),
  /** Number of definitions by kind. */
  definitions: z.record(z.string(), z.int().min(0)),
})

/** The header of a backup. */
export type BackupHeader = z.infer<typeof headerSchema>

/** Encodes the chunks of a snapshot as a backup. Produces data only as fast as the consumer reads. */
export async function* encodeBackup(
  header: Omit<BackupHeader, 'format'>,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const json = JSON.stringify({ format: FORMAT_VERSION, ...header })
  yield encodeFrame(FRAME.header, Buffer.from(json))
  for await (const chunk of chunks) yield encodeFrame(FRAME.chunk, chunk)
}

/** Decodes a backup incrementally. Throws BACKUP_DAMAGED with the position of the damage. */
export class BackupDecoder {
  readonly #frames = new FrameDecoder()
  #bytes = 0
  #header: BackupHeader | null = null

  /** Null until it was read. */
  get header(): BackupHeader | null {
    return this.#header
  }

  /** Reads the next bytes of the file. Returns the snapshot chunks that are complete now. */
  push(piece: Uint8Array): readonly Uint8Array[] {
    this.#bytes += piece.length
    const chunks: Uint8Array[] = []
    for (const { type, payload } of this.#decodeFrames(piece)) {
      if (type === FRAME.header && this.#header === null) this.#readHeader(payload)
      else if (type === FRAME.chunk && this.#header !== null) chunks.push(payload)
      else throw this.#damaged('has a part of an unexpected type')
    }
    return chunks
  }

  /** Call it at the end of the file. Throws if its last part is incomplete. */
  finish(): BackupHeader {
    if (this.#header === null || this.#frames.pendingBytes > 0) {
      throw new RaftwayError('BACKUP_DAMAGED', `the backup is truncated at byte ${this.#bytes}`)
    }
    return this.#header
  }

  #decodeFrames(piece: Uint8Array): readonly Frame[] {
    try {
      return this.#frames.push(piece)
    } catch (error) {
      throw this.#damaged(`is damaged: ${describeError(error)}`, error)
    }
  }

  #readHeader(payload: Uint8Array): void {
    // The checksum proves that this program wrote it, but possibly another version.
    const value: unknown = JSON.parse(Buffer.from(payload).toString())
    const format = z.object({ format: z.int() }).safeParse(value).data?.format
    if (format !== FORMAT_VERSION) {
      const detail = `the backup has format ${format}, this version of raftway reads ${FORMAT_VERSION}: use the version that wrote it, or a later one`
      throw new RaftwayError('BACKUP_DAMAGED', detail)
    }
    const header = headerSchema.safeParse(value)
    if (!header.success) throw this.#damaged('has an invalid header')
    this.#header = header.data
  }

  #damaged(how: string, cause?: unknown): RaftwayError {
    const detail = `the backup ${how} (before byte ${this.#bytes})`
    return new RaftwayError('BACKUP_DAMAGED', detail, { cause })
  }
}
