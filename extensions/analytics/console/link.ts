import { href, type RouteQuery } from '../../../console/shell/router.ts'

/** Returns the link to the page Analytics with filters set, each as the API takes them: `api:petstore`. */
export function analyticsHref(filters: readonly string[], more: RouteQuery = {}): string {
  return href(['analytics'], { ...more, filter: filters.map(encodeURIComponent).join(',') })
}

/** Returns the filters of such an address. */
export function filtersOf({ filter = '' }: Readonly<Record<string, string>>): readonly string[] {
  return filter
    .split(',')
    .filter((each) => each !== '')
    .map(decodeURIComponent)
}
