import { lookup as lookupBySystem } from 'node:dns'
import { promises as dns } from 'node:dns'
import { isIP } from 'node:net'
import type { Lookup } from '../ports.ts'

const DNS_QUERY_MS_MAX = 1_000
const DNS_TRIES = 2

/**
 * Resolves hosts like the system does, including the hosts file, and services through its DNS servers. With `server` (`HOST:PORT`),
 * that DNS server is queried first.
 */
export function systemLookup(server: string | null): Lookup {
  const resolver = new dns.Resolver({ timeout: DNS_QUERY_MS_MAX, tries: DNS_TRIES })
  if (server !== null) resolver.setServers([server])
  return {
    async addresses(host) {
      if (isIP(host) !== 0) return [host]
      const requested = server === null ? [] : await queryBothFamilies(resolver, host)
      return requested.length > 0 ? requested : querySystem(host)
    },
    async services(name) {
      const records = await resolver.resolveSrv(name)
      return records.map(({ name: host, port }) => ({ host, port }))
    },
  }
}

/** Returns an empty list if the server returns no address. The system resolver may still find one. */
async function queryBothFamilies(resolver: dns.Resolver, host: string): Promise<readonly string[]> {
  const responses = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)])
  return responses.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []))
}

function querySystem(host: string): Promise<readonly string[]> {
  return new Promise((resolve, reject) => {
    lookupBySystem(host, { all: true }, (error, found) => {
      if (error === null) resolve(found.map(({ address }) => address))
      else reject(error)
    })
  })
}
