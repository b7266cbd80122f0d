import { unescape } from 'node:querystring'
import type { DescField, Registry } from '@bufbuild/protobuf'
import { asObject, getOwnMember, isObject, setOwn } from 'raftway/content'
import type { Budget } from './budget.ts'
import { checkMaskedBody, deriveMask } from './field-masks.ts'
import { FIELD_MASK, findFieldPath, isHttpBody, nestedMessage, scalarOf } from './fields.ts'
import { InvalidField } from './invalid-field.ts'
import { encodeJson, isJsonObject, parseBody } from './json-encoder.ts'
import { spansSegments } from './path-template.ts'
import type { Binding, Match } from './rules.ts'
import { protobuf } from './library.ts'

const { ScalarType } = protobuf()

/** The parts of a request, besides its path. The body is not compressed. */
export type RequestParts = {
  readonly query: string
  readonly body: Buffer
  readonly contentType: string
}

type Members = Record<string, unknown>

/** Fields in the name of a query parameter, such as `size.width`. A recursive type allows any number. */
const PARAMETER_DEPTH_MAX = 32
/** What it costs to copy a member of an object. */
const COPY_STEPS = 4
/** The spellings that Go's `strconv.ParseBool` accepts. */
const TRUE = /^(?:1|t|T|true|True|TRUE)$/
const FALSE = /^(?:0|f|F|false|False|FALSE)$/
const MAP_ENTRY = /^([^[]+)\[(.*)\]$/s

/** Builds and encodes the message of a call. Throws BudgetExceeded, or InvalidField with a path that starts with `query`, `body` or `path`. */
export function encodeRequest(
  match: Match,
  parts: RequestParts,
  registry: Registry,
  budget: Budget,
): Uint8Array {
  const { binding } = match
  const { input, output } = binding.method
  const encoding = {
    registry,
    budget,
    subjects: [binding.body?.at(-1)?.message ?? [], output].flat(),
  }
  // The values of the URL are encoded alone first, so that an error has the right place.
  const checked = (json: Members): Members => {
    encodeJson(input, json, encoding)
    return json
  }
  const hasQuery = parts.query !== '' && binding.body?.length !== 0
  const query = hasQuery ? within('query', () => checked(readQuery(binding, parts.query))) : {}
  const variables = match.values.map((_, at) =>
    within('path', () => checked(readVariable(match, at))),
  )
  const body = within('body', () => readBody(binding, parts))
  within('body', () => addMask(binding, query, body))
  let json: unknown = query
  if (body !== undefined) json = overlay(json, binding.body ?? [], body, budget)
  // Last, so that they win: access rules have seen only the path.
  for (const [at, fields] of binding.variables.entries())
    json = overlay(json, fields, fields.reduce<unknown>(readMember, variables[at]), budget)
  try {
    return encodeJson(input, json, encoding)
  } catch (error) {
    if (error instanceof InvalidField) error.dropSteps(binding.body?.length ?? 0)
    throw InvalidField.within('body', error)
  }
}

function within<T>(place: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw InvalidField.within(place, error)
  }
}

function readMember(json: unknown, { jsonName, name }: DescField): unknown {
  return getOwnMember(json, jsonName) ?? getOwnMember(json, name)
}

/** Returns JSON with a value at the end of `fields`. It replaces both spellings of each field, and the other members of its oneof. */
function overlay(
  json: unknown,
  [field, ...rest]: readonly DescField[],
  value: unknown,
  budget: Budget,
): unknown {
  if (field === undefined) return value
  const given = json ?? {}
  // The encoder reports it.
  if (!isJsonObject(given)) return json
  const replaced = new Set(
    (field.oneof?.fields ?? [field]).flatMap(({ jsonName, name }) => [jsonName, name]),
  )
  const members = Object.entries(given)
  budget.spend(replaced.size + COPY_STEPS * members.length)
  const others = members.filter(([key]) => !replaced.has(key))
  const inner = overlay(readMember(given, field), rest, value, budget)
  return Object.fromEntries([...others, [field.jsonName, inner]])
}

/** Whether the binding passes the request body as bytes, whatever its type. */
export function acceptsRawBody({ body, method }: Binding): boolean {
  const field = body?.at(-1)
  return body !== null && isHttpBody(field === undefined ? method.input : nestedMessage(field))
}

/** Undefined: there is no body, or the binding has none. */
function readBody(binding: Binding, { body, contentType }: RequestParts): unknown {
  if (acceptsRawBody(binding)) return { contentType, data: body.toString('base64') }
  return binding.body === null || body.length === 0 ? undefined : parseBody(body)
}

function addMask({ body: fields, updateMask }: Binding, query: Members, body: unknown): void {
  const type = fields?.at(-1)?.message
  if (updateMask === null || type === undefined) return
  const given = getOwnMember(query, updateMask.jsonName)
  if (typeof given === 'string' && /[^\s,]/.test(given)) return checkMaskedBody(type, given, body)
  setOwn(query, updateMask.jsonName, deriveMask(type, asObject(body)).join(','))
}

function readVariable({ binding: { template, variables }, values }: Match, at: number): Members {
  const json = createMembers()
  const variable = template.variables[at]
  const encoded = values[at] ?? ''
  const keepsSlashes = variable !== undefined && spansSegments(template, variable)
  try {
    const text = decode(keepsSlashes ? encoded.replaceAll(/%(2f)/gi, '%25$1') : encoded)
    setParameter(json, variables[at] ?? [], text)
  } catch (error) {
    throw InvalidField.within(variable?.name ?? '', error)
  }
  return json
}

/** Ignores the parameters that are not fields, or whose fields come from the path or the body. */
function readQuery({ method, body, variables }: Binding, query: string): Members {
  const json = createMembers()
  const taken = body === null ? variables : [body, ...variables]
  for (const pair of query.replaceAll('+', ' ').split('&')) {
    const equals = pair.includes('=') ? pair.indexOf('=') : pair.length
    const name = unescape(pair.slice(0, equals))
    const [, path = name, key] = MAP_ENTRY.exec(name) ?? []
    const fields = findFieldPath(method.input, path)
    if (fields === null || taken.some((own) => own.every((field, at) => field === fields[at])))
      continue
    try {
      setParameter(json, fields, decode(pair.slice(equals + 1)), key)
    } catch (error) {
      throw InvalidField.within(name, error)
    }
  }
  return json
}

function setParameter(
  json: Members,
  fields: readonly DescField[],
  text: string,
  key?: string,
): void {
  const field = fields.at(-1)
  if (field === undefined) return
  if (fields.length > PARAMETER_DEPTH_MAX) throw new InvalidField('is nested too deeply')
  const holder = fields
    .slice(0, -1)
    .reduce((outer, { jsonName }) => memberOf(outer, jsonName), json)
  const { fieldKind, jsonName } = field
  const value = fromText(field, text)
  const before = holder[jsonName]
  if (fieldKind === 'list') {
    if (Array.isArray(before)) before.push(value)
    else holder[jsonName] = [value]
  } else if (fieldKind === 'map') {
    if (key === undefined) throw new InvalidField('is a map: write NAME[KEY]=VALUE')
    setOnce(memberOf(holder, jsonName), key, value)
  } else if (key !== undefined) throw new InvalidField('is not a map')
  else if (field.message?.typeName === FIELD_MASK && typeof before === 'string')
    holder[jsonName] = `${before},${text}`
  else setOnce(holder, jsonName, value)
}

/** Other plugins may have checked the first value or the last. */
function setOnce(holder: Members, name: string, value: unknown): void {
  if (holder[name] !== undefined) throw new InvalidField('has more than one value')
  holder[name] = value
}

/** Returns the JSON for a text in the URL. The library reads numbers from strings. */
function fromText(field: DescField, text: string): unknown {
  if (field.message?.typeName === 'google.protobuf.Struct') return parseBody(Buffer.from(text))
  const scalar = scalarOf(field)
  if (scalar === ScalarType.BOOL) return TRUE.test(text) || (FALSE.test(text) ? false : text)
  // Base64 has no spaces, so the client has left a plus sign unescaped.
  if (scalar === ScalarType.BYTES) return text.replaceAll(' ', '+')
  return field.enum !== undefined && /^-?\d+$/.test(text) ? Number(text) : text
}

function memberOf(holder: Members, name: string): Members {
  const member = (holder[name] ??= createMembers())
  if (!isObject(member)) throw new InvalidField('has more than one value')
  return member
}

/** Without a prototype, because clients choose the keys of maps. */
function createMembers(): Members {
  return Object.create(null) as Members
}

function decode(encoded: string): string {
  try {
    return decodeURIComponent(encoded)
  } catch {
    throw new InvalidField('is not percent-encoded UTF-8')
  }
}
