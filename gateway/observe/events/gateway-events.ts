import type { EventName } from '#shared/definitions/events.ts'
import { eventBit, makeWantedEvents, type RequestEvent } from '../../request/request-events.ts'
import type { CountersEvent } from './full-counters.ts'

/** An event of this gateway's workers. */
export type GatewayEvent = RequestEvent | CountersEvent

/** `dropped`: the events of requests that a worker had no room for. */
type Listener = (events: readonly GatewayEvent[], dropped: number) => void

/** Passes the events of a gateway to subscribers. Workers collect only the events of requests that a subscriber has selected. */
export class GatewayEvents {
  /** For the workers. */
  readonly wanted = makeWantedEvents()
  /** The bits of the selected events. */
  readonly #subscribers = new Map<Listener, number>()

  /** Returns a function that replaces the selection, which is empty at first. The listener may also get other events, and must not throw. */
  subscribe(listener: Listener): (events: Iterable<EventName>) => void {
    this.#subscribers.set(listener, 0)
    return (events) => {
      this.#subscribers.set(listener, combine(Array.from(events, eventBit)))
      Atomics.store(this.wanted, 0, combine([...this.#subscribers.values()]))
    }
  }

  publish(events: readonly GatewayEvent[], dropped = 0): void {
    for (const listener of this.#subscribers.keys()) listener(events, dropped)
  }
}

function combine(bits: readonly number[]): number {
  return bits.reduce((sum, bit) => sum | bit, 0)
}
