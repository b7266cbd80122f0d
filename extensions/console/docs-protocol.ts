/** Where a node serves all search entries, from the root of the console. */
export const SEARCH_PATH = 'docs/search.json'

/** Something that the search of the documentation finds: a page, a heading or a table row. */
export type SearchEntry = {
  /** From the root of the console. */
  readonly href: string
  /** The page and the heading that contain it. Empty for a page. */
  readonly place: string
  readonly title: string
  readonly text: string
}
