import { hashText } from '../upstream/balance.ts'

/**
 * Sorts the addresses of nodes into this gateway's own order, which depends on its name. So gateways spread over the
 * nodes. If a node stops, its gateways spread over the others.
 */
export function nodeOrder(gateway: string, urls: readonly string[]): readonly string[] {
  const ranked = urls.map((url, at) => ({ url, rank: hashText(`${at} ${gateway}`) }))
  return ranked.toSorted((a, b) => a.rank - b.rank).map(({ url }) => url)
}
