/** A prefix of a backend on its host. */
export type Entry = {
  readonly host: string
  readonly prefix: string
  readonly isExact: boolean
  /** The backend with the lower number wins. */
  readonly order: number
}

/** Normalizes a host: lower case, without port. `*` is any host. */
export function normalizeHost(host: string | null | undefined): string {
  const text = (host ?? '*')
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/(?<=.)\.$/, '')
  return text === '' ? '*' : text
}

/**
 * Returns the hosts that a backend or website of `host` serves, each with an offset for its order. Those of the default host also
 * serve all other hosts, but lose against backends that name them. `all` are the hosts of all backends and websites.
 */
export function servedHosts(
  host: string,
  defaultHost: string | null,
  all: readonly string[],
): readonly { readonly host: string; readonly delay: number }[] {
  if (host !== defaultHost || host === '*') return [{ host, delay: 0 }]
  const any = { host: '*', delay: 2 ** 40 }
  const hasRivals = all.some((other) => other !== host && coversHost(other, host))
  return hasRivals ? [{ host, delay: 0 }, any] : [any]
}

/** Whether a host pattern matches every host that another one matches. */
export function coversHost(wide: string, narrow: string): boolean {
  if (wide === '*' || wide === narrow) return true
  const [name, other] = [wide, narrow].map((host) => host.replace(/^\*?\./, ''))
  if (name === wide || narrow === '*') return false
  return other?.endsWith(`.${name}`) === true || (other === name && wide.startsWith('.'))
}

/**
 * Returns the hosts on which each entry must be placed, so that the longest prefix wins across all matching hosts. Raftway tries the
 * most specific host first, where a shorter prefix or a website would shadow longer prefixes of wider hosts. `websites`: hosts with a
 * website. An entry without hosts is unreachable.
 */
export function assignHosts<E extends Entry>(
  entries: readonly E[],
  websites: readonly string[],
): ReadonlyMap<E, readonly string[]> {
  const places = new Map<E, string[]>(entries.map((entry) => [entry, []]))
  for (const host of new Set([...entries.map((entry) => entry.host), ...websites])) {
    const winners = new Map<string, E>()
    for (const entry of entries) {
      if (!coversHost(entry.host, host)) continue
      const key = `${entry.isExact} ${entry.prefix}`
      const other = winners.get(key)
      if (other === undefined || entry.order < other.order) winners.set(key, entry)
    }
    const hiding = websites.includes(host) ? [''] : []
    const byLength = [...winners.values()].sort((a, b) => a.prefix.length - b.prefix.length)
    // Entries already on this host may shadow later ones.
    const own = entries.filter((entry) => entry.host === host).map(({ prefix }) => prefix)
    for (const entry of byLength) {
      const isHidden = [...hiding, ...own].some((prefix) => entry.prefix.startsWith(prefix))
      if (entry.host !== host && !isHidden) continue
      hiding.push(entry.prefix)
      places.get(entry)?.push(host)
    }
  }
  return places
}
