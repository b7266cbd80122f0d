import {
  compileValue,
  isObject,
  parseValueTemplate,
  rawPathValue,
  variableValue,
  type JsonObject,
  type TemplateVariable,
} from 'raftway/content'
import { encodeRequestTarget, HEADER_VALUE_CHARS_MAX, isJsonType, maySetHeader } from 'raftway/http'
import { deref, findOperation, listAllowedMethods, readOpenApi } from 'raftway/openapi'
import {
  encodeHeaderValue,
  errorReply,
  HttpHeaders,
  reply,
  withHeaders,
  withReason,
  type PluginServices,
  type Reply,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import { BoundedMap, detachBytes, Preparation, whenReady } from 'raftway/util'
import { ownError } from './error-messages.ts'
import { fillBody, parseBody, type Body } from './body.ts'
import type { ReplyOptions } from './options.ts'
import type plugin from './plugin.ts'

const NOT_FOUND = errorReply('NOT_FOUND')

/** The client's choice among the examples. An empty string means no preference. */
type ExamplePreference = {
  readonly accept: string
  readonly code: string
  readonly example: string
}

type ExampleResponse = {
  readonly status: number
  readonly headers: readonly (readonly [string, string])[]
  readonly body: string
}

type Respond = (context: RequestContext) => Reply

/** Routes share the options of their API. */
const MOCKS = new WeakMap<ReplyOptions, Preparation<Respond>>()

/** Browsers cache a 308 permanently, even a mistaken one. Both preserve the method (RFC 9110 15.4.8, 15.4.9). */
const REDIRECT_STATUS = 307

export const setup: Setup<typeof plugin> = (options, host) => {
  const { openapi, redirect, status = REDIRECT_STATUS } = options
  if (openapi !== undefined) {
    const mock = MOCKS.get(options) ?? new Preparation(() => compileMock(openapi))
    MOCKS.set(options, mock)
    return { respond: (context) => whenReady(mock, context, (respond) => respond(context)) }
  }
  if (redirect === undefined) return { respond: compileFixed(options, host) }
  const addressOf = compileRedirect(redirect)
  return {
    respond: (context) => {
      const address = addressOf(context)
      if (address === null) return TOO_LONG
      return reply({ status, headers: { Location: encodeHeaderValue(address) } })
    },
  }
}

const NOTHING = Buffer.alloc(0)
const TOO_LONG = withReason(
  errorReply('INTERNAL'),
  'the response that the plugin reply has built is too large',
)

function compileFixed(
  { body, headers = {}, status = 200 }: ReplyOptions,
  services: PluginServices,
): Respond {
  const parsed = body === undefined ? null : parseBody(body, headers)
  const fixed = parsed === null ? NOTHING : fixedBody(parsed)
  const values = Object.entries(headers)
    .filter(([name]) => parsed === null || name.toLowerCase() !== 'content-type')
    .map(([name, template]) => ({ name, valueOf: compileValue(template, services) }))
  const type = new HttpHeaders({ 'Content-Type': parsed && encodeHeaderValue(parsed.type) })
  return (context) => {
    const all = new HttpHeaders(type)
    for (const { name, valueOf } of values) {
      const value = valueOf(context)
      if (typeof value === 'string') all.append(name, encodeHeaderValue(value))
    }
    if (parsed === null || fixed !== null)
      return reply({ status, headers: all, body: fixed ?? NOTHING })
    const filled = fillBody(parsed, (variable) => variableValue(variable, context))
    return filled === null ? TOO_LONG : reply({ status, headers: all, body: filled })
  }
}

/** Null: the body has variables. */
function fixedBody({ parts }: Body): Buffer | null {
  return parts.every((part) => typeof part === 'string') ? detachBytes(parts.join('')) : null
}

/** Compiles an address that `redirectFault` accepts. Null: it becomes too long. */
function compileRedirect(text: string): (context: RequestContext) => string | null {
  const parsed = parseValueTemplate(text)
  const parts = (parsed.ok ? parsed.template : []).map((part) =>
    typeof part === 'string' ? encodeRequestTarget(part) : part,
  )
  const isPath = text.startsWith('/')
  return (context) => {
    let address = ''
    for (const part of parts) {
      address += typeof part === 'string' ? part : renderVariable(part, context)
      if (address.length > HEADER_VALUE_CHARS_MAX) return null
    }
    // Browsers treat the text after `//` or `/\` as a host.
    return isPath ? address.replace(/^[/\\]+/, '/') : address
  }
}

/** A part of the client's address stays as it was sent, so that `a%2Fb` stays one segment. Others are percent-encoded. */
function renderVariable(variable: TemplateVariable, context: RequestContext): string {
  const { name, of } = variable
  const { exchange, route } = context
  if (name === 'request.origin' || name === 'request.host')
    return variableValue(variable, context) ?? ''
  // With the changes that the route makes in `rewrite`.
  if (name === 'request.uri') return sent(context.outgoing.path)
  if (name === 'path' && route?.traits.match === 'template') {
    return sent(rawPathValue(route.path, exchange.path, of) ?? '')
  }
  return encodeURIComponent((variableValue(variable, context) ?? '').toWellFormed())
}

function sent(text: string): string {
  // Each character is one byte, as received.
  return encodeRequestTarget(Buffer.from(text, 'latin1').toString()).replaceAll('\\', '%5C')
}

const WRONG_METHOD = ownError('METHOD_NOT_ALLOWED.mock')

/** Number of distinct responses cached per document. */
const READY_MAX = 1_000

/**
 * Responds with the examples of an OpenAPI document. Like other mock servers, it accepts `Prefer: code=404` and `Prefer: example=NAME`
 * from the client. Yields periodically, because a large document is slow to read.
 */
function* compileMock(text: string): Generator<undefined, (context: RequestContext) => Reply> {
  const read = yield* readOpenApi(text)
  // The definition was validated. If this version cannot read the document, it has no operation.
  if (!read.ok) return () => NOT_FOUND
  const { openApi } = read
  const ready = new BoundedMap<string, Reply>(READY_MAX)
  return ({ exchange, outgoing }) => {
    const { method } = exchange
    const [path = ''] = outgoing.path.split('?', 1)
    const found =
      findOperation(openApi, method, path) ?? findOperation(openApi, method, exchange.path)
    if (found === null) return refusal(listAllowedMethods(openApi, path))
    const wanted = wantedBy(exchange.header('accept'), exchange.header('prefer'))
    const { operation } = found
    const key = [operation.method, operation.path, ...Object.values(wanted)].join('\n')
    let reply = ready.get(key)
    if (reply === undefined) {
      reply = buildReply(exampleResponse(openApi.root, operation.value, wanted))
      ready.set(key, reply)
    }
    return reply
  }
}

function refusal(methods: readonly string[]): Reply {
  if (methods.length === 0) return NOT_FOUND
  return withHeaders(WRONG_METHOD, { Allow: encodeHeaderValue(methods.join(', ')) })
}

function buildReply({ status, headers, body }: ExampleResponse): Reply {
  const encoded = headers.map(([name, value]) => [name, encodeHeaderValue(value)] as const)
  return reply({ status, headers: encoded, body: detachBytes(body) })
}

function wantedBy(accept = '', prefer = ''): ExamplePreference {
  const preference = (name: string): string => {
    // RFC 7240 2: preferences are separated by commas, and their parameters by semicolons.
    const pair = prefer
      .split(/[,;]/)
      .find((each) => each.trim().toLowerCase().startsWith(`${name}=`))
    return pair?.split('=')[1]?.trim().replaceAll('"', '') ?? ''
  }
  return { accept, code: preference('code'), example: preference('example') }
}

/** Returns an example response of an operation: the first success, unless the client wants another one. */
function exampleResponse(
  root: JsonObject,
  operation: JsonObject,
  wanted: ExamplePreference,
): ExampleResponse {
  const responses = deref(root, operation['responses']) ?? {}
  const key = keyFor(Object.keys(responses), wanted.code)
  const status = parseStatus(key, wanted.code)
  const response = deref(root, responses[key]) ?? {}
  const headers = Object.entries(deref(root, response['headers']) ?? {})
    .filter(([name]) => maySetHeader(name) && !/^content-type$/i.test(name))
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

function parseStatus(key: string, code: string): number {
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
  const value = given.find((each) => each !== undefined) ?? generateExample(root, holder['schema'])
  if (isJson) return `${JSON.stringify(value)}\n`
  return isObject(value) || Array.isArray(value) ? JSON.stringify(value) : String(value)
}

/** Deeper parts of an example are omitted: a schema may contain itself. */
const DEPTH_MAX = 16
/** Characters that one example may have, roughly. A large example in a schema may be used many times. */
const CHARS_MAX = 256 * 1_024
/** The size charged for each generated value. */
const CHARS_EACH = 100
/** Subschemas visited for one example. Heavily recursive schemas would otherwise take seconds. */
const PARTS_MAX = 10_000

/** Builds an example from the examples, defaults and constants in a schema. A part without any gets the simplest value of its type. */
function generateExample(root: JsonObject, schema: unknown): unknown {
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
    const declared = declaredValue(schema)
    this.#left -= declared === undefined ? CHARS_EACH : JSON.stringify(declared).length
    if (declared !== undefined) return this.#left < 0 ? null : declared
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
function declaredValue(schema: JsonObject): unknown {
  const { const: constant, default: usual, enum: values, example, examples } = schema
  const lists = [examples, values].map((list) => (Array.isArray(list) ? list[0] : undefined))
  return [example, lists[0], constant, usual, lists[1]].find((value) => value !== undefined)
}
