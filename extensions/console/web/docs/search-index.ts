import MiniSearch from 'minisearch'
import type { SearchEntry } from '../../docs-protocol.ts'

const SHOWN_MAX = 30
const EXCERPT_LENGTH = 160
/** The first match applies. Few readers need the decisions or the plugin API. An error code has its remedy in one place. */
const WEIGHTS = [
  { href: /^docs\/(decisions|reference\/api)\//, weight: 0.3 },
  { href: /^docs\/reference\/errors\.md#errors-of/, weight: 2 },
  { href: /^docs\/reference\//, weight: 1.2 },
]

/** A result. Its text is an excerpt, and `terms` are the words that matched, in lower case. */
export type Found = SearchEntry & { readonly terms: readonly string[] }

/** Returns the entries that contain all words of a query, best first. */
export type Find = (query: string) => readonly Found[]

/** Indexes the entries in small steps, so that the user can keep typing. */
export async function createIndex(entries: readonly SearchEntry[]): Promise<Find> {
  const index = new MiniSearch({
    idField: 'href',
    fields: ['title', 'place', 'text'],
    tokenize: wordsOf,
    searchOptions: { combineWith: 'AND', prefix: true, boost: { title: 4, place: 2 } },
  })
  await index.addAllAsync(entries, { chunkSize: 200 })
  const byHref = new Map<unknown, SearchEntry>(entries.map((entry) => [entry.href, entry]))
  return (query) => {
    const wanted = nameOf(query)
    const boostDocument = (href: unknown): number => weigh(byHref.get(href), wanted)
    let results = index.search(query, { boostDocument })
    if (results.length === 0) results = index.search(query, { boostDocument, fuzzy: 0.2 })
    return results.slice(0, SHOWN_MAX).flatMap(({ id, terms }) => {
      const entry = byHref.get(id)
      return entry === undefined ? [] : { ...entry, terms, text: excerptOf(entry.text, terms) }
    })
  }
}

function wordsOf(text: string): string[] {
  return text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? []
}

/** Prefers whole pages, and entries whose name is the query or starts with it. */
function weigh(entry: SearchEntry | undefined, wanted: string): number {
  if (entry === undefined) return 0
  const name = nameOf(entry.title)
  let weight = WEIGHTS.find(({ href }) => href.test(entry.href))?.weight ?? 1
  if (entry.place === '') weight *= 2
  if (name.startsWith(wanted)) weight *= name === wanted ? 5 : 2.5
  return weight
}

/** A command has the same name with and without `raftway`. */
function nameOf(text: string): string {
  return wordsOf(text.replace(/^raftway /, '')).join(' ')
}

function excerptOf(text: string, terms: readonly string[]): string {
  const match = text.search(new RegExp(`\\b(${terms.join('|')})\\b`, 'i'))
  const start = match < EXCERPT_LENGTH / 2 ? 0 : text.lastIndexOf(' ', match - 30) + 1
  const end = start + EXCERPT_LENGTH
  return `${start > 0 ? '… ' : ''}${text.slice(start, end)}${end < text.length ? ' …' : ''}`
}
