import { RaftwayError } from '#shared/base/errors.ts'
import type { Clock } from '../base/clock.ts'
import type { ReadState } from '../raft/raw-node.ts'

type PendingIndexRead = {
  readonly resolve: (index: number) => void
  readonly reject: (error: Error) => void
}
type Round = { readonly context: string; readonly reads: PendingIndexRead[]; requestedMs: number }

/** An unanswered round is sent again after this time, because messages may be lost. */
const RETRY_MS = 100

/**
 * Linearizable reads. Reads that arrive during a round wait for the next one, because a round only confirms reads that
 * started before it. Source: Raft thesis 6.4.
 */
export class Reads {
  readonly #clock: Clock
  readonly #query: (context: string) => void
  readonly #prefix: string
  #sequence = 0
  #round: Round | null = null
  #next: PendingIndexRead[] = []

  /** `ask` sends one ReadIndex request. Contexts start with `prefix` and are unique in the cluster. */
  constructor(clock: Clock, prefix: string, ask: (context: string) => void) {
    this.#clock = clock
    this.#prefix = prefix
    this.#query = ask
  }

  /**
   * Returns the log index that must be applied on this node before the read may be answered. Rejects with NO_LEADER on
   * timeout.
   */
  point(timeoutMs: number): Promise<number> {
    return new Promise((resolve, reject) => {
      const read: PendingIndexRead = {
        resolve: (index) => {
          cancel()
          resolve(index)
        },
        reject: (error) => {
          cancel()
          reject(error)
        },
      }
      const cancel = this.#clock.after(timeoutMs, () => {
        this.#forget(read)
        reject(new RaftwayError('NO_LEADER', `no leader confirmed the read within ${timeoutMs} ms`))
      })
      this.#next.push(read)
      if (this.#round === null) this.#begin()
    })
  }

  /** The core has confirmed a round. */
  onReadState(readState: ReadState): void {
    const round = this.#round
    if (round === null || round.context !== readState.context) return
    this.#round = null
    for (const read of round.reads) read.resolve(readState.index)
    if (this.#next.length > 0) this.#begin()
  }

  /** Repeats a round that was not answered in time. Called on every tick. */
  onTick(): void {
    const round = this.#round
    if (round === null || this.#clock.monotonic() - round.requestedMs < RETRY_MS) return
    if (round.reads.length === 0) {
      this.#round = null
      if (this.#next.length > 0) this.#begin()
      return
    }
    round.requestedMs = this.#clock.monotonic()
    this.#query(round.context)
  }

  /** Rejects all waiting reads. */
  rejectAll(error: Error): void {
    const reads = [...(this.#round?.reads ?? []), ...this.#next]
    this.#round = null
    this.#next = []
    for (const read of reads) read.reject(error)
  }

  #begin(): void {
    const context = `${this.#prefix}-${++this.#sequence}`
    this.#round = { context, reads: this.#next, requestedMs: this.#clock.monotonic() }
    this.#next = []
    this.#query(context)
  }

  #forget(read: PendingIndexRead): void {
    for (const reads of [this.#round?.reads, this.#next]) {
      const at = reads?.indexOf(read) ?? -1
      if (at !== -1) reads?.splice(at, 1)
    }
  }
}
