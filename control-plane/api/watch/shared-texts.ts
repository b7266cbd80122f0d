import { lazy } from '#shared/base/lazy.ts'
import { kindNames } from '#shared/definitions/kinds.ts'
import { holdsSecrets } from '../../access/redact.ts'
import type { Clock } from '../../base/clock.ts'
import type { StateReader } from '../../ports.ts'
import { ReplayText, type ReplayBounds } from './replay-text.ts'
import { SnapshotText, type WatchView, type SnapshotSource, markFor } from './snapshot-text.ts'

/** Cached text of all snapshots that watchers read. */
const SNAPSHOT_TEXT_BYTES_MAX = 64 * 1024 * 1024
/**
 * How long a text is kept after its last use. Gateways that reconnect together do not arrive at exactly the same time.
 */
const TEXT_KEPT_MS = 1_000

const secretKinds = lazy(() => kindNames().filter((kind) => holdsSecrets({ kind })))

/** A shared text. The caller must release it. */
export type TextLease<T> = { readonly text: T; release(): void }

type SharedEntry<T> = {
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
  /** Only the latest snapshot of each source can be shared with new watchers. */
  readonly #snapshots = new Map<SnapshotSource, SharedEntry<SnapshotText>>()
  /** All snapshots whose text is kept, oldest first. Older ones are kept for the watchers that still read them. */
  readonly #kept = new Map<SnapshotText, SnapshotSource>()
  #keptBytes = 0
  readonly #replays = new Map<WatchView, SharedEntry<ReplayText>>()

  constructor(plane: { readonly state: StateReader }, clock: Clock, bounds: ReplayBounds) {
    this.#plane = plane
    this.#clock = clock
    this.#bounds = bounds
  }

  readonly #cluster: SnapshotSource = () => {
    const { state } = this.#plane
    return { revision: state.revision, hash: state.hash, definitions: state.view() }
  }

  /** The current config of a source, or a shared one that is not older than revision `oldest`. */
  acquireSnapshot(
    wanted: WatchView,
    oldest: number,
    source = this.#cluster,
  ): TextLease<SnapshotText> {
    const { state } = this.#plane
    // Without secrets, all views are identical.
    const view = secretKinds().some((kind) => state.view(kind).count > 0) ? wanted : 'sealed'
    const known = this.#snapshots.get(source)
    if (known !== undefined && known.text.revision >= oldest && known.text.view === view) {
      return this.#acquire(known)
    }
    if (known?.readers === 0) known.forget()
    const text: SnapshotText = new SnapshotText(source(), view, markFor(view, state), (bytes) =>
      this.#makeRoom(text, bytes),
    )
    const snapshot = shared(text, () => this.#forgetSnapshot(text))
    this.#kept.set(text, source)
    this.#snapshots.set(source, snapshot)
    return this.#acquire(snapshot)
  }

  /** The changes in the history. */
  acquireReplay(view: WatchView): TextLease<ReplayText> {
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
    for (const snapshot of this.#snapshots.values()) snapshot.endExpiry()
    for (const text of this.#kept.keys()) this.#forgetSnapshot(text)
    for (const replay of this.#replays.values()) replay.endExpiry()
    this.#replays.clear()
  }

  #forgetSnapshot(text: SnapshotText): void {
    const source = this.#kept.get(text)
    this.#keptBytes -= text.keptBytes
    text.forget()
    this.#kept.delete(text)
    if (source !== undefined && this.#snapshots.get(source)?.text === text)
      this.#snapshots.delete(source)
  }

  /** Frees texts older than `needing` until there is free space for `bytes` more. Returns whether it reserved them. */
  #makeRoom(needing: SnapshotText, bytes: number): boolean {
    const fits = (): boolean => this.#keptBytes + bytes <= SNAPSHOT_TEXT_BYTES_MAX
    for (const text of this.#kept.keys()) {
      if (fits() || text === needing) break
      this.#forgetSnapshot(text)
    }
    if (!fits()) return false
    this.#keptBytes += bytes
    return true
  }

  #acquire<T>(text: SharedEntry<T>): TextLease<T> {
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

function shared<T>(text: T, forget: () => void): SharedEntry<T> {
  return { text, forget, readers: 0, endExpiry: () => {} }
}
