/**
 * Returns the values of a query parameter. Names and values are in the canonical encoding for signatures (RFC 9421
 * 2.2.8).
 */
export function parameterValues(query: string, name: string): readonly string[] {
  const values: string[] = []
  for (const pair of query.split('&')) {
    const equals = pair.indexOf('=')
    const own = equals < 0 ? pair : pair.slice(0, equals)
    if (encoded(own) === name) values.push(encoded(equals < 0 ? '' : pair.slice(equals + 1)))
  }
  return values
}

/** Decodes like a form, then encodes again, with a space as %20. */
function encoded(text: string): string {
  let plain = text.replaceAll('+', ' ')
  try {
    plain = decodeURIComponent(plain)
  } catch {
    // An invalid escape stays as it is.
  }
  return encodeURIComponent(plain.toWellFormed()).replace(
    /[!'()~]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
  )
}
