import { deref } from '../../shared/openapi/document.ts'
import { isObject, type JsonObject } from '../../shared/text/json.ts'

/** Deeper parts of an example are omitted: a schema may contain itself. */
const DEPTH_MAX = 16
/** Characters that one example may have, roughly. A large example in a schema may be used many times. */
const CHARS_MAX = 256 * 1_024
/** The size charged for each generated value. */
const CHARS_EACH = 100
/** Subschemas visited for one example. Heavily recursive schemas would otherwise take seconds. */
const PARTS_MAX = 10_000

/** Builds an example from the examples, defaults and constants in a schema. A part without any gets the simplest value of its type. */
export function exampleOf(root: JsonObject, schema: unknown): unknown {
  return new ExampleMaker(root).make(schema, 0)
}

class ExampleMaker {
  readonly #root: JsonObject
  /** The schemas that enclose the current value, outermost first. */
  readonly #around: JsonObject[] = []
  #left = CHARS_MAX
  #parts = PARTS_MAX

  constructor(root: JsonObject) {
    this.#root = root
  }

  make(given: unknown, depth: number): unknown {
    if (depth > DEPTH_MAX || this.#left <= 0 || this.#parts <= 0) return null
    const schema = deref(this.#root, given)
    if (schema === null) return null
    const said = saidIn(schema)
    this.#left -= said === undefined ? CHARS_EACH : JSON.stringify(said).length
    if (said !== undefined) return this.#left < 0 ? null : said
    const { allOf, anyOf, oneOf } = schema
    if (Array.isArray(allOf)) return this.#whole(schema, allOf, depth)
    const [first] = [oneOf, anyOf].find(Array.isArray) ?? []
    if (first !== undefined) return this.make(first, depth + 1)
    this.#around.push(schema)
    const value = this.#ofType(schema, depth)
    this.#around.pop()
    return value
  }

  /** Whether a part is already nested in itself twice, such as the parent of a parent. It is then omitted if it is optional. */
  #isRepeated(part: unknown): boolean {
    const schema = deref(this.#root, part)
    return this.#around.filter((each) => each === schema).length > 1
  }

  /** Merges several schemas for one value. */
  #whole(schema: JsonObject, parts: readonly unknown[], depth: number): unknown {
    const { allOf: _, ...rest } = schema
    this.#parts -= parts.length
    const values = [...parts, rest].map((part) => this.make(part, depth + 1))
    const objects = values.filter(isObject)
    return objects.length === 0 ? values[0] : Object.assign({}, ...objects)
  }

  #ofType(schema: JsonObject, depth: number): unknown {
    const { format, items, properties, type } = schema
    const [name] = Array.isArray(type) ? type.filter((each) => each !== 'null') : [type]
    if (name === 'array' || (name === undefined && items !== undefined)) {
      const isEmpty = items === undefined || depth >= DEPTH_MAX || this.#isRepeated(items)
      return isEmpty ? [] : [this.make(items, depth + 1)]
    }
    if (name === 'object' || isObject(properties)) {
      if (depth >= DEPTH_MAX) return {}
      const members = Object.entries(isObject(properties) ? properties : {})
      const needed = new Set(Array.isArray(schema['required']) ? schema['required'] : [])
      this.#parts -= members.length + needed.size
      const sent = members.filter(
        ([key, member]) =>
          deref(this.#root, member)?.['writeOnly'] !== true &&
          (needed.has(key) || !this.#isRepeated(member)),
      )
      return Object.fromEntries(sent.map(([key, member]) => [key, this.make(member, depth + 1)]))
    }
    if (name === 'string') return TEXTS[String(format)] ?? 'string'
    if (name === 'integer' || name === 'number') return schema['minimum'] ?? 0
    return name === 'boolean' ? true : null
  }
}

const TEXTS: Readonly<Record<string, string>> = {
  date: '2026-01-31',
  'date-time': '2026-01-31T12:00:00Z',
  email: 'name@example.com',
  uri: 'https://example.com/',
  uuid: '3fa85f64-5717-4562-b3fc-2c963f66afa6',
}

/** The value that a schema itself specifies. */
function saidIn(schema: JsonObject): unknown {
  const { const: constant, default: usual, enum: values, example, examples } = schema
  const lists = [examples, values].map((list) => (Array.isArray(list) ? list[0] : undefined))
  return [example, lists[0], constant, usual, lists[1]].find((value) => value !== undefined)
}
