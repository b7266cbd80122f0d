import type { Definition } from '#shared/definitions/kinds.ts'
import { nextTurn, type Clock } from '../../base/clock.ts'
import type { HistoryRecord } from '../../ports.ts'
import type { Disk } from '../disk.ts'
import {
  resolveForgottenRevision,
  readConfigAt,
  readHistory,
  readDefinitionHistory,
  readOldest,
  readOperatorRevision,
  readSurplus,
  type HistoryFilter,
  type HistoryLocation,
} from './history.ts'
import { SECTION, sectionRange } from '../keys.ts'
import type { HistoryCut, RevisionAge } from './retention.ts'
import type { StateStore } from '../state-store.ts'

type Config = { readonly revision: number; view(): Iterable<Definition> }

/** Definitions parsed between two turns of the event loop, which takes a few milliseconds. */
const DEFINITIONS_AT_ONCE = 1_000

/** Reads the history of revisions from disk. Each read waits for all earlier writes. */
export class HistoryReader {
  readonly #disk: Disk
  readonly #state: StateStore
  readonly #clock: Pick<Clock, 'defer'>

  constructor(disk: Disk, state: StateStore, clock: Pick<Clock, 'defer'>) {
    this.#disk = disk
    this.#state = state
    this.#clock = clock
  }

  /** Revisions after < revision ≤ upTo, ascending. Rejects with REVISION_COMPACTED. */
  history(range: {
    readonly after: number
    readonly upTo: number
    readonly limit: number
  }): Promise<HistoryRecord[]> {
    return this.#inHistory((place) => readHistory(place, range))
  }

  /** Revisions, newest first, optionally only those of a kind or a definition. */
  readHistory(filter: HistoryFilter): Promise<HistoryRecord[]> {
    return this.#inHistory((place) => readDefinitionHistory(place, filter))
  }

  /**
   * All definitions at a revision, ordered by kind and name. `current` is the current state. Its view is taken immediately, and the
   * disk must catch up with it first. Rejects with REVISION_COMPACTED or REVISION_NOT_FOUND.
   */
  async configAt(revision: number, current: Config): Promise<Definition[]> {
    const now = { revision: current.revision, definitions: [] as Definition[] }
    for (const definition of current.view()) {
      if (now.definitions.push(definition) % DEFINITIONS_AT_ONCE === 0) await nextTurn(this.#clock)
    }
    await this.#state.written(now.revision)
    return this.#inHistory((place) => readConfigAt(place, revision, now))
  }

  /** The oldest available revisions with their times, ascending, up to `upTo`. */
  oldestRevisions(range: {
    readonly upTo: number
    readonly limit: number
  }): Promise<RevisionAge[]> {
    return this.#inHistory((place) => readOldest(place, range))
  }

  /** The newest revision of an operator that has `later` such revisions after it, or the last one that was deleted. */
  operatorRevision(later: number): Promise<number> {
    return this.#inHistory((place) => readOperatorRevision(place, later))
  }

  /** What must be deleted so that the rest fits into `bytesMax`. */
  surplus(bytesMax: number): Promise<HistoryCut> {
    return this.#inHistory((place) => readSurplus(place, bytesMax))
  }

  historyBytes(): Promise<number> {
    return this.#disk.approximateBytes(sectionRange(this.#state.generation, SECTION.history))
  }

  /** Reads from a snapshot, so that history that is compacted or replaced in the meantime stays readable. */
  async #inHistory<T>(read: (place: HistoryLocation) => Promise<T>): Promise<T> {
    await this.#state.settled()
    await this.#disk.settled()
    const { mark, generation } = this.#state
    const { revision, compactedRevision } = mark
    const range = { revision, compactedRevision, forgottenRevision: resolveForgottenRevision(mark) }
    const snapshot = this.#disk.snapshot()
    try {
      return await read({ disk: this.#disk, snapshot, generation, ...range })
    } finally {
      await snapshot.close()
    }
  }
}
