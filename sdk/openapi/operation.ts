import { asObject, type JsonObject } from '#shared/text/json.ts'
import { pathParameterName } from './path-template.ts'
import { deref } from './references.ts'

/** The fields of a path that are operations in every version. */
export const METHODS = ['get', 'put', 'post', 'delete', 'options', 'head', 'patch', 'trace']

/** Yields the operations of a path. `method` is as clients send it, and `field` is the location within `item`. */
export function* listPathOperations(
  item: JsonObject,
  version: string,
): Generator<{ readonly method: string; readonly field: string; readonly value: unknown }> {
  for (const field of version === '3.2' ? [...METHODS, 'query'] : METHODS)
    if (item[field] !== undefined) yield { method: field.toUpperCase(), field, value: item[field] }
  if (version !== '3.2') return
  for (const [method, value] of Object.entries(asObject(item['additionalOperations'])))
    yield { method, field: `additionalOperations.${method}`, value }
}

/**
 * Returns the parameters of an operation, by their location in the document. Its own replace those of its path. Null stands for
 * one that cannot be read. `resolve` follows references.
 */
export function listParameters(
  {
    item,
    value,
    path,
    place,
  }: Readonly<Record<'item' | 'value', JsonObject> & Record<'path' | 'place', string>>,
  resolve: (given: unknown) => JsonObject | null,
): ReadonlyMap<string, JsonObject | null> {
  const found = new Map<string, readonly [string, JsonObject | null]>()
  for (const [{ parameters }, holder] of [
    [item, `paths.${path}`],
    [value, place],
  ] as const) {
    for (const [index, each] of (Array.isArray(parameters) ? parameters : []).entries()) {
      const at = `${holder}.parameters.${index}`
      const parameter = resolve(each)
      const { in: location, name } = parameter ?? {}
      if (typeof location !== 'string' || typeof name !== 'string') found.set(at, [at, null])
      else {
        const plain = location === 'path' ? pathParameterName(name) : name
        found.set(`${location} ${plain}`, [
          at,
          plain === name ? parameter : { ...parameter, name: plain },
        ])
      }
    }
  }
  return new Map(found.values())
}

/** Returns the `content` of a parameter or a request body: each media type, and its description. Null: a broken reference. */
export function listMedia(
  root: JsonObject,
  holder: unknown,
): readonly (readonly [string, JsonObject | null])[] {
  const content = asObject(deref(root, holder)?.['content'])
  return Object.entries(content).map(([type, media]) => [type, deref(root, media ?? {})])
}
