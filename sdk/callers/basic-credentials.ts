/**
 * Parses user name and password from an Authorization field (RFC 7617). Null if there are none, or if they are
 * malformed.
 */
export function basicCredentials(
  field: string | undefined,
): { readonly username: string; readonly password: string } | null {
  const given = field === undefined ? null : /^basic +([A-Za-z0-9+/_-]+={0,2}) *$/i.exec(field)
  if (given === null) return null
  const text = Buffer.from(given[1] ?? '', 'base64').toString()
  const colon = text.indexOf(':')
  // Invalid UTF-8 decodes to U+FFFD, which could make two names equal.
  if (colon < 0 || text.includes('\ufffd')) return null
  return { username: text.slice(0, colon), password: text.slice(colon + 1) }
}
