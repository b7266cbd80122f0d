import { deflateRawSync } from 'node:zlib'
import { redact, type MarkOfHash } from '../../access/redact.ts'
import type { LinkLine } from '#shared/protocols/link-protocol.ts'
import { createHashRedactor } from '../../access/shown-hashes.ts'
import type { SnapshotView, StateReader } from '../../ports.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { detachBytes } from '#shared/base/detach.ts'

/**
 * What a watcher may see. `sealed`: everything that is hashed, with sealed secrets, for gateways. The other views only
 * show that a secret exists, and differ in whether they show the hashes of keys and passwords.
 */
export type WatchView = 'sealed' | 'with-hashes' | 'without-hashes'

/** The function that redacts hashes in a view; null if hashes are shown. */
export function markFor(view: WatchView, state: Pick<StateReader, 'access'>): MarkOfHash | null {
  return view === 'without-hashes' ? createHashRedactor(state.access) : null
}

/** Returns the current config of the cluster or of a group. Later writes do not affect the result. */
export type SnapshotSource = () => {
  readonly revision: number
  readonly hash: string
  readonly definitions: Pick<SnapshotView, 'count' | 'textAt'>
}

/** How a chunk is written: as its lines, or as one `packed` line of a link. */
export type PieceForm = 'plain' | 'packed'

/** Text encoded before other work may run. */
const CHUNK_CHARS = 64 * 1024
/** Shorter text does not become smaller by packing. */
const PACKED_CHARS_MIN = 1024

/**
 * A consistent snapshot of the config as `definition` lines, encoded on demand. While several watchers use it, the text
 * is kept: a hundred gateways that start together cause one encoding.
 */
export class SnapshotText {
  readonly view: WatchView
  readonly revision: number
  readonly hash: string
  readonly count: number
  readonly #definitions: Pick<SnapshotView, 'count' | 'textAt'>
  readonly #mark: MarkOfHash | null
  /** Index after the last definition of each chunk, identical for all readers. */
  readonly #ends: number[] = []
  #kept: Record<PieceForm, (Buffer | undefined)[]> | null = { plain: [], packed: [] }
  #keptBytes = 0
  readonly #mayKeep: (bytes: number) => boolean

  /** `mayKeep` returns whether there is free space for that many more bytes. */
  constructor(
    config: ReturnType<SnapshotSource>,
    view: WatchView,
    mark: MarkOfHash | null,
    mayKeep: (bytes: number) => boolean,
  ) {
    this.#mayKeep = mayKeep
    this.view = view
    this.revision = config.revision
    this.hash = config.hash
    this.#definitions = config.definitions
    this.#mark = mark
    this.count = this.#definitions.count
  }

  get keptBytes(): number {
    return this.#keptBytes
  }

  /** Returns chunk number `at`, or null after the last one. Chunks must be read in order. */
  piece(at: number, form: PieceForm): Buffer | null {
    const kept = this.#kept?.[form][at]
    if (kept !== undefined) return kept
    const start = at === 0 ? 0 : (this.#ends[at - 1] ?? this.count)
    if (start >= this.count) return null
    let text = ''
    let end = start
    while (end < this.count && text.length < CHUNK_CHARS) {
      text += encodeLine(this.#textAt(end))
      end++
    }
    this.#ends[at] = end
    const isPacked = form === 'packed' && text.length >= PACKED_CHARS_MIN
    const piece = detachBytes(isPacked ? encodePackedLine(text) : text)
    this.#keep(at, form, piece)
    return piece
  }

  /** Frees the text. Remaining readers encode it themselves. */
  forget(): void {
    this.#kept = null
    this.#keptBytes = 0
  }

  #textAt(place: number): string {
    const text = this.#definitions.textAt(place)
    if (this.view === 'sealed') return text
    return JSON.stringify(redact(JSON.parse(text) as Definition, this.#mark)) // It was checked before it was written.
  }

  #keep(at: number, form: PieceForm, piece: Buffer): void {
    if (this.#kept === null || !this.#mayKeep(piece.length)) return
    this.#kept[form][at] = piece
    this.#keptBytes += piece.length
  }
}

/** Definitions are similar, so even the fastest compression level removes most of their bytes. */
function encodePackedLine(text: string): string {
  const body = deflateRawSync(text, { level: 1 }).toString('base64')
  return `${JSON.stringify({ link: 'packed', body } satisfies LinkLine)}\n`
}

function encodeLine(definition: string): string {
  return `{"type":"definition","definition":${definition}}\n`
}
