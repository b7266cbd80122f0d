import type { SinkSpec } from '../../../shared/definitions/sinks/sink.ts'
import type { Attempt, Batch, Batches, BatchSender } from '../delivery/batch.ts'
import type { Gather } from '../delivery/delivery.ts'
import { batchBounds, openSink } from './open-sink.ts'
import { narrowBatch } from './select-records.ts'

/** Sends to a Sink according to its current definition. */
export class SinkDestination implements BatchSender {
  readonly #parts: Parameters<typeof openSink>[1]
  warning: string | null = null
  #spec: SinkSpec
  #sender: Promise<BatchSender> | null = null

  constructor(spec: SinkSpec, parts: Parameters<typeof openSink>[1]) {
    this.#spec = spec
    this.#parts = parts
  }

  get gather(): Gather {
    return batchBounds(this.#spec)
  }

  /** Applies a new definition. A batch in flight may be sent again. */
  change(spec: SinkSpec): void {
    if (JSON.stringify(spec) === JSON.stringify(this.#spec)) return
    this.#spec = spec
    void this.close()
  }

  narrow(batch: Batch): Batch | null {
    const { only } = this.#spec
    return only === undefined ? batch : narrowBatch(batch, only, this.#parts.labelsOf)
  }

  async send(batches: Batches, attempt: Attempt): Promise<void> {
    this.#sender ??= openSink(this.#spec, this.#parts)
    const opening = this.#sender
    try {
      const sender = await opening
      await sender.send(batches, attempt)
      this.warning = sender.warning ?? null
    } catch (error) {
      // Retry a type whose library is missing: an operator may install it.
      if (this.#sender === opening) await opening.catch(() => (this.#sender = null))
      throw error
    }
  }

  /** Never rejects. */
  async close(): Promise<void> {
    const sender = this.#sender
    this.#sender = null
    await sender?.then(
      (opened) => opened.close(),
      () => {},
    )
  }
}
