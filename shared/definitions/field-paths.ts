import { z } from 'zod'
import { unwrap } from './wording.ts'

/**
 * How deep to look for a misplaced field: an object and the objects in it. Deeper matches are rarely what the user
 * meant.
 */
const DEPTH_MAX = 2

type FieldPaths = ReadonlyMap<string, string>

const known = new WeakMap<z.ZodType, FieldPaths>()

/**
 * Finds where a schema has a field: `routes` for the `path` of an API, or an empty string at the top level. Returns null if the field
 * is not found.
 */
export function placeOfField(schema: z.ZodType, name: string): string | null {
  let places = known.get(schema)
  if (places === undefined) known.set(schema, (places = placesIn(schema)))
  return places.get(name) ?? null
}

function placesIn(root: z.ZodType): FieldPaths {
  const places = new Map<string, string>()
  let level: readonly { readonly schema: z.ZodType; readonly at: string }[] = [
    { schema: root, at: '' },
  ]
  for (let depth = 0; depth < DEPTH_MAX; depth++) {
    const objects = level.flatMap(({ schema, at }) =>
      objectsIn(schema).map((object) => ({ object, at })),
    )
    for (const { object, at } of objects)
      for (const name of Object.keys(object.shape)) if (!places.has(name)) places.set(name, at)
    level = objects.flatMap(({ object, at }) =>
      Object.entries(object.shape).map(([name, member]) => ({
        schema: member as z.ZodType,
        at: at === '' ? name : `${at}.${name}`,
      })),
    )
  }
  return places
}

/** Returns the object schemas that a value may match, directly or as a list element. */
function objectsIn(given: z.ZodType): readonly z.ZodObject[] {
  const schema = unwrap(given)
  if (schema instanceof z.ZodObject) return [schema]
  if (schema instanceof z.ZodArray) return objectsIn(schema.element as z.ZodType)
  if (schema instanceof z.ZodUnion)
    return schema.options.flatMap((option) => objectsIn(option as z.ZodType))
  return []
}
