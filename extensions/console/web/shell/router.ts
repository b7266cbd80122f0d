import { useEffect, useState } from 'preact/hooks'

/** The route in the URL: `#/apis/petstore?tab=traffic` is path `['apis', 'petstore']` and query `{tab: 'traffic'}`. */
export type Route = {
  readonly path: readonly string[]
  readonly query: Readonly<Record<string, string>>
}

/** An empty value leaves the parameter out. */
export type RouteQuery = Readonly<Record<string, string | number | null | undefined>>

/** Returns the link to a view. */
export function href(path: readonly string[], query: RouteQuery = {}): string {
  const parameters = new URLSearchParams()
  for (const [name, value] of Object.entries(query)) {
    if (value !== null && value !== undefined && value !== '') parameters.set(name, String(value))
  }
  const text = parameters.toString()
  return `#/${path.map(encodeURIComponent).join('/')}${text === '' ? '' : `?${text}`}`
}

/** Goes to another view. The back button returns. */
export function go(path: readonly string[], query: RouteQuery = {}): void {
  location.hash = href(path, query)
}

/** Changes parameters of the current view without a new entry in the browser's history. */
export function setQuery(changes: RouteQuery): void {
  const { path, query } = parseRoute(location.hash)
  history.replaceState(null, '', href(path, { ...query, ...changes }))
  window.dispatchEvent(new HashChangeEvent('hashchange'))
}

/** The current view. The component renders again when it changes. */
export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const follow = (): void => setHash(location.hash)
    window.addEventListener('hashchange', follow)
    return () => window.removeEventListener('hashchange', follow)
  }, [])
  return parseRoute(hash)
}

/** Parses a URL hash. Any input yields a route. */
function parseRoute(hash: string): Route {
  const [path = '', query = ''] = hash.replace(/^#?\/?/, '').split(/\?(.*)/s)
  return {
    path: path
      .split('/')
      .filter((part) => part !== '')
      .map(decoded),
    query: Object.fromEntries(new URLSearchParams(query)),
  }
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}
