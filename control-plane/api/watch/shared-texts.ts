import { KIND_NAMES } from '../../../shared/definitions/kinds.ts'
import { holdsSecrets } from '../../access/redact.ts'
import type { Clock } from '../../clock.ts'
import type { StateReader } from '../../ports.ts'
import { ReplayText, type ReplayBounds } from './replay-text.ts'
import { SnapshotText, type WatchView } from './snapshot-text.ts'

/** Cached text of all snapshots that watchers read. */
const SNAPSHOT_TEXT_BYTES_MAX = 64 * 1024 * 1024
/**
 * How long a text is kept after its last use. Gateways that reconnect together do not arrive at exactly the same time.
 */
const TEXT_KEPT_MS = 1_000

const SECRET_KINDS = KIND_NAMES.filter((kind) => holdsSecrets({ kind }))

/** A shared text. The caller must release it. */
export type Acquired<T> = { readonly text: T; release(): void }

type Shared<T> = {
  readonly text: T
  readonly forget: () => void
  readers: number
  endExpiry: () => void
}

/**
 * Shares the texts that watchers of a node need to catch up: one of each kind for all watchers that need it at about
 * the same time.
 */
export class SharedTexts {
  readonly #plane: { readonly state: StateReader }
  readonly #clock: Clock
  readonly #bounds: ReplayBounds
  /** Only the latest snapshot can be shared with new watchers. */
  #snapshot: Shared<SnapshotText> | null = null
  /** All snapshots whose text is kept, oldest first. Older ones are kept for the watchers that still read them. */
  readonly #kept = new Set<SnapshotText>()
  readonly #replays = new Map<WatchView, Shared<ReplayText>>()

  constructor(plane: { readonly state: StateReader }, clock: Clock, bounds: ReplayBounds) {
    this.#plane = plane
    this.#clock = clock
    this.#bounds = bounds
  }

  /** The current config, or a shared one that is not older than revision `oldest`. */
  acquireSnapshot(wanted: WatchView, oldest: number): Acquired<SnapshotText> {
    const { state } = this.#plane
    // Without secrets, all views are identical.
    const view = SECRET_KINDS.some((kind) => state.view(kind).count > 0) ? wanted : 'sealed'
    const known = this.#snapshot
    if (known !== null && known.text.revision >= oldest && known.text.view === view) {
      return this.#acquire(known)
    }
    if (known?.readers === 0) known.forget()
    const text: SnapshotText = new SnapshotText(state, view, (bytes) => this.#makeRoom(text, bytes))
    this.#kept.add(text)
    this.#snapshot = shared(text, () => this.#forgetSnapshot(text))
    return this.#acquire(this.#snapshot)
  }

  /** The changes in the history. */
  acquireReplay(view: WatchView): Acquired<ReplayText> {
    const known = this.#replays.get(view)
    if (known !== undefined) return this.#acquire(known)
    const text = new ReplayText(this.#plane.state, view, this.#bounds)
    const replay = shared(text, () => {
      if (this.#replays.get(view) === replay) this.#replays.delete(view)
    })
    this.#replays.set(view, replay)
    return this.#acquire(replay)
  }

  /** Stops sharing all current texts: the state was replaced, or the node stops. */
  forget(): void {
    this.#snapshot?.endExpiry()
    for (const text of this.#kept) this.#forgetSnapshot(text)
    for (const replay of this.#replays.values()) replay.endExpiry()
    this.#replays.clear()
  }

  #forgetSnapshot(text: SnapshotText): void {
    text.forget()
    this.#kept.delete(text)
    if (this.#snapshot?.text === text) this.#snapshot = null
  }

  /** Frees texts older than `needing` until there is free space for `bytes` more. Returns whether that succeeded. */
  #makeRoom(needing: SnapshotText, bytes: number): boolean {
    let all = bytes
    for (const { keptBytes } of this.#kept) all += keptBytes
    for (const text of this.#kept) {
      if (all <= SNAPSHOT_TEXT_BYTES_MAX || text === needing) break
      all -= text.keptBytes
      this.#forgetSnapshot(text)
    }
    return all <= SNAPSHOT_TEXT_BYTES_MAX
  }

  #acquire<T>(text: Shared<T>): Acquired<T> {
    text.readers++
    return {
      text: text.text,
      release: () => {
        text.readers--
        text.endExpiry()
        text.endExpiry = this.#clock.after(TEXT_KEPT_MS, () => {
          if (text.readers === 0) text.forget()
        })
      },
    }
  }
}

function shared<T>(text: T, forget: () => void): Shared<T> {
  return { text, forget, readers: 0, endExpiry: () => {} }
}
