/** A prefix of a backend on its host. */
export type Entry = {
  readonly host: string
  readonly prefix: string
  readonly isExact: boolean
  /** The backend with the lower number wins. */
  readonly order: number
}

/** Writes a host as Raftway does: without port, in lower case. `*` is any host. */
export function hostOf(host: string | null | undefined): string {
  const text = (host ?? '*')
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/(?<=.)\.$/, '')
  return text === '' ? '*' : text
}

/**
 * Returns the hosts that a backend or website of `host` serves, with what adds to its order there. Those of the default host
 * also serve all other hosts, but lose against backends that name them. `all` are the hosts of all backends and websites.
 */
export function servedHosts(
  host: string,
  defaultHost: string | null,
  all: readonly string[],
): readonly { readonly host: string; readonly delay: number }[] {
  if (host !== defaultHost || host === '*') return [{ host, delay: 0 }]
  const any = { host: '*', delay: 2 ** 40 }
  const hasRivals = all.some((other) => other !== host && takesHost(other, host))
  return hasRivals ? [{ host, delay: 0 }, any] : [any]
}

/** Whether a host pattern takes every host that another one takes. */
export function takesHost(wide: string, narrow: string): boolean {
  if (wide === '*' || wide === narrow) return true
  const [name, other] = [wide, narrow].map((host) => host.replace(/^\*?\./, ''))
  if (name === wide || narrow === '*') return false
  return other?.endsWith(`.${name}`) === true || (other === name && wide.startsWith('.'))
}

/**
 * Says on which hosts each entry must stand, so that the longest prefix wins over all hosts that fit. Raftway looks at the
 * closest host first. There, a shorter prefix or a website would hide longer prefixes of wider hosts. `websites`: hosts
 * with a website. An entry without hosts is never reached.
 */
export function placesOf<E extends Entry>(
  entries: readonly E[],
  websites: readonly string[],
): ReadonlyMap<E, readonly string[]> {
  const places = new Map<E, string[]>(entries.map((entry) => [entry, []]))
  for (const host of new Set([...entries.map((entry) => entry.host), ...websites])) {
    const winners = new Map<string, E>()
    for (const entry of entries) {
      if (!takesHost(entry.host, host)) continue
      const key = `${entry.isExact} ${entry.prefix}`
      const other = winners.get(key)
      if (other === undefined || entry.order < other.order) winners.set(key, entry)
    }
    const hiding = websites.includes(host) ? [''] : []
    const byLength = [...winners.values()].sort((a, b) => a.prefix.length - b.prefix.length)
    // What stands on this host already may hide the next ones.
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
