import { assert } from './assert.ts'

/**
 * Returns a function that calls `create` on its first use, and then always returns the same value. Use it for a table that is derived from
 * the plugins or extensions, so that its module can load before they are registered.
 *
 * A zod object can read it in a getter. Do that only where speed does not matter: zod takes a schema with a nested getter for a recursive
 * one, and parsing an API then takes 7 % longer.
 */
export function lazy<T extends object>(create: () => T): () => T {
  let value: T | undefined
  return () => (value ??= create())
}

/** Returns its value once `load` has finished, and throws before that. `load` may be called repeatedly. */
type Loadable<T> = { (): T; readonly load: () => Promise<T> }

/** Like `lazy`, for a value that needs `import()`, but has synchronous readers. `step` names the call that they depend on. */
export function loadable<T extends object>(step: string, create: () => Promise<T>): Loadable<T> {
  let value: T | undefined
  const message = `${step} is awaited first`
  const read = (): T => {
    assert(value !== undefined, message)
    return value
  }
  return Object.assign(read, { load: lazy(async () => (value = await create())) })
}
