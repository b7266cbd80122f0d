import { isObject, getOwnMember, tryParseJson, type JsonObject } from 'raftway/content'
import { deref, type OpenApi, type Operation } from 'raftway/openapi'
import type { ValidationRun } from '../json-schema/run.ts'
import type { SchemaNode, SchemaSet } from '../json-schema/schema.ts'
import { checkMemberCase, spellingCheck, type SpellingCheck } from '../other-spellings.ts'
import {
  excludesComma,
  memberNames,
  findSubschema,
  collectTypes,
  valueOfTexts,
  type Texts,
} from '../json-schema/text-values.ts'
import { deepTexts, stepsAfter } from './deep-object.ts'
import {
  decodeText,
  readPathValue,
  splitValue,
  type Shape,
  type Style,
} from './parameter-styles.ts'

/** The parts of a request that parameters are read from. Values are still percent-encoded. */
export type RequestParts = {
  readonly path: ReadonlyMap<string, string>
  readonly query: string
  /** By decoded name. */
  readonly queryValues: ReadonlyMap<string, readonly string[]>
  readonly header: (lowerCaseName: string) => string | undefined
  readonly cookies: ReadonlyMap<string, readonly string[]>
}

/** A parameter of an operation, ready to check requests. */
export type Parameter = {
  /** Null: any value is accepted. */
  readonly schema: SchemaNode | null
  /** Checks a request. Issues begin with `path`, `query`, `headers` or `cookies`. */
  readonly check: (request: RequestParts, run: ValidationRun) => boolean
}

/** A parameter, and where a request has it. */
type LocatedParameter = Parameter & {
  /** The first step of its issues. */
  readonly place: string
  readonly isDeep: boolean
  /** Its names in a request. Call it after the schemas are compiled. */
  readonly names: () => Iterable<string>
}

/** Values that cannot be read as their style requires. */
const MALFORMED = Symbol('malformed')
type ReadResult = Texts | undefined | typeof MALFORMED

type Description = {
  readonly name: string
  readonly style: Style
  readonly shape: Shape
  readonly schema: SchemaNode | null
}

const ROOMS: ReadonlyMap<unknown, string> = new Map([
  ['path', 'path'],
  ['query', 'query'],
  ['header', 'headers'],
  ['cookie', 'cookies'],
  // OpenAPI 3.2: the whole query.
  ['querystring', 'query'],
])

/** OpenAPI 3.1.1, 4.8.12.2.1: these are described elsewhere. */
const NO_PARAMETERS = ['accept', 'content-type', 'authorization']

/** Returns the parameters of an operation. Its own replace those of its path with the same name and location. */
export function compileParameters(
  { root }: OpenApi,
  { item, value, place }: Operation,
  schemas: SchemaSet,
): readonly Parameter[] {
  const found = new Map<string, LocatedParameter>()
  for (const [holder, at] of [
    [item, place.slice(0, place.lastIndexOf('.'))],
    [value, place],
  ] as const) {
    const list = holder['parameters']
    for (const [index, each] of (Array.isArray(list) ? list : []).entries()) {
      const given = deref(root, each)
      const { in: room, name } = given ?? {}
      if (given === null || typeof room !== 'string' || typeof name !== 'string') continue
      if (room === 'header' && NO_PARAMETERS.includes(name.toLowerCase())) continue
      const parameter = compileParameter(given, `${at}.parameters.${index}`, schemas)
      if (parameter !== null) found.set(`${room} ${name}`, parameter)
    }
  }
  const all = [...found.values()]
  return [...all, ...spellingsIn('query', all), ...spellingsIn('cookies', all)]
}

/** Returns the check for other spellings of the parameters in one place, if there are any. */
function spellingsIn(
  place: 'query' | 'cookies',
  all: readonly LocatedParameter[],
): readonly Parameter[] {
  const here = all.filter((each) => each.place === place)
  const namesOf = (some: readonly LocatedParameter[]): string[] =>
    some.flatMap(({ names }) => [...names()])
  let checkNames: SpellingCheck | null = null
  const check: Parameter['check'] = ({ cookies, queryValues }, run) => {
    checkNames ??= spellingCheck(namesOf(here), namesOf(here.filter(({ isDeep }) => isDeep)))
    run.down(place)
    const isGood = checkNames(place === 'query' ? queryValues : cookies, run)
    run.up()
    return isGood
  }
  return here.length === 0 ? [] : [{ schema: null, check }]
}

function compileParameter(
  given: JsonObject,
  place: string,
  schemas: SchemaSet,
): LocatedParameter | null {
  const { name, in: room, content } = given
  const placeOfIssues = ROOMS.get(room)
  if (typeof name !== 'string' || placeOfIssues === undefined) return null
  const [media] = Object.entries(isObject(content) ? content : {})
  const described = media === undefined ? given['schema'] : getOwnMember(media[1], 'schema')
  const below = media === undefined ? ['schema'] : ['content', media[0], 'schema']
  const schema = described === undefined ? null : schemas.node(described, [place, ...below])
  const isJson = media !== undefined && /[/+]json\b/i.test(media[0])
  const style = resolveStyle(given, String(room))
  let reader: ((request: RequestParts) => ReadResult) | null = null
  // Its shape depends on compiled schemas, which are slow to build.
  const shape = (): Shape => (isJson || schema === null ? 'text' : expectedShape(schema))
  const isDeep = style.style === 'deepObject'
  const isSpread = room === 'querystring' || (style.isExploded && !isDeep)
  const read = (request: RequestParts): ReadResult => {
    reader ??= createReader(String(room), {
      name,
      style: styleFor(style, schema),
      shape: shape(),
      schema,
    })
    return reader(request)
  }
  const isRequired = given['required'] === true
  const mayBeEmpty = given['allowEmptyValue'] === true
  return {
    schema,
    place: placeOfIssues,
    isDeep,
    names: () =>
      schema !== null && isSpread && shape() === 'object' ? memberNames(schema) : [name],
    check(request, run) {
      run.down(placeOfIssues)
      run.down(name)
      const texts = read(request)
      const isGood = ((): boolean => {
        if (texts === undefined) return !isRequired || run.fail('is required')
        if (texts === MALFORMED) return run.fail('is malformed')
        if (schema === null || (mayBeEmpty && texts === '')) return true
        const value = isJson ? parseJson(texts, run) : valueOfTexts(schema, texts, run)
        if (value === undefined) return run.fail('must be JSON')
        return schema.check(value, run) && checkMemberCase(schema, value, run)
      })()
      run.up()
      run.up()
      return isGood
    },
  }
}

/** Undefined: it is not JSON. */
function parseJson(texts: Texts, run: ValidationRun): unknown {
  if (typeof texts !== 'string') return undefined
  run.readNumbers(texts)
  return tryParseJson(texts)
}

function resolveStyle({ style, explode }: JsonObject, room: string): Style {
  const usual = room === 'query' || room === 'cookie' ? 'form' : 'simple'
  const name = typeof style === 'string' ? style : usual
  return { style: name, isExploded: typeof explode === 'boolean' ? explode : name === 'form' }
}

/** Completes a style with what the schema of its value permits. */
export function styleFor(style: Style, schema: SchemaNode | null): Style {
  const isTuple = findSubschema(schema, 'prefixItems', '0') !== null
  return {
    ...style,
    splitsEscapedCommas: !isTuple && excludesComma(findSubschema(schema, 'items')),
  }
}

/** Returns the shape that a schema expects in a location where all values are strings. */
export function expectedShape(schema: SchemaNode): Shape {
  const types = collectTypes(schema)
  if (types.has('array')) return 'list'
  return types.has('object') ? 'object' : 'text'
}

function createReader(
  room: string,
  description: Description,
): (request: RequestParts) => ReadResult {
  const { name, shape, style } = description
  switch (room) {
    case 'path':
      return ({ path }) => {
        const raw = path.get(name)
        return raw === undefined ? undefined : (readPathValue(raw, name, style, shape) ?? MALFORMED)
      }
    case 'header': {
      const lower = name.toLowerCase()
      return ({ header }) => {
        const raw = header(lower)
        return raw === undefined ? undefined : trimmed(raw, description)
      }
    }
    case 'querystring':
      return ({ query, queryValues }) => {
        if (query === '') return undefined
        return shape === 'text' ? decodeText(query, true) : collectMembers(queryValues, () => true)
      }
    case 'cookie':
      return ({ cookies }) => readNamed(cookies, description)
    default:
      return ({ queryValues }) => readNamed(queryValues, description)
  }
}

/** Header values are not percent-encoded, and may have spaces after a comma. */
function trimmed(raw: string, { style, shape }: Description): Texts {
  const plain = raw.replaceAll('%', '%25')
  return splitValue(shape === 'text' ? plain : plain.replaceAll(/,\s+/g, ','), style, shape)
}

/** Reads a parameter of a query, a form or the cookies. */
function readNamed(
  given: ReadonlyMap<string, readonly string[]>,
  { name, style, shape, schema }: Description,
): ReadResult {
  if (shape !== 'text' && style.style === 'deepObject') return deepMembers(given, name, schema)
  if (shape === 'object' && style.isExploded) return explodedMembers(given, schema)
  const raw = given.get(name)
  if (raw === undefined) return undefined
  if (shape === 'list' && style.isExploded) return raw.map((text) => decodeText(text, true))
  // Several generated clients repeat the name whatever the style is.
  if (shape === 'list' && raw.length > 1)
    return raw.flatMap((text) => (text === '' ? text : splitValue(text, style, shape, true)))
  // A target could read the first or the last one.
  return raw.length > 1 ? MALFORMED : splitValue(raw[0] ?? '', style, shape, true)
}

/** `point[x]=1&point[y]=2` */
function deepMembers(
  given: ReadonlyMap<string, readonly string[]>,
  name: string,
  schema: SchemaNode | null,
): ReadResult {
  const pairs = [...given].flatMap(([key, values]) => {
    const steps = stepsAfter(name, key)
    return steps === null ? [] : values.map((raw) => ({ steps, text: decodeText(raw, true) }))
  })
  return pairs.length === 0 ? undefined : (deepTexts(pairs, schema) ?? MALFORMED)
}

/** `x=1&y=2`: each property of the schema is a separate parameter. */
function explodedMembers(
  given: ReadonlyMap<string, readonly string[]>,
  schema: SchemaNode | null,
): ReadResult {
  return collectMembers(given, (key) => schema?.partAt('properties', key) !== null)
}

function collectMembers(
  given: ReadonlyMap<string, readonly string[]>,
  isOne: (key: string) => boolean,
): ReadResult {
  const members = new Map<string, Texts>()
  for (const [key, raw] of given) {
    if (!isOne(key)) continue
    const texts = raw.map((text) => decodeText(text, true))
    members.set(key, texts.length > 1 ? texts : (texts[0] ?? ''))
  }
  return members.size === 0 ? undefined : members
}
