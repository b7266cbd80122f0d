/** Returns one spelling for all header names that a server may confuse. CGI and PHP read `X-User`, `X_User` and `X.User` alike. */
export function normalHeaderName(name: string): string {
  return name.toLowerCase().replaceAll(/[^a-z\d]/g, '-')
}

/**
 * Returns one spelling for all parameter names that some server reads as the same. PHP reads dots and spaces as underscores, and `key[]`
 * as `key`. It stops at NUL. Rack reads `[key]` as `key`. Other servers ignore case.
 */
export function normalParameterName(name: string): string {
  const [, first = ''] = /^[\s[\]]*([^[\]\0]*)/.exec(name) ?? []
  return foldCase(first.trim()).replaceAll(/[_. ]/g, '-')
}

/** Returns a name in lower case. Servers that ignore case, such as those in Go, also read the long s as `s`. */
export function foldCase(name: string): string {
  return name.toUpperCase().toLowerCase()
}
