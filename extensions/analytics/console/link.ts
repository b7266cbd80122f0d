import { href, type RouteQuery } from '#extensions/console/web/shell/router.ts'

/** Returns the link to a page with filters set, each in the format of the API: `api:petstore`. */
export function filteredHref(
  page: 'analytics' | 'requests',
  filters: readonly string[],
  more: RouteQuery = {},
): string {
  return href([page], { ...more, filter: filters.map(encodeURIComponent).join(',') })
}

/** Returns the filters of such an address. */
export function parseFilters({ filter = '' }: Readonly<Record<string, string>>): readonly string[] {
  return filter
    .split(',')
    .filter((each) => each !== '')
    .map(decodeURIComponent)
}
