import { isEditable } from '../../shared/http1/gateway-fields.ts'
import { deref } from '../../shared/openapi/document.ts'
import { isObject, type JsonObject } from '../../shared/text/json.ts'
import { isJsonType } from '../../shared/openapi/media-types.ts'
import { exampleOf } from './example-of.ts'

/** RFC 9110 5.1. The document may have any text. */
const NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/

/** The client's choice among the examples. An empty string means no preference. */
export type Wanted = { readonly accept: string; readonly code: string; readonly example: string }

export type ExampleResponse = {
  readonly status: number
  readonly headers: readonly (readonly [string, string])[]
  readonly body: string
}

/** Returns an example response of an operation: the first success, unless the client wants another one. */
export function exampleResponse(
  root: JsonObject,
  operation: JsonObject,
  wanted: Wanted,
): ExampleResponse {
  const responses = deref(root, operation['responses']) ?? {}
  const key = keyFor(Object.keys(responses), wanted.code)
  const status = statusOf(key, wanted.code)
  const response = deref(root, responses[key]) ?? {}
  const headers = Object.entries(deref(root, response['headers']) ?? {})
    .filter(([name]) => NAME.test(name) && isEditable(name) && !/^content-type$/i.test(name))
    .map(
      ([name, header]) => [name, exampleText(root, deref(root, header) ?? {}, '', false)] as const,
    )
  const content = deref(root, response['content']) ?? {}
  const type = typeFor(Object.keys(content), wanted.accept)
  if (type === undefined || status === 204) return { status, headers, body: '' }
  const sent = typeInRange(type)
  const isJson = isJsonType(sent)
  const body = exampleText(root, deref(root, content[type]) ?? {}, wanted.example, isJson)
  return { status, headers: [['Content-Type', sent], ...headers], body }
}

/** The requested status, else the first success, else any status of the operation. */
function keyFor(keys: readonly string[], code: string): string {
  const range = `${code.slice(0, 1)}xx`
  const found = [code, range, 'default'].find((each) =>
    keys.some((key) => key.toLowerCase() === each),
  )
  const wanted = code === '' ? undefined : keys.find((key) => key.toLowerCase() === found)
  return wanted ?? keys.toSorted().find((key) => key.startsWith('2')) ?? keys[0] ?? '200'
}

function statusOf(key: string, code: string): number {
  if (/^[2-5]\d\d$/.test(key)) return Number(key)
  const isMeant =
    /^[2-5]\d\d$/.test(code) && (key === 'default' || key.startsWith(code.slice(0, 1)))
  if (isMeant) return Number(code)
  return /^[2-5]xx$/i.test(key) ? Number(key.slice(0, 1)) * 100 : 200
}

/** The first type that the client accepts, else JSON, else the first. */
function typeFor(types: readonly string[], accept: string): string | undefined {
  for (const element of accept.toLowerCase().split(',')) {
    const [range = ''] = element.split(';')
    const start = range.trim().replace(/\*$/, '')
    if (start === '' || start === '*/') continue
    const found = types.find((type) => type.toLowerCase().startsWith(start))
    if (found !== undefined) return found
  }
  return types.find(isJsonType) ?? types[0]
}

/** A concrete type for a range such as `application/*`. */
function typeInRange(type: string): string {
  if (!type.endsWith('/*')) return type
  return type === 'text/*' ? 'text/plain' : 'application/json'
}

/** The example of a header or of a body in one type. Without one, it is generated from the schema. */
function exampleText(root: JsonObject, holder: JsonObject, name: string, isJson: boolean): string {
  const examples = deref(root, holder['examples']) ?? {}
  const key = Object.hasOwn(examples, name) ? name : Object.keys(examples)[0]
  const chosen = key === undefined ? null : deref(root, examples[key])
  if (typeof chosen?.['serializedValue'] === 'string') return chosen['serializedValue']
  const given = [chosen?.['dataValue'], chosen?.['value'], holder['example']]
  const value = given.find((each) => each !== undefined) ?? exampleOf(root, holder['schema'])
  if (isJson) return `${JSON.stringify(value)}\n`
  return isObject(value) || Array.isArray(value) ? JSON.stringify(value) : String(value)
}
