import { nextTurn, type Clock } from '../clock.ts'
import { ROUTES_AT_ONCE } from '../state-machine/state.ts'
import type { Applier } from './applier.ts'
import { inSlices } from './slices.ts'

/**
 * How long changes are collected. Several changes of one definition are then compiled once. Compiling after half a
 * second took an eighth of a follower's time per write.
 */
const GATHER_MS = 5_000
/** Compile earlier if this many definitions wait. The first write of a new leader waits for them, about 40 ms. */
const GATHERED_MAX = 4_096

/**
 * Updates the routing table of a node that does not plan writes. Runs in the background, so that a large transaction
 * does not block the node. Readers of the table always get a complete one.
 */
export class TableCompiler {
  readonly #clock: Clock
  readonly #applier: Applier
  readonly #onError: (error: unknown) => void
  #isRunning = false
  /** Cancels the wait for more changes; null if nothing waits. */
  #cancel: (() => void) | null = null

  constructor(
    { clock, applier }: { readonly clock: Clock; readonly applier: Applier },
    onError: (error: unknown) => void,
  ) {
    this.#clock = clock
    this.#applier = applier
    this.#onError = onError
  }

  /** Call it when there may be changes to compile. */
  wake(): void {
    if (this.#isRunning) return
    this.#cancel ??= this.#clock.after(GATHER_MS, () => this.#run())
    if (this.#applier.state.uncompiledCount >= GATHERED_MAX) this.#run()
  }

  #run(): void {
    this.#cancel?.()
    this.#cancel = null
    this.#isRunning = true
    // The turn that applied a large write has already run long enough.
    nextTurn(this.#clock)
      .then(() => inSlices(this.#clock, this.#compile()))
      .catch(this.#onError)
      .finally(() => {
        this.#isRunning = false
      })
  }

  *#compile(): Generator<undefined, void> {
    while (this.#applier.state.compileSome(ROUTES_AT_ONCE) > 0) yield
  }
}
