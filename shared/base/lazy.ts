/**
 * Returns a function that calls `create` on its first use, and then always returns the same value. Use it for a table that is derived from
 * the plugins or extensions, so that its module can load before they are registered.
 */
export function lazy<T extends object>(create: () => T): () => T {
  let value: T | undefined
  return () => (value ??= create())
}
