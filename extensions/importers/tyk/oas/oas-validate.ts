import type { Field } from '../field.ts'
import type { Plugins } from '../model.ts'

/** An operation of the document. */
export type Operation = {
  readonly path: string
  readonly method: string
  readonly document: Field
}

type Validate = Exclude<Plugins['validate'], false | undefined>

/**
 * Returns a check of requests to an operation. A single schema for a JSON body is inlined in the definition. Otherwise, the definition
 * gets a document with this operation alone.
 */
export function validateOptions(given: Operation, listenPath: string): Validate {
  const { path, method, document } = given
  const item = document.at('paths', path)
  const operation = item.at(method.toLowerCase())
  const { parameters, requestBody } = {
    parameters: operation.at('parameters'),
    requestBody: operation.at('requestBody'),
  }
  const schema = requestBody.at('content', 'application/json', 'schema')
  const isPlain =
    parameters.isEmpty &&
    item.at('parameters').isEmpty &&
    requestBody.at('required').isOn &&
    requestBody.at('content').members.length === 1 &&
    // These mean something else in the version of JSON Schema that the plugin reads.
    !/"(?:\$ref|nullable|exclusiveMinimum|exclusiveMaximum|discriminator|example)"/.test(
      JSON.stringify(schema.value) ?? '"$ref"',
    )
  if (isPlain && schema.members.length > 0)
    return { body: Object.fromEntries(schemaMembers(schema)) }
  const part = {
    parameters: parameters.value,
    requestBody: requestBody.value,
    responses: { default: { description: 'Any' } },
  }
  return { openapi: JSON.stringify(documentFor(given, listenPath, part)) }
}

/** Returns a document with one operation, of which it has only `part`. */
export function documentFor(
  { path, method, document }: Operation,
  listenPath: string,
  part: object,
): object {
  const parameters = document.at('paths', path, 'parameters').value
  const paths = { [path]: { parameters, [method.toLowerCase()]: part } }
  const [openapi, info] = [document.at('openapi').value, document.at('info').value]
  const components = componentsFor(paths, document.at('components'))
  return { openapi, info, servers: [{ url: listenPath }], paths, ...components }
}

/** Returns the components that a part of a document refers to, directly or through others. */
function componentsFor(part: unknown, components: Field): { readonly components?: object } {
  const found: Record<string, Record<string, unknown>> = {}
  const open = [part]
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    for (const [, kind = '', name = ''] of JSON.stringify(next).matchAll(REFERENCE)) {
      const { value } = components.at(kind, name)
      const known = (found[kind] ??= {})
      if (value === undefined || Object.hasOwn(known, name)) continue
      known[name] = value
      open.push(value)
    }
  }
  return Object.keys(found).length === 0 ? {} : { components: found }
}

const REFERENCE = /"#\/components\/([^/"]+)\/([^/"]+)/g

function schemaMembers(schema: Field): readonly (readonly [string, unknown])[] {
  return schema.members.map(([name, { value }]) => [name, value])
}
