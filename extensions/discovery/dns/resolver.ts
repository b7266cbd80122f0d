import { readFile } from 'node:fs/promises'
import { isIP } from 'node:net'
import { DnsClient } from './dns-client.ts'
import {
  bestServices,
  joinOutcomes,
  type DnsOutcome,
  type DnsService,
  type DnsType,
} from './dns-answer.ts'
import { searchNames, parseResolvConf, type DnsServer, type ResolvConf } from './resolv-conf.ts'

/** How long the hosts file is cached. */
const HOSTS_FILE_MS = 5_000

/** The wanted address family. */
export type Family = 'any' | 'ipv4' | 'ipv6'

export type ResolverOptions = {
  /** Replaces the servers of resolv.conf. Null: use those. */
  readonly server: DnsServer | null
  /** The system's resolver files, replaceable in tests. */
  readonly resolvConf?: string
  readonly hosts?: string
}

/**
 * Resolves names as the system does: first the hosts file, then the servers and search domains of resolv.conf. Both
 * files are read for each lookup, so changes need no restart.
 */
export class Resolver {
  readonly #server: DnsServer | null
  readonly #resolvConf: string
  readonly #hosts: string

  constructor(options: ResolverOptions) {
    this.#server = options.server
    this.#resolvConf = options.resolvConf ?? '/etc/resolv.conf'
    this.#hosts = options.hosts ?? '/etc/hosts'
  }

  /** Returns every address of a host. Never rejects. */
  async addresses(name: string, family: Family, signal: AbortSignal): Promise<DnsOutcome<string>> {
    if (isIP(name) !== 0) return { type: 'found', found: [name], ttlMs: HOSTS_FILE_MS }
    const known = parseHosts(await readOptionalFile(this.#hosts)).get(
      name.toLowerCase().replace(/\.$/, ''),
    )
    const fitting = known?.filter((address) => fits(address, family)) ?? []
    if (fitting.length > 0) return { type: 'found', found: fitting, ttlMs: HOSTS_FILE_MS }
    const types: readonly DnsType[] =
      family === 'any' ? ['A', 'AAAA'] : family === 'ipv4' ? ['A'] : ['AAAA']
    return this.#queryInOrder(name, async (client, whole) => {
      const requested = types.map((type) => client.query({ name: whole, type }, signal))
      // A and AAAA records are addresses as text.
      return joinOutcomes((await Promise.all(requested)) as DnsOutcome<string>[])
    })
  }

  /** Returns the SRV services of a name with the best priority. Never rejects. */
  async services(name: string, signal: AbortSignal): Promise<DnsOutcome<DnsService>> {
    const outcome = await this.#queryInOrder(
      name,
      // The decoder gives every SRV record this shape.
      async (client, whole) =>
        (await client.query({ name: whole, type: 'SRV' }, signal)) as DnsOutcome<DnsService>,
    )
    if (outcome.type !== 'found') return outcome
    const best = bestServices(outcome.found)
    const { ttlMs } = outcome
    return best.length === 0 ? { type: 'nothing', ttlMs } : { type: 'found', found: best, ttlMs }
  }

  /**
   * Returns the first result that is not empty. A failed server ends the search: the next name might give a wrong
   * result.
   */
  async #queryInOrder<T>(
    name: string,
    ask: (client: DnsClient, whole: string) => Promise<DnsOutcome<T>>,
  ): Promise<DnsOutcome<T>> {
    const conf: ResolvConf = parseResolvConf(await readOptionalFile(this.#resolvConf))
    const servers = this.#server === null ? conf.servers : [this.#server]
    const client = new DnsClient({ ...conf, servers })
    let last: DnsOutcome<T> = { type: 'failed', reason: 'no name to resolve' }
    for (const whole of searchNames(name, conf)) {
      last = await ask(client, whole)
      if (last.type !== 'nothing') return last
    }
    return last
  }
}

function fits(address: string, family: Family): boolean {
  return family === 'any' || (isIP(address) === 6) === (family === 'ipv6')
}

/** Returns an empty text if the file does not exist. */
async function readOptionalFile(path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8')
  } catch {
    return ''
  }
}

/**
 * Parses the text of a hosts(5) file. Returns addresses by lower-case name, without duplicates, in the order of the
 * lines.
 */
export function parseHosts(text: string): ReadonlyMap<string, readonly string[]> {
  const byName = new Map<string, string[]>()
  for (const line of text.split('\n')) {
    const [address = '', ...names] = line.replace(/#.*$/, '').trim().split(/\s+/)
    if (isIP(address) === 0) continue
    for (const given of names) {
      const name = given.toLowerCase()
      const known = byName.get(name)
      if (known === undefined) byName.set(name, [address])
      else if (!known.includes(address)) known.push(address)
    }
  }
  return byName
}
