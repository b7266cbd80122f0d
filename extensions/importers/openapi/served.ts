import type { JsonObject } from '#shared/text/json.ts'
import type { Fault, Plugins } from './checks.ts'
import type { RoutePath } from './route-path.ts'

/** A converted operation. */
export type ConvertedOperation = {
  readonly path: RoutePath
  /** Null: every method that no other route has. */
  readonly method: string | null
  /** Null: the target is unknown. */
  readonly upstream: object | null
  readonly rewrite?: JsonObject | undefined
  readonly plugins: Plugins
  /** Why requests get 503. */
  readonly refusedFor?: string | undefined
}

/** How a document is read: a plain one, or one that configures a gateway. */
export type DocumentReader = {
  /** The host names of the old gateway. Undefined: any host. */
  readonly hosts?: readonly string[] | undefined
  readonly served: readonly ConvertedOperation[]
  /** Plugins of all routes. */
  readonly plugins: Plugins
  readonly errors?: object | undefined
  readonly losses: readonly Fault[]
  readonly notes: readonly string[]
}

/** Puts a path in front of the path of a route, for the target. */
export function withFront(front: string, { path, match }: RoutePath): JsonObject | undefined {
  if (front === '') return undefined
  if (match === 'regex') return { regex: '^', to: front }
  // Only the text before the first parameter is replaced.
  const [text = ''] = match === 'template' ? path.split('{', 1) : [path]
  return { prefix: front + text }
}
