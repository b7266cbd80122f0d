import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type { AdoptionOutcome, AdoptionRequest } from './adoption-request.ts'

type Tell = (message: {
  readonly type: 'adopt'
  readonly request: AdoptionRequest
  readonly port: MessagePort
}) => void

/** Asks the supervisor, who adopts keys for all workers. */
export class Adoptions {
  readonly #tell: Tell

  constructor(tell: Tell) {
    this.#tell = tell
  }

  /** Never rejects. */
  adopt(request: AdoptionRequest): Promise<AdoptionOutcome> {
    const { port1, port2 } = new MessageChannel()
    const { promise, resolve } = Promise.withResolvers<AdoptionOutcome>()
    port1.once('message', resolve)
    // Closed without a message: the supervisor is stopping.
    port1.once('close', () => resolve('unavailable'))
    this.#tell({ type: 'adopt', request, port: port2 })
    return promise
  }
}
