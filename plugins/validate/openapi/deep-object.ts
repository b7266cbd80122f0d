import type { SchemaNode } from '../json-schema/schema.ts'
import {
  findSubschema,
  findPropertySchema,
  collectTypes,
  type Texts,
} from '../json-schema/text-values.ts'

/** A value and the names in brackets before it: `[0][price]=7`. */
export type DeepPair = { readonly steps: readonly string[]; readonly text: string }

const STEPS = /^(?:\[[^[\]]*\]){0,32}$/

/** Returns the names in the brackets that follow `name` in a key. Null: the key belongs to something else. */
export function stepsAfter(name: string, key: string): readonly string[] | null {
  if (!key.startsWith(name)) return null
  const rest = key.slice(name.length)
  if (rest === '') return []
  if (STEPS.test(rest)) return rest.slice(1, -1).split('][')
  return rest.startsWith('[') && rest.endsWith(']') ? [rest.slice(1, -1)] : null
}

/**
 * Reads the style `deepObject`: `point[x]=1`. OpenAPI does not define deeper levels and lists, so they are read as Rack, PHP
 * and qs do: `items[0][price]=7`, `expand[]=a`. Null if a name has both a value and members.
 */
export function deepTexts(pairs: readonly DeepPair[], schema: SchemaNode | null): Texts | null {
  const plain = pairs.filter(({ steps }) => steps.length === 0).map(({ text }) => text)
  if (plain.length > 0 && plain.length < pairs.length) return null
  const types = schema === null ? new Set() : collectTypes(schema)
  const wantsList = types.has('array')
  if (plain.length > 0)
    return plain.length > 1 || (wantsList && types.size === 1) ? plain : (plain[0] ?? '')
  const isList = wantsList && pairs.every(({ steps }) => /^\d*$/.test(steps[0] ?? ''))
  const groups = Map.groupBy(pairs, ({ steps: [step = ''] }, at) =>
    isList && step === '' ? `[${at}]` : step,
  )
  const members = new Map<string, Texts>()
  for (const [name, group] of groups) {
    const inner = group.map(({ steps, text }) => ({ steps: steps.slice(1), text }))
    const texts = deepTexts(
      inner,
      isList ? findSubschema(schema, 'items') : findPropertySchema(schema, name),
    )
    if (texts === null) return null
    members.set(name, texts)
  }
  return isList ? [...members.values()] : members
}
