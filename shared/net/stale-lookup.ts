import type { LookupAddress, LookupAllOptions } from 'node:dns'
import { BoundedMap } from '../base/bounded-map.ts'

/** How long the last addresses of a name stay in use while DNS has none for it. @limit Upstreams */
export const DNS_STALE_MS_MAX = 300_000
const NAMES_MAX = 10_000

/** `lookup` of node:dns, for all addresses of a name. */
export type LookupAll = (
  name: string,
  options: LookupAllOptions,
  callback: (error: Error | null, found: LookupAddress[]) => void,
) => void

/** Returns a lookup that repeats its last result for a name if DNS fails soon after it. `now` is monotonic, in milliseconds. After RFC 8767. */
export function withStaleAddresses(lookup: LookupAll, now: () => number): LookupAll {
  const known = new BoundedMap<string, { found: LookupAddress[]; atMs: number }>(NAMES_MAX)
  return (name, options, callback) =>
    lookup(name, options, (error, found) => {
      const key = `${name} ${options.family}`
      const last = error === null ? known.set(key, { found, atMs: now() }) : known.get(key)
      if (last === undefined || now() - last.atMs > DNS_STALE_MS_MAX) callback(error, [])
      else callback(null, last.found)
    })
}
