import { CONSUMERS_IN_IMAGE_MIN } from '../limits.ts'
import { RaftwayError } from '../../shared/errors.ts'
import type { Logger } from '../../shared/logger.ts'
import type { Clock } from '../clock.ts'
import type { DiskRoom } from '../ports.ts'
import type { NodeStore } from '../storage/node-store.ts'
import type { Applier } from './applier.ts'

/** How often the age of the image is checked, and how old it must be to be replaced. */
const IMAGE_CHECK_MS = 5_000
const IMAGE_REST_MS = 10 * 60_000
/** Pause between pieces of 256 KB, because the log is synced on the same disk. */
const PIECE_REST_MS = 3
/** On shutdown, the node waits at most this long until its database has reached the revision of the image. */
const STOP_MS_MAX = 1_000

/** Keeps the image of a node's Consumers recent enough to speed up the next start. Writes slowly in the background. */
export class ImageKeeper {
  readonly #options: {
    readonly store: NodeStore
    readonly space: DiskRoom
    readonly applier: Pick<Applier, 'state'>
    readonly clock: Clock
    readonly logger: Logger
  }
  readonly #stop: () => void
  #isStopped = false
  #writing: Promise<void> | null = null
  #lastMs = -Infinity
  readonly #tooLate = Promise.withResolvers<'late'>()

  constructor(options: {
    readonly store: NodeStore
    readonly space: DiskRoom
    readonly applier: Pick<Applier, 'state'>
    readonly clock: Clock
    readonly logger: Logger
  }) {
    this.#options = options
    this.#stop =
      options.store.image === null
        ? () => {}
        : options.clock.every(IMAGE_CHECK_MS, () => this.#look())
  }

  /** Finishes the running write without pauses. Writes an image if there is none. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#stop()
    if (this.#options.store.image?.revision === 0) this.#look()
    if (this.#writing === null) return
    const endWaiting = this.#options.clock.after(STOP_MS_MAX, () => this.#tooLate.resolve('late'))
    await this.#writing
    endWaiting()
  }

  #look(): void {
    const { applier, clock, space, store } = this.#options
    const { state } = applier
    const { image } = store
    if (image === null || this.#writing !== null || space.look() !== 'plenty') return
    if (state.consumers.count < CONSUMERS_IN_IMAGE_MIN || state.revision === image.revision) return
    const nowMs = clock.monotonic()
    if (image.revision > 0 && nowMs - this.#lastMs < IMAGE_REST_MS) return
    this.#lastMs = nowMs
    this.#writing = image
      .write(
        state,
        () => this.#rest(),
        (revision) => this.#written(revision),
      )
      .catch((error: unknown) => {
        this.#options.logger.warn(
          { err: error },
          'the image of Consumers was not written; the next start takes longer',
        )
      })
      .finally(() => {
        this.#writing = null
      })
  }

  #rest(): Promise<void> {
    if (this.#isStopped) return Promise.resolve()
    return new Promise((resolve) => {
      this.#options.clock.after(PIECE_REST_MS, resolve)
    })
  }

  /** A failed disk never reaches the revision. The shutdown must not wait for it. */
  async #written(revision: number): Promise<void> {
    const written = this.#options.store.written(revision).then(() => 'written' as const)
    if ((await Promise.race([written, this.#tooLate.promise])) === 'written') return
    throw new RaftwayError('STOPPING', 'the database did not reach the revision of the image')
  }
}
