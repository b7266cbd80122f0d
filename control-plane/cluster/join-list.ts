import { describeError } from '#shared/base/errors.ts'
import type { HostPort, Lookup } from '../ports.ts'
import { hostPortText } from '#shared/process/options.ts'
import { FORM_CONTACTS_MAX } from '../base/peer-bounds.ts'

/** The addresses that a join list currently resolves to. */
export type Expansion = {
  /** Peer addresses as `HOST:PORT` without duplicates, by the entry that they come from. */
  readonly peers: ReadonlyMap<string, readonly string[]>
  /** Entries that could not be resolved, and why. */
  readonly failed: ReadonlyMap<string, string>
}

/** Matches `srv+NAME`, or a plain service name such as `_raftway._tcp.example.com`. */
const SERVICE = /^(?:srv\+)?(_[^:\s/]+)$|^srv\+([^:\s/]+)$/

/** The service name of an SRV entry; null for `HOST:PORT`. */
function parseSrvName(entry: string): string | null {
  const match = SERVICE.exec(entry)
  return match?.[1] ?? match?.[2] ?? null
}

/**
 * Resolves every entry of a join list. A host name resolves to all its addresses, and a service to all addresses of all its hosts.
 * Without `lookup`, each entry is used as it is. Never rejects.
 */
export async function expandJoin(
  entries: readonly string[],
  lookup: Lookup | null,
): Promise<Expansion> {
  const peers = new Map<string, readonly string[]>()
  const failed = new Map<string, string>()
  await Promise.all(
    entries.map(async (entry) => {
      try {
        const found = lookup === null ? [entry] : await lookUp(entry, lookup)
        peers.set(entry, found.slice(0, FORM_CONTACTS_MAX))
      } catch (error) {
        failed.set(entry, `it cannot be resolved: ${describeError(error)}`)
      }
    }),
  )
  return { peers, failed }
}

async function lookUp(entry: string, lookup: Lookup): Promise<readonly string[]> {
  const service = parseSrvName(entry)
  const places = service === null ? [parsePlace(entry)] : await lookup.services(service)
  const found = await Promise.allSettled(
    places.map(async ({ host, port }) => {
      const addresses = await lookup.addresses(host)
      return withoutDuplicates(addresses).map((address) => hostPortText({ host: address, port }))
    }),
  )
  const peers = found.flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
  const failure = found.find((one) => one.status === 'rejected')
  if (peers.length === 0 && failure !== undefined) throw failure.reason
  return [...new Set(peers)]
}

/** `localhost` has an IPv4 and an IPv6 address, but is one node. */
function withoutDuplicates(addresses: readonly string[]): readonly string[] {
  const isLocal = addresses.every((one) => one === '::1' || one.startsWith('127.'))
  return isLocal ? addresses.slice(0, 1) : addresses
}

/** Parses `HOST:PORT` or `[HOST]:PORT`. The options were validated before. */
function parsePlace(entry: string): HostPort {
  const at = entry.lastIndexOf(':')
  return { host: entry.slice(0, at).replace(/^\[|\]$/g, ''), port: Number(entry.slice(at + 1)) }
}
