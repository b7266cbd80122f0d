/** Without `.`, `..` and escapes, so that paths can be compared as text. */
const SOCKET_URL = /^unix:(?:\/\/)?((?:\/(?!\.\.?(?:\/|$))[\w.@+=~-]+)+)$/

/** The issue for a text that begins with `unix:`, but is not the URL of a socket. */
export const SOCKET_URL_FORM =
  'must be unix: and an absolute path of letters, digits and ._-@+=~ without "..", such as unix:/run/app.sock'

/** Returns the path in `unix:/run/app.sock` or `unix:///run/app.sock`. Null for any other text. */
export function parseSocketPath(url: string): string | null {
  return SOCKET_URL.exec(url)?.[1] ?? null
}
