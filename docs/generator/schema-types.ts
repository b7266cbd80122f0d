import { type ApiSchema, findComponent } from './admin-calls.ts'

const EXPORTED = ['Definition', 'DefinitionInput']
/** An object with a longer type gets a name, so that it is written once and compilers' messages stay readable. */
const INLINE_CHARS_MAX = 400

/** Returns the type for a schema that needs special treatment, or null. `usual` returns the type that it would get otherwise. */
type Override = (schema: ApiSchema, usual: () => string, name: string) => string | null

/** Converts schemas to TypeScript, and collects the named types that they need. */
export class Types {
  readonly declarations: string[] = []
  readonly #components = new Set<string>()
  /** The names of long objects, by their text. */
  readonly #objects = new Map<string, string>()

  readonly #override: Override

  constructor(override: Override) {
    this.#override = override
  }

  /** `name` is for the type, if it needs one. */
  format(schema: ApiSchema | boolean, name: string): string {
    const usual = (): string => this.#formatNamed(schema, name)
    return (typeof schema === 'object' && this.#override(schema, usual, name)) || usual()
  }

  #formatNamed(schema: ApiSchema | boolean, name: string): string {
    const text = this.#formatInline(schema, name)
    if (typeof schema === 'boolean' || !schema.properties || text.length <= INLINE_CHARS_MAX)
      return text
    const known = this.#objects.get(text)
    if (known !== undefined) return known
    const taken = new Set(this.#objects.values())
    let free = `${name}Fields`
    for (let count = 2; taken.has(free); count++) free = `${name}Fields${count}`
    this.#objects.set(text, free)
    this.declarations.push(`type ${free} = ${text}`)
    return free
  }

  #formatInline(schema: ApiSchema | boolean, name: string): string {
    if (typeof schema === 'boolean') return schema ? 'unknown' : 'never'
    const { $ref, anyOf = schema.oneOf, allOf, type, enum: values } = schema
    const each = (list: readonly ApiSchema[]) => list.map((part) => this.format(part, name))
    if ($ref !== undefined) return this.#refer($ref)
    if ('const' in schema) return JSON.stringify(schema.const)
    if (values !== undefined) return values.map((value) => JSON.stringify(value)).join(' | ')
    if (anyOf !== undefined) return [...new Set(each(anyOf))].join(' | ')
    if (allOf !== undefined && type === undefined) return `(${each(allOf).join(') & (')})`
    if (typeof type === 'object')
      return each(type.map((one) => ({ ...schema, type: one }))).join(' | ')
    if (schema.prefixItems) return `readonly [${each(schema.prefixItems).join(', ')}]`
    if (type === 'array') return `ReadonlyArray<${this.format(schema.items ?? true, name)}>`
    if (type === 'object') return this.#formatObject(schema, name)
    return type === 'integer' ? 'number' : (type ?? 'unknown')
  }

  #formatObject(schema: ApiSchema, name: string): string {
    const { properties = {}, required = [], additionalProperties: others = false } = schema
    const members = Object.entries(properties).map(([key, field]) => {
      const type = this.format(field, name + pascalCase(key))
      return comment(field.description) + formatMember(key, type, required.includes(key))
    })
    if (others !== false || members.length === 0) {
      // An index signature must fit the named members too.
      const type = members.length === 0 ? this.format(others, name) : 'unknown'
      const names = schema.propertyNames?.enum
      const keys = names ? `[Name in ${this.format({ enum: names }, name)}]?` : '[name: string]'
      members.push(`readonly ${keys}: ${type}`)
    }
    return braces(members)
  }

  #refer(ref: string): string {
    const [component, schema] = findComponent(ref)
    const name = pascalCase(component).replace(/Answer(?=\d*$)/, 'Result')
    if (this.#components.has(name)) return name
    this.#components.add(name)
    const declaration = `type ${name} = ${this.#formatInline(schema, name)}`
    this.declarations.push(EXPORTED.includes(name) ? `export ${declaration}` : declaration)
    return name
  }
}

/** Formats a member of an object type. */
export function formatMember(name: string, type: string, isRequired: boolean): string {
  const key = /^[a-z]\w*$/i.test(name) ? name : JSON.stringify(name)
  if (isRequired) return `readonly ${key}: ${type}`
  return `readonly ${key}?: ${type === 'unknown' ? type : `${type} | undefined`}`
}

/** Formats an object type with one member on each line. */
export function braces(members: readonly string[]): string {
  return `{\n${members.join('\n').replaceAll(/^/gm, '  ')}\n}`
}

/** Formats a docstring, with its line break. */
export function comment(text: string | undefined): string {
  if (text === undefined) return ''
  return `/** ${text.replaceAll('*/', String.raw`*\/`).replaceAll('\n', ' ')} */\n`
}

/** Converts `rate-limit` to `RateLimit`. */
export function pascalCase(text: string): string {
  return text.replaceAll(/(?:^|\W+)(\w)/g, (_, letter: string) => letter.toUpperCase())
}
