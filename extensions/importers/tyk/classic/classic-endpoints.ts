import { tryParseJson, isObject, type JsonObject } from '#shared/text/json.ts'
import type { Context } from '../context.ts'
import type { Cache } from '../common-plugins.ts'
import {
  breakerEffect,
  cacheEffect,
  fromBase64,
  limitEffect,
  lostEffect,
  replyEffect,
  sizeEffect,
  templateFile,
  transformEffect,
  validateEffect,
  headersEffect,
  methodEffect,
  timeoutEffect,
} from '../effects.ts'
import { EndpointPath, type PathReading } from '../routes/endpoint-path.ts'
import type { Field } from '../field.ts'
import type { GivenHeaders } from '../headers.ts'
import type { Effect, Endpoint } from '../model.ts'
import { rewriteEffect, type GivenTrigger, type RewriteContext } from '../routes/url-rewrite.ts'

/** What endpoints need to know of their API. */
export type EndpointContext = RewriteContext & {
  readonly reading: PathReading
  readonly context: Context
  readonly cache: Cache
  /** Tyk changes responses only with a processor for it. */
  readonly processors: ReadonlyMap<string, Field>
}

/** Creates the effect of an entry, or returns null if it has none. */
type Reader = (entry: Field, place: EndpointContext) => Effect | null

/** Lists whose entries change requests and responses. */
const LISTS: Readonly<Record<string, Reader>> = {
  url_rewrites: (entry, place) => {
    const given = {
      endpoint: entry.at('path').text,
      pattern: entry.at('match_pattern').text,
      to: entry.at('rewrite_to'),
      triggers: entry.at('triggers').items.map(readTrigger),
    }
    return rewriteEffect(given, place, place.context)
  },
  method_transforms: (entry) => methodEffect(entry.at('to_method')),
  transform_headers: (entry, { context }) => headersEffect('request', headersIn(entry), context),
  transform_response_headers: (entry, { context, processors }) =>
    processors.has('header_injector') || !entry.at('delete_headers').isEmpty
      ? headersEffect('response', headersIn(entry), context)
      : noteProcessor(entry, context),
  transform: (entry, place) => bodyEffect('request', entry, place),
  transform_response: (entry, place) => {
    if (!place.processors.has('response_body_transform')) {
      place.context.remarks.note(
        `${entry.place}: the template applies without response_processors, as in later versions of Tyk`,
      )
    }
    return bodyEffect('response', entry, place)
  },
  transform_jq: lostBodies,
  transform_jq_response: lostBodies,
  persist_graphql: lostBodies,
  size_limits: (entry) => sizeEffect(entry.at('size_limit')),
  validate_json: (entry, { context }) => {
    const inBase64 = fromBase64(entry.at('schema_b64').text)
    const schema = entry.at('schema').isEmpty
      ? tryParseJson(inBase64 ?? '')
      : entry.at('schema').value
    return validateEffect({ body: isObject(schema) ? newerSchema(schema) : {} }, entry, context)
  },
  hard_timeouts: (entry) => timeoutEffect(entry, 'timeout'),
  circuit_breakers: (entry) =>
    breakerEffect(entry, 'threshold_percent', 'samples', 'return_to_service_after'),
  advance_cache_config: (entry, place) =>
    place.cache.seconds > 0
      ? cacheEffect(entry.at('timeout').number, place.cache, entry.at('cache_response_codes'))
      : null,
  rate_limit: (entry) => limitEffect(entry.at('rate').number, entry.at('per').number),
  mock_response: (entry, { context }) => fixedReply(entry, 'body', context),
  internal: () => ({ type: 'block', cause: 'internal' }),
}

function lostBodies(entry: Field, { context }: EndpointContext): Effect {
  return lostEffect(
    entry,
    'this body transformation has no counterpart: see the plugin transform',
    context,
  )
}

/** Lists that decide who may call, in the order in which Tyk checks them. */
const ACCESS_LISTS = { ignored: 'open', black_list: 'block', white_list: 'allow' } as const

/** Returns the endpoints of a version. */
export function classicEndpoints(version: Field, place: EndpointContext): readonly Endpoint[] {
  const isExtended = version.at('use_extended_paths').isOn
  const lists = version.at(isExtended ? 'extended_paths' : 'paths')
  const { reading, listenPath, context } = place
  const ignoresCase = reading.ignoresCase || version.at('ignore_endpoint_case').isOn
  const pathOf = (entry: Field, text: string): EndpointPath =>
    new EndpointPath(
      text,
      { ...reading, ignoresCase: ignoresCase || entry.at('ignore_case').isOn },
      listenPath,
    )
  const endpoints = Object.entries(ACCESS_LISTS).flatMap(([list, type]) =>
    lists.at(list).items.flatMap((field): readonly Endpoint[] => {
      if (!isExtended)
        return [{ path: pathOf(field, field.text), method: null, field, effect: { type } }]
      if (field.at('disabled').isOn) return []
      const path = pathOf(field, field.at('path').text)
      return accessEffects(field, type, context).map((each) => ({ path, field, ...each }))
    }),
  )
  if (!isExtended) return endpoints
  const others = Object.entries(LISTS).flatMap(([list, read]) =>
    lists.at(list).items.flatMap((field): readonly Endpoint[] => {
      const effect = field.at('disabled').isOn ? null : read(field, place)
      if (effect === null) return []
      return [
        { path: pathOf(field, field.at('path').text), method: readMethod(field), field, effect },
      ]
    }),
  )
  const cached = lists.at('cache').items.flatMap((field): readonly Endpoint[] => {
    if (place.cache.seconds === 0 || field.text === '') return []
    const effect = cacheEffect(0, place.cache)
    return [{ path: pathOf(field, field.text), method: null, field, effect }]
  })
  return [...endpoints, ...others, ...cached]
}

function readMethod(entry: Field): string | null {
  return entry.at('method').text.toUpperCase() || null
}

/** An entry has one method, or an action for each of several. */
function accessEffects(
  entry: Field,
  type: 'open' | 'block' | 'allow',
  context: Context,
): readonly Pick<Endpoint, 'method' | 'effect'>[] {
  const actions = entry.at('method_actions').members
  if (actions.length === 0) return [{ method: readMethod(entry), effect: { type } }]
  return actions.map(([method, action]) => {
    const kind = action.at('action').text
    if (kind === 'no_action' || kind === '') return { method, effect: { type } }
    // Tyk blocks actions that it does not know.
    if (kind !== 'reply') return { method, effect: { type: 'block' } }
    return { method, effect: fixedReply(action, 'data', context) }
  })
}

function fixedReply(entry: Field, body: string, context: Context): Effect {
  const headers = entry.at('headers').members.map(([name, { text }]) => [name, text] as const)
  const given = { status: entry.at('code').number, body: entry.at(body).text, headers }
  return replyEffect({ ...given, isOpen: true }, entry, context)
}

function headersIn(entry: Field): GivenHeaders {
  return { set: entry.at('add_headers').members, remove: entry.at('delete_headers').items }
}

function bodyEffect(
  part: 'request' | 'response',
  entry: Field,
  { context }: EndpointContext,
): Effect | null {
  const data = entry.at('template_data')
  const source = data.at('template_source').text
  const isFile = data.at('template_mode').text === 'file'
  const template = isFile ? templateFile(source, context) : fromBase64(source)
  const isXml = data.at('input_type').text === 'xml'
  return transformEffect(part, { template, isXml }, { field: entry, context })
}

/** Reports that headers are not added without their processor. Edits that remove a header always apply, as in later versions. */
export function noteProcessor({ place }: Field, { remarks }: Context): null {
  remarks.note(
    `${place}: Tyk up to 5.2 changes responses only with header_injector in response_processors, and so does the import`,
  )
  return null
}

/** Converts a draft 4 schema, which most definitions use, to current JSON Schema. */
function newerSchema({ $schema: _version, ...schema }: JsonObject): JsonObject {
  const newer = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(newer)
    return isObject(value) ? newerSchema(value) : value
  }
  const members = Object.entries(schema).flatMap(([name, value]): [string, unknown][] => {
    if (name === 'id' && typeof value === 'string') return []
    if (['enum', 'const', 'default'].includes(name)) return [[name, value]]
    const bound = { exclusiveMinimum: 'minimum', exclusiveMaximum: 'maximum' }[name]
    if (bound === undefined || typeof value !== 'boolean') return [[name, newer(value)]]
    return value ? [[name, schema[bound]]] : []
  })
  return Object.fromEntries(members)
}

const CONDITIONS = { header_matches: 'headers', query_val_matches: 'query' } as const
const OTHER_CONDITIONS = ['path_part_matches', 'session_meta_matches', 'request_context_matches']

function readTrigger(field: Field): GivenTrigger {
  const options = field.at('options')
  const known = Object.entries(CONDITIONS).flatMap(([list, part]) =>
    options.at(list).members.map(([name, match]) => ({
      in: part,
      name,
      regex: match.at('match_rx').text,
      isReversed: match.at('reverse').isOn,
    })),
  )
  const hasOthers =
    !options.at('payload_matches').isEmpty ||
    OTHER_CONDITIONS.some((list) => options.at(list).members.length > 0)
  const other = { in: null, name: '', regex: '', isReversed: false }
  return {
    field,
    to: field.at('rewrite_to'),
    needsAll: field.at('on').text === 'all',
    conditions: hasOthers ? [...known, other] : known,
  }
}
