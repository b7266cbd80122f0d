// Finds requests in an OpenAPI document that a developer can send as they are.
import { deref } from 'raftway/openapi'
import { asObject, getOwnMember, isObject, type JsonObject } from '#shared/text/json.ts'

/** Bounds the memory for a document, and the work for a page. */
const SAMPLES_MAX = 200
const SAMPLE_CHARS_MAX = 4_000

/** A request with a value for each required parameter. */
export type SampleRequest = {
  readonly method: 'GET' | 'POST'
  /** Below the base path, and encoded. */
  readonly path: string
  readonly query: readonly (readonly [string, string])[]
  readonly headers: readonly (readonly [string, string])[]
  /** JSON. */
  readonly body?: string
  readonly summary?: string
  /** The parameters without an example, whose values are made up. */
  readonly guessed: readonly string[]
}

/** Lists the best requests first: those without made-up values, and then GET before POST. Other methods change or delete data. */
export function listSampleRequests(root: JsonObject): readonly SampleRequest[] {
  const rank = ({ method, guessed }: SampleRequest): number =>
    (method === 'POST' ? 2 : 0) + (guessed.length > 0 ? 1 : 0)
  return Object.entries(asObject(root['paths']))
    .filter(([path]) => path.startsWith('/'))
    .flatMap(([path, item]) =>
      (['GET', 'POST'] as const).flatMap(
        (method) => toSample(root, method, path, deref(root, item) ?? {}) ?? [],
      ),
    )
    .toSorted((a, b) => rank(a) - rank(b))
    .slice(0, SAMPLES_MAX)
}

function toSample(
  root: JsonObject,
  method: SampleRequest['method'],
  template: string,
  item: JsonObject,
): SampleRequest | null {
  const operation = item[method.toLowerCase()]
  if (!isObject(operation) || operation['deprecated'] === true) return null
  const content = deref(root, operation['requestBody'])?.['content']
  const example = findExample(root, asObject(getOwnMember(content, 'application/json')))
  if (method === 'POST' && example === undefined) return null
  const declared = [item['parameters'], operation['parameters']]
    .flatMap((list): unknown[] => (Array.isArray(list) ? list : []))
    .map((each) => deref(root, each) ?? {})
  // A parameter of the operation replaces that of its path.
  const parameters = new Map(
    declared.map((each) => [JSON.stringify([each['in'], each['name']]), each]),
  )
  const required = [...parameters.values()]
    .filter((each) => each['required'] === true || each['in'] === 'path')
    .map((each) => ({
      place: each['in'],
      name: String(each['name']),
      value: findExample(root, each),
    }))
  const listIn = (place: string) =>
    required
      .filter((each) => each.place === place)
      .map(({ name, value }) => [name, formatValue(value)] as const)
  const inPath = new Map(listIn('path'))
  const { summary } = operation
  const sample = {
    method,
    path: template
      .split(/\{([^{}]*)\}/)
      .map((part, at) =>
        at % 2 === 0
          ? encodeURI(part.toWellFormed()).replaceAll(/%25(?=[\da-f]{2})/gi, '%')
          : encodeURIComponent(inPath.get(part) ?? '1'),
      )
      .join(''),
    query: listIn('query'),
    headers: listIn('header'),
    ...(method === 'POST' && { body: JSON.stringify(example) }),
    ...(typeof summary === 'string' && { summary }),
    guessed: required.filter(({ value }) => value === undefined).map(({ name }) => name),
  }
  return JSON.stringify(sample).length <= SAMPLE_CHARS_MAX ? sample : null
}

/** The value that a parameter or a media type specifies, itself or in its schema. */
function findExample(root: JsonObject, holder: JsonObject): unknown {
  const named = deref(root, Object.values(asObject(holder['examples']))[0]) ?? {}
  const schema = deref(root, holder['schema']) ?? {}
  const [listed, allowed] = [schema['examples'], schema['enum']].map((list): unknown =>
    Array.isArray(list) ? list[0] : undefined,
  )
  const own = holder['example'] ?? named['dataValue'] ?? named['value']
  return own ?? schema['example'] ?? listed ?? schema['const'] ?? schema['default'] ?? allowed
}

/** `1` is valid as a string and as a number. Control characters could end a pasted command. */
function formatValue(value: unknown): string {
  const [first = 1]: unknown[] = [value].flat()
  const text = typeof first === 'string' ? first : JSON.stringify(first)
  return text.replaceAll(/\p{Cc}/gu, ' ').toWellFormed()
}
