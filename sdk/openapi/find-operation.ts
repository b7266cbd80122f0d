import type { OpenApi, Operation } from './document.ts'
import { matchPath, listReadings, splitSegments } from './path-template.ts'

/** An operation that a request calls, and the values in its path, still percent-encoded. */
export type FoundOperation = {
  readonly operation: Operation
  readonly values: ReadonlyMap<string, string>
  /** Alternative parameter values that the same path can represent. */
  readonly readings: readonly ReadonlyMap<string, string>[]
}

/**
 * Finds the operation for a request. Null if the document has none. If several paths match, fixed text wins over a parameter, and a
 * path without the method is skipped. HEAD falls back to GET.
 */
export function findOperation(
  openApi: OpenApi,
  method: string,
  path: string,
): FoundOperation | null {
  const found = lookUp(openApi, method, path)
  return found === null && method === 'HEAD' ? lookUp(openApi, 'GET', path) : found
}

function lookUp({ paths }: OpenApi, method: string, path: string): FoundOperation | null {
  const given = splitSegments(path)
  let found: FoundOperation | null = null
  let rank = ''
  for (const length of [given.length, Infinity]) {
    for (const { template, operations } of paths.get(length) ?? []) {
      if (found !== null && template.rank >= rank) break
      const operation = operations.get(method)
      if (operation === undefined) continue
      const values = matchPath(template, given)
      if (values === null) continue
      found = { operation, values, readings: listReadings(template, given) }
      rank = template.rank
    }
  }
  return found
}

/** Returns the methods that the document has for a path. */
export function listAllowedMethods({ paths }: OpenApi, path: string): readonly string[] {
  const given = splitSegments(path)
  const methods = new Set<string>()
  for (const { template, operations } of [given.length, Infinity].flatMap(
    (length) => paths.get(length) ?? [],
  )) {
    if (matchPath(template, given) === null) continue
    for (const method of operations.keys()) methods.add(method)
  }
  return [...methods]
}
