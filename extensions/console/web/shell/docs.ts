/** Returns the address at which the node serves a page of the documentation, such as `guides/console`. */
export function docsHref(page: string): string {
  return `docs/${page}.md`
}
