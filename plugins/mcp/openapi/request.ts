import { randomUUID } from 'node:crypto'
import { isObject, getOwnMember, asObject, type JsonObject } from 'raftway/content'
import {
  HEAD_BYTES_MAX,
  isJsonType,
  maySetHeader,
  normalParameterName,
  TARGET_LINE_BYTES_MAX,
} from 'raftway/http'
import { listMedia, matchPath, type PathTemplate } from 'raftway/openapi'
import { encodeHeaderValue, HttpHeaders, type ReadonlyHeaders } from 'raftway/plugin'
import { bareType, FORMS, splitPath, textIn } from './operations.ts'
import { LONG_INTEGER, withAlternatives, withLongIntegers } from './schemas.ts'
import type { Catalog, Tool } from './tools.ts'

/** The HTTP request of a tool call. */
export type ToolRequest = {
  readonly method: string
  readonly path: string
  /** Without the `?`. */
  readonly query: string
  readonly headers: ReadonlyHeaders
  readonly body: Buffer
}

/** A name and a value, not encoded. The parts of the value are joined by a separator. */
type Pair = readonly [name: string, parts: readonly string[], separator?: string]

/** A form can be much larger than its arguments, because each field repeats the names above it. */
const FORM_BYTES_MAX = 4 * 1_024 * 1_024
const PART_HEAD_BYTES = 100
const SEPARATORS: Readonly<Record<string, string>> = { spaceDelimited: '%20', pipeDelimited: '%7C' }

/** The message tells a model what to change. */
class BadArguments extends Error {}

/** Builds the request of a tool call. Returns a message for the model if the arguments are unusable. */
export function buildRequest(
  tool: Tool,
  given: JsonObject,
  catalog: Catalog,
): ToolRequest | string {
  const { names, operation, parameters, required } = tool
  const values = new Map(Object.entries(given))
  const unknown = [...values.keys()].find((name) => !names.has(name))
  if (unknown !== undefined)
    return `Unknown argument "${unknown.slice(0, 100)}". The arguments are: ${[...names].join(', ') || 'none'}.`
  // Models write null for parameters that they do not want. In a body, null is a value.
  for (const name of parameters.keys()) if (values.get(name) === null) values.delete(name)
  const missing = required.filter((name) => !values.has(name))
  if (missing.length > 0) return `Missing required arguments: ${missing.join(', ')}.`
  const at = (place: string): (readonly [JsonObject, unknown])[] =>
    [...parameters]
      .filter(([name, parameter]) => parameter['in'] === place && values.has(name))
      .map(([name, parameter]) => [parameter, serializeContent(parameter, values.get(name))])
  try {
    const path = buildPath(tool, at('path'), catalog)
    const pairs = at('query')
      .values()
      .flatMap(([parameter, value]) => queryPairs(parameter, value, catalog.root))
    const fixed = fixedQuery(tool, at('path'))
    const fixedNames = [...new URLSearchParams(fixed).keys()].map(normalParameterName)
    const isReserved = (name: string): boolean =>
      catalog.isReserved('query', name) || fixedNames.includes(normalParameterName(name))
    const whole = at('querystring').map(([parameter, value]) =>
      wholeQuery(parameter, value, catalog.root, isReserved),
    )
    const query = [fixed, encodePairs(pairs, TARGET_LINE_BYTES_MAX, isReserved), ...whole]
      .filter(Boolean)
      .join('&')
    const own = at('header')
      .map(([parameter, value]): [string, string] => [
        textIn(parameter, 'name'),
        encodeHeaderValue(serializeSimple(value, parameter['explode'] === true).join()),
      ])
      .filter(([name]) => maySetHeader(name))
    if (
      path.length + query.length > TARGET_LINE_BYTES_MAX ||
      own.flat().join(': ').length > HEAD_BYTES_MAX
    )
      throw tooLong()
    const { type, body } = buildBody(tool, values, catalog.root)
    const headers = new HttpHeaders({
      Accept: 'application/json, */*;q=0.5',
      'Accept-Encoding': 'identity',
      'Content-Type': body === '' ? null : encodeHeaderValue(type),
    }).concat(own)
    return { method: operation.method, path, query, headers, body: Buffer.from(body) }
  } catch (error) {
    if (error instanceof BadArguments) return error.message
    throw error
  }
}

function tooLong(): Error {
  return new BadArguments('The arguments are too long. Send fewer or shorter values.')
}

/** A parameter with `content` is one text, unless it is a form that makes up the whole query. */
function serializeContent({ content, in: place }: JsonObject, value: unknown): unknown {
  const [type] = Object.keys(asObject(content))
  if (type === undefined || (place === 'querystring' && FORMS.includes(bareType(type))))
    return value
  return isJsonType(bareType(type)) ? JSON.stringify(value) : formatValue(value)
}

/** Encodes a parameter with `in: querystring` (OpenAPI 3.2). */
function wholeQuery(
  parameter: JsonObject,
  value: unknown,
  root: JsonObject,
  isReserved: (name: string) => boolean,
): string {
  if (!isRecord(value))
    return encodePairs([[formatValue(value), []]], TARGET_LINE_BYTES_MAX, isReserved).slice(0, -1)
  const { encoding } = listMedia(root, parameter)[0]?.[1] ?? {}
  return encodePairs(encodedFields(value, encoding, root), TARGET_LINE_BYTES_MAX, isReserved)
}

function* encodedFields(form: JsonObject, encoding: unknown, root: JsonObject): Generator<Pair> {
  for (const [name, value] of Object.entries(form)) {
    const { style, explode, contentType } = asObject(getOwnMember(encoding, name))
    if (style !== undefined || explode !== undefined)
      yield* queryPairs({ name, style, explode }, value, root)
    else if (typeof contentType === 'string' && isJsonType(bareType(contentType)))
      yield [name, [JSON.stringify(value)]]
    else yield* formPairs({ [name]: value })
  }
}

function isRecord(value: unknown): value is JsonObject {
  return isObject(value) && !JSON.isRawJSON(value)
}

/** Numbers keep their digits. */
function formatValue(value: unknown): string {
  return typeof value === 'string' ? value : value === null ? '' : JSON.stringify(value)
}

function encode(text: string): string {
  return encodeURIComponent(text.toWellFormed())
}

/** The parts of a value in the style `simple` (OpenAPI 3.1.1, 4.8.12.4). */
function serializeSimple(
  value: unknown,
  isExploded: boolean,
  map = (text: string) => text,
): string[] {
  if (!isRecord(value)) return [value].flat().map((each) => map(formatValue(each)))
  const members = Object.entries(value).map(([name, each]) => [map(name), map(formatValue(each))])
  return isExploded ? members.map((member) => member.join('=')) : members.flat()
}

function buildPath(
  { base, operation }: Tool,
  values: readonly (readonly [JsonObject, unknown])[],
  { paths }: Catalog,
): string {
  const fill = (written: string): string => {
    const name = written.replace(/\+$/, '')
    const [{ style, explode }, value] = values.find(([each]) => each['name'] === name) ?? [{}, '']
    const parts = serializeSimple(value, explode === true, (text) => encode(checked(name, text)))
    if (parts.length === 0) checked(name, '')
    if (parts.length * name.length > TARGET_LINE_BYTES_MAX) throw tooLong()
    if (name !== written) return parts.join('/').replaceAll('%2F', '/')
    if (style === 'label') return `.${parts.join(explode === true ? '.' : ',')}`
    if (style !== 'matrix') return parts.join()
    const start = explode === true && isRecord(value) ? ';' : `;${encode(name)}=`
    return start + parts.join(explode === true ? start : ',')
  }
  const path = fillTemplate(splitPath(operation.templates[0]).path, fill)
  if (
    values.length > 0 &&
    isOtherOperation(path, operation.templates[0], paths.get(operation.method))
  )
    throw new BadArguments(`The path ${path} belongs to another operation. Use other values.`)
  return literal(base) + path
}

/** The query in the path of an operation, with its `{name}` filled in. */
function fixedQuery(
  { operation }: Tool,
  values: readonly (readonly [JsonObject, unknown])[],
): string {
  const fill = (name: string): string =>
    serializeSimple(values.find(([each]) => each['name'] === name)?.[1] ?? '', false, encode).join()
  return fillTemplate(splitPath(operation.templates[0]).query, fill)
}

/** Stops as soon as the result is too long, because a template may repeat a large argument. */
function fillTemplate(template: string, fill: (name: string) => string): string {
  let text = ''
  for (const [at, part] of template.split(/\{([^{}]*)\}/).entries()) {
    text += at % 2 === 1 ? fill(part) : literal(part)
    if (text.length > TARGET_LINE_BYTES_MAX) throw tooLong()
  }
  return text
}

function literal(text: string): string {
  return text.replaceAll(/[^\w!$&'()*+,;=:@~./%-]+/g, encode)
}

/** Refuses a value that any server could read as a step up, or as nothing. Some servers decode a path twice. */
function checked(name: string, text: string): string {
  const parts = text.replaceAll(/%2e/gi, '.').split(/[/\\;]|%(?:2f|5c|3b)/i)
  if (!parts.some((part) => /^\.{0,2}$/.test(part.trim())) && !/\p{Cc}/u.test(text)) return text
  throw new BadArguments(
    `"${name}" is part of a path. It must not be empty, "." or "..", begin or end with a slash, or contain such segments or control characters.`,
  )
}

/** Whether a server that decodes slashes or ignores case could choose another operation for the path. */
function isOtherOperation(
  path: string,
  own: string,
  known: ReturnType<Catalog['paths']['get']>,
): boolean {
  const template = known?.find((each) => each.path === own)?.template
  const exact = path.toLowerCase().split('/').filter(Boolean)
  const decoded = exact.map((segment) =>
    segment.replaceAll(/%(?:25)?([2-7][\da-f])/g, (_all, hex: string) =>
      String.fromCharCode(Number.parseInt(hex, 16)).toLowerCase(),
    ),
  )
  const split = decoded.flatMap((segment) => segment.split(/[/\\]/))
  const bare = split.map((segment) => segment.replace(/;.*/s, '').trim())
  // Routers disagree on whether a catch-all parameter can win over other parameters.
  const mayWin = (other: PathTemplate): boolean =>
    other.rank < (template?.rank ?? '') ||
    (template?.catchAllAt !== null && other.catchAllAt === null)
  return [decoded, split, bare].some((segments) =>
    known?.some(
      ({ template: other }) =>
        other !== template &&
        (segments.length !== exact.length || mayWin(other)) &&
        matchPath(other, segments) !== null,
    ),
  )
}

function* queryPairs(parameter: JsonObject, value: unknown, root: JsonObject): Generator<Pair> {
  const name = textIn(parameter, 'name')
  const style = textIn(parameter, 'style') || 'form'
  const { explode = style === 'form' } = parameter
  if (style === 'deepObject') yield* deepPairs(name, value)
  else if (explode !== true) yield [name, serializeSimple(value, false), SEPARATORS[style] ?? ',']
  else if (!isRecord(value)) yield* formPairs({ [name]: value })
  else {
    // Its members become parameters with names of the caller's choice, so the document must expect that.
    const types = withAlternatives([parameter['schema']], root).flatMap(({ type }) => type ?? [])
    if (types.length > 0 && !types.includes('object'))
      throw new BadArguments(`"${name}" must not be an object.`)
    yield* formPairs(value)
  }
}

/** Lists repeat their name. Objects are written with brackets, as Stripe, Rails and PHP read them. */
function* formPairs(members: JsonObject): Generator<Pair> {
  for (const [name, value] of Object.entries(members)) {
    if (!Array.isArray(value) || value.some(isRecord)) yield* deepPairs(name, value)
    else for (const each of value) yield [name, [formatValue(each)]]
  }
}

function* deepPairs(name: string, value: unknown): Generator<Pair> {
  if (!isRecord(value) && !Array.isArray(value)) yield [name, [formatValue(value)]]
  else for (const [key, each] of Object.entries(value)) yield* deepPairs(`${name}[${key}]`, each)
}

function* bounded(pairs: Iterable<Pair>, charsMax: number, overhead = 2): Generator<Pair> {
  let room = charsMax
  for (const pair of pairs) {
    room -= pair[0].length + pair[1].join().length + overhead
    if (room < 0) throw tooLong()
    yield pair
  }
}

function encodePairs(
  pairs: Iterable<Pair>,
  charsMax: number,
  isReserved: (name: string) => boolean,
): string {
  return Array.from(bounded(pairs, charsMax), ([name, parts, separator]) => {
    if (isReserved(name)) throw new BadArguments(`"${name}" cannot be set by a tool. Omit it.`)
    return `${encode(name)}=${parts.map(encode).join(separator)}`
  }).join('&')
}

function buildBody(
  { bodyArgument, members: names, operation, parameters }: Tool,
  values: ReadonlyMap<string, unknown>,
  root: JsonObject,
): { readonly type: string; readonly body: string } {
  const { type = '', schema, required, encoding } = operation.body ?? {}
  const members = [...values]
    .filter(([name]) => !parameters.has(name))
    .map(([name, each]) => [names.get(name) ?? name, each] as const)
  if (members.length === 0 && required !== true) return { type, body: '' }
  const value = bodyArgument === null ? Object.fromEntries(members) : values.get(bodyArgument)
  if (Object.keys(asObject(value)).some(isMethodOverride))
    throw new BadArguments('"_method" cannot be set by a tool. Omit it.')
  const bare = bareType(type)
  if (isJsonType(bare) || bare === '*/*') {
    const json = JSON.stringify(value)
    const body = LONG_INTEGER.test(json)
      ? JSON.stringify(withLongIntegers(value, [schema], root))
      : json
    return { type: bare.includes('*') ? 'application/json' : type, body }
  }
  if (!FORMS.includes(bare)) return { type, body: formatValue(value) }
  if (!isRecord(value)) throw new BadArguments(`"${bodyArgument}" must be an object.`)
  if (bare === 'multipart/form-data')
    return multipart(value, withAlternatives([schema], root), root)
  const pairs = encodedFields(value, encoding, root)
  return { type, body: encodePairs(pairs, FORM_BYTES_MAX, isMethodOverride) }
}

/** Several frameworks read the method from this member of a body. */
function isMethodOverride(name: string): boolean {
  return normalParameterName(name) === '-method'
}

/** Arguments are text, so files are too. */
function multipart(
  value: JsonObject,
  schemas: readonly JsonObject[],
  root: JsonObject,
): ReturnType<typeof buildBody> {
  const boundary = randomUUID()
  const isBinary = ({ format, items }: JsonObject): boolean =>
    (format ?? textIn(items, 'format')) === 'binary'
  const members = schemas.flatMap(({ properties }) => Object.entries(asObject(properties)))
  const files = new Map(
    members.filter(
      ([name, each]) => name in value && withAlternatives([each], root).some(isBinary),
    ),
  )
  const pairs = Object.entries(value).flatMap(([name, given]) =>
    [given].flat().map((each): Pair => [name, [formatValue(each)]]),
  )
  const parts = Array.from(bounded(pairs, FORM_BYTES_MAX, PART_HEAD_BYTES), ([name, [text]]) => {
    const quoted = `"${name.replaceAll(/["\\\r\n]/g, encode)}"`
    const file = files.has(name) ? `; filename=${quoted}` : ''
    return `--${boundary}\r\nContent-Disposition: form-data; name=${quoted}${file}\r\n\r\n${text}\r\n`
  })
  return {
    type: `multipart/form-data; boundary=${boundary}`,
    body: `${parts.join('')}--${boundary}--\r\n`,
  }
}
