// Generates the methods of `raftway/client`. They are plain types, so a program needs neither zod nor the declarations of plugins.
import { repetitionOf } from '#shared/api/contract.ts'
import { ADMIN_CALLS, type AdminCall, type ApiSchema, findComponent } from './admin-calls.ts'

const HEAD = '// `npm run docs` writes this file, from the contracts of the admin API.\n'
const EXPORTED = ['Definition', 'DefinitionInput']
/** An object with a longer type gets a name, so that it is written once and compilers' messages stay readable. */
const INLINE_CHARS_MAX = 400
const PARTS = { path: 'params', query: 'query', header: 'headers' } as const

/** Returns the files of sdk/client/generated, by name. */
export function clientFiles(): ReadonlyMap<string, string> {
  // `watch` is written by hand.
  const calls = ADMIN_CALLS.filter(
    ({ contract }) => !contract.isForConsole && contract.id !== 'watch',
  )
  const types = new Types()
  const methods = calls.map((call) => formatMethod(call, types))
  const routes = calls.map(({ contract, response }) => {
    const how = 'application/json' in response ? 'send' : 'open'
    return `  ${contract.id}: ['${contract.route}', '${repetitionOf(contract)}', '${how}'],\n`
  })
  const declarations = [
    "import type { CallOptions, CustomPlugins } from '../call-types.ts'",
    `/** The calls of the admin API, by operation id. */\nexport interface Calls ${braces(methods)}`,
    ...types.declarations,
  ]
  const about =
    '/** For each call: its route, what happens if it arrives twice, and the method of the transport. */'
  return new Map([
    ['routes.ts', `${HEAD}\n${about}\nexport const ROUTES = {\n${routes.join('')}} as const\n`],
    ['types.ts', `${HEAD}${declarations.join('\n\n')}\n`],
  ])
}

function formatMethod(call: AdminCall, types: Types): string {
  const { contract, parameters = [], requestBody, response } = call
  // The client keeps no cache, so it has no use for 304.
  const used = parameters.filter(
    (each) => each.in !== 'header' || !contract.route.startsWith('GET'),
  )
  const parts = [...Map.groupBy(used, (each) => PARTS[each.in])].map(([part, list]) => {
    const fields = list.map(({ name, schema, description }) => [name, { ...schema, description }])
    const required = list.filter((each) => each.required).map(({ name }) => name)
    const schema: ApiSchema = { type: 'object', properties: Object.fromEntries(fields), required }
    return { part, schema, isRequired: required.length > 0 }
  })
  const body = requestBody?.content['application/json']?.schema
  const all = body
    ? [...parts, { part: 'body', schema: body, isRequired: requestBody.required }]
    : parts
  const members = all.map(({ part, schema, isRequired }) =>
    formatMember(part, types.format(schema, pascalCase(`${contract.id} ${part}`)), isRequired),
  )
  const mark = all.some(({ isRequired }) => isRequired) ? '' : '?'
  const input = members.length === 0 ? 'CallOptions' : `CallOptions & ${braces(members)}`
  const json = response['application/json']?.schema
  const result = json ? types.format(json, pascalCase(contract.id)) : 'AsyncIterable<Uint8Array>'
  const about = comment(`${contract.summary}. \`${contract.route}\`. ${call.description}`)
  return `${about}${contract.id}(input${mark}: ${input}): Promise<${result}>`
}

/** Converts schemas to TypeScript, and collects the named types that they need. */
class Types {
  readonly declarations: string[] = []
  readonly #components = new Set<string>()
  /** The names of long objects, by their text. */
  readonly #objects = new Map<string, string>()

  /** `name` is for the type, if it needs one. */
  format(schema: ApiSchema | boolean, name: string): string {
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
      const hasPlugins = key === 'plugins' && field.properties !== undefined
      const whole = hasPlugins ? `${type} & Partial<CustomPlugins>` : type
      return comment(field.description) + formatMember(key, whole, required.includes(key))
    })
    if (others !== false || members.length === 0) {
      // An index signature must fit the named members too.
      const type = members.length === 0 ? this.format(others, name) : 'unknown'
      members.push(`readonly [name: string]: ${type}`)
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

function formatMember(name: string, type: string, isRequired: boolean): string {
  const key = /^[a-z]\w*$/i.test(name) ? name : JSON.stringify(name)
  if (isRequired) return `readonly ${key}: ${type}`
  return `readonly ${key}?: ${type === 'unknown' ? type : `${type} | undefined`}`
}

function braces(members: readonly string[]): string {
  return `{\n${members.join('\n').replaceAll(/^/gm, '  ')}\n}`
}

function comment(text: string | undefined): string {
  if (text === undefined) return ''
  return `/** ${text.replaceAll('*/', String.raw`*\/`).replaceAll('\n', ' ')} */\n`
}

function pascalCase(text: string): string {
  return text.replaceAll(/(?:^|\W+)(\w)/g, (_, letter: string) => letter.toUpperCase())
}
