import { narrowed, parseAddress } from '#shared/addresses/ip-address.ts'
import { BoundedMap } from '#shared/base/bounded-map.ts'

/** Beyond this, the oldest counts are forgotten. */
const KEYS_MAX = 100_000

/** Counts events by key, in fixed windows that start with the first event of the key. Times are in milliseconds. */
export class WindowCounts {
  readonly #windowMs: number
  readonly #counts = new BoundedMap<string, { count: number; readonly endMs: number }>(KEYS_MAX)

  constructor(windowMs: number) {
    this.#windowMs = windowMs
  }

  get(key: string, nowMs: number): number {
    const known = this.#counts.get(key)
    return known !== undefined && nowMs < known.endMs ? known.count : 0
  }

  /** Returns the new count. */
  add(key: string, nowMs: number, amount = 1): number {
    const known = this.#counts.get(key)
    if (known !== undefined && nowMs < known.endMs) return (known.count += amount)
    return this.#counts.set(key, { count: Math.max(0, amount), endMs: nowMs + this.#windowMs })
      .count
  }
}

/** What one client controls: an IPv4 address, or the /56 network that providers give to a household. */
export function clientNetwork(client: string): string {
  const address = parseAddress(client)
  return address === null ? client : narrowed(address).subarray(0, 7).join('.')
}
