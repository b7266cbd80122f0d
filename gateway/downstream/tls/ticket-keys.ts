import { randomFillSync } from 'node:crypto'

/** Size of Node's `ticketKeys`: the name of the key, with which its tickets start, then two secret keys. */
const KEY_BYTES = 48
const TICKET_NAME_BYTES = 16
/** A change counter, odd during a change. Then the newest key and the previous one. */
const COUNT_BYTES = 4
const MEMORY_BYTES = COUNT_BYTES + 2 * KEY_BYTES

/** Memory that all workers of a gateway share. */
export type TicketMemory = SharedArrayBuffer

/** Creates the keys for TLS session tickets and rotates them. Belongs to the supervisor. */
export class TicketKeyMaker {
  readonly memory: TicketMemory = new SharedArrayBuffer(MEMORY_BYTES)
  readonly #count = new Int32Array(this.memory, 0, 1)
  readonly #timer: NodeJS.Timeout

  constructor(periodMs: number) {
    // Rotate twice, so that the previous key is random too. With a known key anyone could forge tickets.
    this.rotate()
    this.rotate()
    this.#timer = setInterval(() => this.rotate(), periodMs)
    this.#timer.unref()
  }

  /** Creates a new key for new tickets. Tickets of the previous key stay valid, older ones do not. */
  rotate(): void {
    const keys = new Uint8Array(this.memory, COUNT_BYTES)
    Atomics.add(this.#count, 0, 1)
    keys.copyWithin(KEY_BYTES, 0, KEY_BYTES)
    const made = new Uint8Array(KEY_BYTES)
    randomFillSync(made)
    keys.set(made)
    Atomics.add(this.#count, 0, 1)
  }

  stop(): void {
    clearInterval(this.#timer)
  }
}

/** A worker's view of the ticket keys. */
export class TicketKeys {
  readonly #memory: TicketMemory
  readonly #count: Int32Array
  #seen = -1
  #newest: Buffer = Buffer.alloc(0)
  #previous: Buffer = Buffer.alloc(0)

  constructor(memory: TicketMemory) {
    this.#memory = memory
    this.#count = new Int32Array(memory, 0, 1)
  }

  /** The newest key. Returns the same object until the key changes. */
  get newest(): Buffer {
    this.#refresh()
    return this.#newest
  }

  /**
   * Returns the key that a ticket was issued with, by the key name at its start. Without a ticket, or for an unknown one, the newest key.
   */
  keyFor(ticket: Uint8Array | null): Buffer {
    this.#refresh()
    if (ticket === null) return this.#newest
    const name = this.#previous.subarray(0, TICKET_NAME_BYTES)
    return name.equals(ticket.subarray(0, TICKET_NAME_BYTES)) ? this.#previous : this.#newest
  }

  /** Whether tickets of this key are still valid. */
  isKnown(key: Buffer): boolean {
    this.#refresh()
    return key === this.#newest || key === this.#previous
  }

  #refresh(): void {
    let count = Atomics.load(this.#count, 0)
    if (count === this.#seen) return
    for (;;) {
      const keys = Buffer.from(new Uint8Array(this.#memory, COUNT_BYTES))
      const after = Atomics.load(this.#count, 0)
      // A change takes microseconds, so it has finished by the next read.
      if (after === count && (count & 1) === 0) {
        this.#install(keys)
        this.#seen = count
        return
      }
      count = after
    }
  }

  #install(keys: Buffer): void {
    const newest = keys.subarray(0, KEY_BYTES)
    const previous = keys.subarray(KEY_BYTES)
    this.#previous = [this.#newest, this.#previous].find((old) => old.equals(previous)) ?? previous
    this.#newest = newest
  }
}
