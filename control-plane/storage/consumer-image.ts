import { open, rename, type FileHandle } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import { ConfigHash } from '../../shared/config-hash.ts'
import { KIND_NAMES } from '../../shared/definitions/kinds.ts'
import { CONSUMERS_IN_IMAGE_MIN } from '../limits.ts'
import type { SnapshotView } from '../ports.ts'
import { Consumers } from '../state-machine/consumers.ts'
import type { ReplicatedState } from '../state-machine/state.ts'

// An image of the packed Consumers at one revision. It speeds up the start, which would otherwise read a million
// records one by one. The database stays authoritative: a damaged, outdated or foreign image is ignored.
//
//   file:   piece, piece …
//   piece:  bytes: 4 | crc32 of the rest: 4 | head as JSON, then segments of `text-store.ts`, then nothing: the end

const FORMAT = 1
const PIECE_HEAD_BYTES = 8
/** Far above the size of a segment with the largest definition. */
const PIECE_BYTES_MAX = 64 * 1024 * 1024
const PIECES_PER_SYNC = 16
/** Definitions hashed before other work may run. */
const HASHES_AT_ONCE = 200

type Head = {
  readonly format: number
  readonly revision: number
  /** `ConfigHash` over the Consumers only. */
  readonly hash: string
  readonly count: number
}

/** The Consumers at a revision, and their hash. */
export type ImageContents = {
  readonly revision: number
  readonly hash: ConfigHash
  readonly consumers: Consumers
}

/** The image file of a node. */
export class ConsumerImage {
  readonly #path: string
  /** Revision of the file; 0 if unknown. */
  #revision = 0

  constructor(path: string) {
    this.#path = path
  }

  /** Revision of the image that was last read or written; 0 if none. */
  get revision(): number {
    return this.#revision
  }

  /** Reads the image. Returns null if there is no valid one. */
  async read(): Promise<ImageContents | null> {
    const file = await open(this.#path, 'r').catch(() => null)
    if (file === null) return null
    try {
      return await this.#readFrom(file)
    } catch {
      // The database contains everything, so any error only costs time.
      return null
    } finally {
      await file.close()
    }
  }

  async #readFrom(file: FileHandle): Promise<ImageContents | null> {
    const first = await readPiece(file)
    // The checksum proves that this program wrote it.
    const head = first === null ? null : (JSON.parse(first.toString()) as Head)
    if (head?.format !== FORMAT) return null
    const consumers = new Consumers()
    for (;;) {
      const segment = await readPiece(file)
      if (segment === null) return null
      if (segment.length === 0) break
      consumers.adopt(segment)
    }
    if (consumers.count !== head.count) return null
    this.#revision = head.revision
    return { revision: head.revision, hash: ConfigHash.fromHex(head.hash), consumers }
  }

  /**
   * Writes the current Consumers of a state. `turn` lets other work run in between. `written` resolves when the
   * database has reached a revision.
   */
  write(
    state: ReplicatedState,
    turn: () => Promise<void>,
    written: (revision: number) => Promise<void>,
  ): Promise<void> {
    return this.#write(state, state.revision, turn, written)
  }

  /**
   * Writes the image for the first start of a new cluster, whose database already has this state at `revision`. Returns
   * false, without writing, if there are too few Consumers to be worth it.
   */
  async writeFirst(state: ReplicatedState, revision: number): Promise<boolean> {
    if (state.consumers.count < CONSUMERS_IN_IMAGE_MIN) return false
    const atOnce = (): Promise<void> => Promise.resolve()
    await this.#write(state, revision, atOnce, atOnce)
    return true
  }

  async #write(
    state: ReplicatedState,
    revision: number,
    turn: () => Promise<void>,
    written: (revision: number) => Promise<void>,
  ): Promise<void> {
    const { hash } = state
    const { definitions } = state.consumers
    const view = definitions.view()
    const others = KIND_NAMES.filter((kind) => kind !== 'Consumer').map((kind) => state.view(kind))
    const sum = await withoutOthers(hash, others, turn)
    const head: Head = { format: FORMAT, revision, hash: sum, count: view.count }
    const temporary = `${this.#path}.tmp`
    const file = await open(temporary, 'w')
    try {
      await writePiece(file, Buffer.from(JSON.stringify(head)))
      let unsynced = 0
      for (const segment of view.segments()) {
        await writePiece(file, segment)
        // Syncs in small steps, because the log is synced on the same disk.
        if (++unsynced % PIECES_PER_SYNC === 0) await file.datasync()
        await turn()
      }
      await writePiece(file, Buffer.alloc(0))
      await file.datasync()
    } finally {
      await file.close()
    }
    // The image must not be newer than the database: after a crash, the database might take another course.
    await written(revision)
    await rename(temporary, this.#path)
    this.#revision = revision
  }
}

/** Returns the hash of the Consumers alone, by removing the few other definitions. */
async function withoutOthers(
  hash: string,
  others: readonly SnapshotView[],
  turn: () => Promise<void>,
): Promise<string> {
  const sum = ConfigHash.fromHex(hash)
  for (const view of others) {
    for (let place = 0; place < view.count; place++) {
      sum.remove(view.textAt(place))
      if (place % HASHES_AT_ONCE === 0) await turn()
    }
  }
  return sum.toHex()
}

async function writePiece(file: FileHandle, bytes: Buffer): Promise<void> {
  const head = Buffer.alloc(PIECE_HEAD_BYTES)
  head.writeUInt32LE(bytes.length, 0)
  head.writeUInt32LE(crc32(bytes), 4)
  await file.writev([head, bytes])
}

/** Returns null if the data is damaged. */
async function readPiece(file: FileHandle): Promise<Buffer | null> {
  const head = Buffer.alloc(PIECE_HEAD_BYTES)
  await file.read(head, 0, PIECE_HEAD_BYTES)
  const length = head.readUInt32LE(0)
  if (length > PIECE_BYTES_MAX) return null
  const bytes = Buffer.allocUnsafeSlow(length)
  const { bytesRead } = await file.read(bytes, 0, length)
  return bytesRead === length && crc32(bytes) === head.readUInt32LE(4) ? bytes : null
}
