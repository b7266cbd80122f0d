/** The name of a root, in `--files` and in definitions. */
export const ROOT_NAME = /^[A-Za-z0-9][\w.-]{0,62}$/

/** Whether a path below the root has a name that starts with a dot. `.well-known` at the top is public (RFC 8615). */
export function isHidden(path: string): boolean {
  return path.replace(/^\/+\.well-known(?=\/|$)/, '').includes('/.')
}

/** Decodes the path of a request once. Null: it is not UTF-8, or it has a character that could end a name early. */
export function decodePath(path: string): string | null {
  if (/\\|%(?:2f|5c|00)/i.test(path)) return null
  try {
    return decodeURIComponent(path)
  } catch {
    return null
  }
}
