import type { ErrorCode } from '#shared/base/errors.ts'
import { eventNames, REQUEST_EVENTS, type RequestEventName } from '#shared/definitions/events.ts'
import type { Exchange } from '../http/exchange.ts'
import type { RequestContext } from './context.ts'

/**
 * Event types that a worker gathers between two reports, and that wait for a subscriber. Further events are only counted.
 */
export const EVENTS_GATHERED_MAX = 1_000

/** Requests of the same client that were refused for the same reason. */
export type RequestEvent = {
  readonly event: RequestEventName
  readonly code: ErrorCode
  readonly api: string | null
  readonly route: string | null
  /** The Consumer whose credentials were sent. Null if unknown. */
  readonly consumer: string | null
  readonly credential: string | null
  /** Address of the last client. */
  readonly client: string
  readonly count: number
}

/** Events since the last call, and how many were dropped because the buffer was full. */
export type GatheredEvents = { readonly events: readonly RequestEvent[]; readonly dropped: number }

/** The events that a subscriber needs, in memory that all workers read. One bit each, in the order of `eventNames`. */
export function makeWantedEvents(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(4))
}

export function eventBit(event: ReturnType<typeof eventNames>[number]): number {
  return 1 << eventNames().indexOf(event)
}

/** The parts of a request that are used here. */
type RefusedRequest = Pick<RequestContext, 'code' | 'route'> & {
  readonly access: Pick<RequestContext['access'], 'presented'>
  readonly exchange: Pick<Exchange, 'clientAddress'>
}

const EVENT_OF_CODE: ReadonlyMap<ErrorCode, RequestEventName> = new Map(
  Object.entries(REQUEST_EVENTS).flatMap(([event, codes]) =>
    codes.map((code): [ErrorCode, RequestEventName] => [code, event as RequestEventName]),
  ),
)

/**
 * Collects the request events of one worker. Requests never wait for this: events beyond the limit are only counted.
 */
export class RequestEvents {
  readonly #wanted: Int32Array
  readonly #gathered = new Map<string, RequestEvent>()
  readonly #onDue: () => void
  #dropped = 0

  /** `onDue` is called when `drain` has something to return. */
  constructor(wanted: Int32Array, onDue = (): void => {}) {
    this.#onDue = onDue
    this.#wanted = wanted
  }

  /** Records a request that got an error response. */
  add({ access, code, route, exchange }: RefusedRequest): void {
    const { presented } = access
    const event = code === null ? undefined : EVENT_OF_CODE.get(code)
    if (code === null || event === undefined) return
    if ((Atomics.load(this.#wanted, 0) & eventBit(event)) === 0) return
    this.#onDue()
    const client = exchange.clientAddress
    const key = `${code} ${route?.name ?? ''} ${presented?.key ?? client}`
    const known = this.#gathered.get(key)
    if (known === undefined && this.#gathered.size >= EVENTS_GATHERED_MAX) {
      this.#dropped += 1
      return
    }
    this.#gathered.set(key, {
      event,
      code,
      api: route?.api ?? null,
      route: route?.name ?? null,
      consumer: presented?.consumer?.name ?? null,
      credential: presented?.credential ?? null,
      client,
      count: (known?.count ?? 0) + 1,
    })
  }

  /** Returns the events since the last call. Null if there were none. */
  drain(): GatheredEvents | null {
    if (this.#gathered.size === 0) return null
    const taken = { events: [...this.#gathered.values()], dropped: this.#dropped }
    this.#gathered.clear()
    this.#dropped = 0
    return taken
  }
}
