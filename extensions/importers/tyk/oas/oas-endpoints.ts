import { stringify } from 'yaml'
import { parseSeconds } from '../common-plugins.ts'
import type { Context } from '../context.ts'
import {
  breakerEffect,
  cacheEffect,
  fromBase64,
  limitEffect,
  replyEffect,
  sizeEffect,
  templateFile,
  transformEffect,
  validateEffect,
  headersEffect,
  methodEffect,
  timeoutEffect,
} from '../effects.ts'
import { EndpointPath } from '../routes/endpoint-path.ts'
import type { EndpointContext } from '../classic/classic-endpoints.ts'
import type { Field } from '../field.ts'
import type { Effect, Endpoint, Plugins } from '../model.ts'
import { rewriteEffect, type GivenTrigger } from '../routes/url-rewrite.ts'
import type { Refusals } from '../refusals.ts'
import { asObject } from '#shared/text/json.ts'

/** An operation of the document. */
type Operation = {
  readonly path: string
  readonly method: string
  readonly document: Field
}

type Reader = (entry: Field, place: EndpointContext, operation: Operation) => Effect | null

const READERS: Readonly<Record<string, Reader>> = {
  ignoreAuthentication: () => ({ type: 'open' }),
  block: () => ({ type: 'block' }),
  internal: () => ({ type: 'block', cause: 'internal' }),
  allow: () => ({ type: 'allow' }),
  transformRequestMethod: (entry) => methodEffect(entry.at('toMethod')),
  transformRequestHeaders: (entry, { context }) => oasHeaders('request', entry, context),
  transformResponseHeaders: (entry, { context }) => oasHeaders('response', entry, context),
  transformRequestBody: (entry, { context }) => oasBody('request', entry, context),
  transformResponseBody: (entry, { context }) => oasBody('response', entry, context),
  urlRewrite: (entry, place, { path }) => {
    const given = {
      endpoint: path,
      pattern: entry.at('pattern').text,
      to: entry.at('rewriteTo'),
      triggers: entry.at('triggers').items.map(readTrigger),
    }
    return rewriteEffect(given, place, place.context)
  },
  cache: (entry, { cache }) => {
    const seconds = entry.at('timeout').number
    return seconds + cache.seconds > 0
      ? cacheEffect(seconds, cache, entry.at('cacheResponseCodes'))
      : null
  },
  enforceTimeout: (entry) => timeoutEffect(entry, 'value'),
  validateRequest: (entry, { context, listenPath }, operation) =>
    validateEffect(validateOptions(operation, listenPath), entry, context),
  mockResponse: (entry, place, operation) => mockEffect(entry, operation, place),
  circuitBreaker: (entry) => breakerEffect(entry, 'threshold', 'sampleSize', 'coolDownPeriod'),
  requestSizeLimit: (entry) => sizeEffect(entry.at('value')),
  rateLimit: (entry) => limitEffect(entry.at('rate').number, parseSeconds(entry.at('per'))),
}

/** Members of an operation that do nothing to requests. */
const SILENT = new Set(['trackEndpoint', 'doNotTrackEndpoint'])

/** Returns the endpoints of a document. */
export function oasEndpoints(
  definition: Field,
  place: EndpointContext,
  refusals: Refusals,
): readonly Endpoint[] {
  const operations = definition.at('x-tyk-api-gateway', 'middleware', 'operations')
  return listOperations(definition).flatMap(([id, operation]) =>
    operations.at(id).members.flatMap(([name, entry]): readonly Endpoint[] => {
      if (SILENT.has(name) || !isOn(entry)) return []
      const read = READERS[name]
      if (read === undefined) {
        refusals.add(entry, `${name} of ${operation.method} ${operation.path}`)
        return []
      }
      const effect = read(entry, place, operation)
      if (effect === null) return []
      // Tyk finds these by the operation, and the others by an expression.
      const isExact = name === 'validateRequest' || name === 'mockResponse'
      const text = isExact ? `^${operation.path}$` : operation.path
      const path = new EndpointPath(text, place.reading, place.listenPath)
      return [{ path, method: operation.method, field: entry, effect }]
    }),
  )
}

/** In plugin lists, each item has its own enabled flag. */
function isOn(entry: Field): boolean {
  return entry.at('enabled').isOn || entry.items.some((each) => each.at('enabled').isOn)
}

const METHODS = ['get', 'put', 'post', 'delete', 'options', 'head', 'patch', 'trace']

function listOperations(document: Field): readonly (readonly [id: string, Operation])[] {
  return document.at('paths').members.flatMap(([path, item]) =>
    METHODS.flatMap((method) => {
      const id = item.at(method, 'operationId').text
      return id === '' ? [] : [[id, { path, method: method.toUpperCase(), document }] as const]
    }),
  )
}

/** Returns the edits of headers that both the API and operations may have. */
export function oasHeaders(
  part: 'request' | 'response',
  entry: Field,
  context: Context,
): Effect | null {
  const set = pairsIn(entry.at('add'))
  return headersEffect(part, { set, remove: entry.at('remove').items }, context)
}

/** Headers are a list of names and values. Early versions of Tyk have an object. */
function pairsIn(headers: Field): readonly (readonly [string, Field])[] {
  const listed = headers.items.map((each) => [each.at('name').text, each.at('value')] as const)
  return [...listed, ...headers.members]
}

function oasBody(part: 'request' | 'response', field: Field, context: Context): Effect | null {
  const body = field.at('body').text
  const template = body === '' ? templateFile(field.at('path').text, context) : fromBase64(body)
  return transformEffect(
    part,
    { template, isXml: field.at('format').text === 'xml' },
    { field, context },
  )
}

function mockEffect(
  entry: Field,
  operation: Operation,
  { context, listenPath }: EndpointContext,
): Effect {
  const examples = entry.at('fromOASExamples')
  const given = examples.at('enabled').isOn ? findExample(examples, operation) : null
  if (given === null && examples.at('enabled').isOn) {
    // The plugin makes an example from the schema, as Tyk does.
    const { document, path, method } = operation
    const code = String(examples.at('code').number || 200)
    const response = document.at('paths', path, method.toLowerCase(), 'responses', code).value
    const responses = { [code]: response ?? { description: 'Any' } }
    const openapi = stringify(documentFor(operation, listenPath, { responses }))
    return { type: 'reply', isOpen: false, reply: { openapi } }
  }
  const headers = pairsIn(entry.at('headers')).map(([name, { text }]) => [name, text] as const)
  const fixed = { status: entry.at('code').number || 200, body: entry.at('body').text, headers }
  return replyEffect({ ...(given ?? fixed), isOpen: false }, entry, context)
}

type Example = Pick<Parameters<typeof replyEffect>[0], 'status' | 'body' | 'headers'>

/** Returns the response that the document has as an example. Null: none is written out. */
function findExample(wanted: Field, { path, method, document }: Operation): Example | null {
  const responses = document.at('paths', path, method.toLowerCase(), 'responses')
  const code = String(wanted.at('code').number || 200)
  const content = responses.at(code, 'content')
  const type = wanted.at('contentType').text || 'application/json'
  const media = content.at(type).isEmpty ? (content.members[0]?.[1] ?? content) : content.at(type)
  const named = media.at('examples', wanted.at('exampleName').text, 'value')
  const first = media.at('examples').members[0]?.[1].at('value')
  const found = [named, media.at('example'), first, media.at('schema', 'example')]
  const value = found.find((each) => each?.value !== undefined)?.value
  if (value === undefined) return null
  const body = typeof value === 'string' ? value : JSON.stringify(value)
  return { status: Number(code), body, headers: [['Content-Type', type]] }
}

function readTrigger(field: Field): GivenTrigger {
  return {
    field,
    to: field.at('rewriteTo'),
    needsAll: field.at('condition').text === 'all',
    conditions: field.at('rules').items.map((rule) => ({
      in: PARTS[rule.at('in').text] ?? null,
      name: rule.at('name').text,
      regex: rule.at('pattern').text,
      isReversed: rule.at('negate').isOn,
    })),
  }
}

const PARTS: Readonly<Record<string, 'headers' | 'query'>> = { header: 'headers', query: 'query' }

type Validate = Exclude<Plugins['validate'], false | undefined>

/**
 * Returns a check of requests to an operation. A single schema for a JSON body is inlined in the definition. Otherwise, the definition
 * gets a document with this operation alone.
 */
function validateOptions(given: Operation, listenPath: string): Validate {
  const { path, method, document } = given
  const item = document.at('paths', path)
  const operation = item.at(method.toLowerCase())
  const [parameters, requestBody] = [operation.at('parameters'), operation.at('requestBody')]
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
  if (isPlain && schema.members.length > 0) return { body: asObject(schema.value) }
  const part = {
    parameters: parameters.value,
    requestBody: requestBody.value,
    responses: { default: { description: 'Any' } },
  }
  return { openapi: JSON.stringify(documentFor(given, listenPath, part)) }
}

/** Returns a document with one operation, of which it has only `part`. */
function documentFor(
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
