import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { NodeAddress } from '../../ports.ts'
import { BackupDecoder, type BackupHeader } from './backup-format.ts'
import { parseKind, parseKeyNumber, SECTION } from '../keys.ts'
import { isWhole, SEAL_BYTES } from '../seal.ts'
import { SnapshotDecoder, type SnapshotRecord } from '../snapshots/snapshot-stream.ts'

/** The contents of a backup, counted while reading and not taken from its header. */
export type BackupContents = {
  readonly header: BackupHeader
  readonly bytes: number
  /** Number of definitions by kind. */
  readonly definitions: Readonly<Record<string, number>>
  /** First and last revision of its history; null if there is none. */
  readonly history: { readonly from: number; readonly to: number } | null
  readonly idempotencyKeys: number
  readonly members: readonly NodeAddress[]
}

/**
 * Verifies a backup while it is read: every frame, every record, the config hash, and that nothing is missing. Throws
 * BACKUP_DAMAGED with the position. Keeps nothing in memory, whatever the size.
 */
export class BackupCheck {
  readonly #file = new BackupDecoder()
  readonly #hash = new ConfigHash()
  readonly #definitions = new Map<string, number>()
  readonly #members: NodeAddress[] = []
  #snapshot: SnapshotDecoder | null = null
  #history: { from: number; to: number } | null = null
  #idempotencyKeys = 0
  #bytes = 0

  /** Null until it was read. */
  get header(): BackupHeader | null {
    return this.#file.header
  }

  /** Reads the next bytes. Returns the snapshot chunks that were verified. */
  push(piece: Uint8Array): readonly Uint8Array[] {
    this.#bytes += piece.length
    const chunks = this.#file.push(piece)
    const { header } = this.#file
    if (header === null) return chunks
    this.#snapshot ??= new SnapshotDecoder(header)
    for (const chunk of chunks) {
      for (const record of this.#decode(this.#snapshot, chunk)) this.#consumeFrame(record)
    }
    return chunks
  }

  /** Call it after the last bytes. */
  finish(): BackupContents {
    const header = this.#file.finish()
    if (this.#snapshot?.isComplete !== true)
      throw damaged(`its snapshot ends too early, at byte ${this.#bytes}`)
    if (this.#hash.toHex() !== header.hash) {
      throw damaged(`its definitions do not match the hash of revision ${header.revision}`)
    }
    return {
      header,
      bytes: this.#bytes,
      definitions: Object.fromEntries(this.#definitions),
      history: this.#history,
      idempotencyKeys: this.#idempotencyKeys,
      members: this.#members,
    }
  }

  #decode(decoder: SnapshotDecoder, chunk: Uint8Array): readonly SnapshotRecord[] {
    try {
      return decoder.push(chunk)
    } catch (error) {
      throw new RaftwayError('BACKUP_DAMAGED', `the backup is damaged before byte ${this.#bytes}`, {
        cause: error,
      })
    }
  }

  #consumeFrame({ name, value }: SnapshotRecord): void {
    if (!isWhole(name, value)) {
      throw damaged(`${name.toString('latin1')}, before byte ${this.#bytes}, is damaged`)
    }
    const payload = value.subarray(SEAL_BYTES)
    switch (name[0]) {
      case SECTION.definitions: {
        const kind = parseKind(name)
        this.#hash.add(payload)
        this.#definitions.set(kind, (this.#definitions.get(kind) ?? 0) + 1)
        break
      }
      case SECTION.history: {
        const revision = Number(name.readBigUInt64BE(1))
        this.#history = { from: this.#history?.from ?? revision, to: revision }
        break
      }
      case SECTION.idempotency:
        this.#idempotencyKeys++
        break
      case SECTION.members:
        // The checksum proves that this program wrote it.
        this.#members.push({
          ...(JSON.parse(payload.toString()) as NodeAddress),
          id: parseKeyNumber(name),
        })
        break
      default:
    }
  }
}

function damaged(how: string): RaftwayError {
  return new RaftwayError('BACKUP_DAMAGED', `the backup is damaged: ${how}`)
}
