import { asObject, tryParseJson, type JsonObject } from 'raftway/content'
import { deref, listMedia, listParameters, type OpenApi, type Operation } from 'raftway/openapi'
import { formValue, splitForm } from '../form-values.ts'
import type { ValidationRun } from '../json-schema/run.ts'
import type { SchemaNode, SchemaSet } from '../json-schema/schema.ts'
import { checkMemberCase, spellingCheck, type SpellingCheck } from '../other-spellings.ts'
import {
  describesOtherMembers,
  memberNames,
  findPropertySchema,
  valueOfTexts,
  type Texts,
} from '../json-schema/text-values.ts'
import { deepTexts, stepsAfter } from './deep-object.ts'
import {
  decodeText,
  expectedShape,
  styleFor,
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
  /** Whether a name in the request is a member of this parameter, if it is an exploded object. */
  readonly isMember: (key: string) => boolean
  readonly schema: SchemaNode | null
}

/** The locations of parameters, and the first step of their issues. */
export const ROOMS: ReadonlyMap<unknown, string> = new Map([
  ['path', 'path'],
  ['query', 'query'],
  ['header', 'headers'],
  ['cookie', 'cookies'],
  // OpenAPI 3.2: the whole query.
  ['querystring', 'query'],
])

/** OpenAPI 3.1.1, 4.8.12.2.1: these are described elsewhere. */
const NO_PARAMETERS = ['accept', 'content-type', 'authorization']

/** Returns the checks for the parameters of an operation. */
export function compileParameters(
  { root }: OpenApi,
  operation: Operation,
  schemas: SchemaSet,
): readonly Parameter[] {
  const all: LocatedParameter[] = []
  for (const [place, given] of listParameters(operation, (each) => deref(root, each))) {
    if (given === null) continue
    if (given['in'] === 'header' && NO_PARAMETERS.includes(String(given['name']).toLowerCase()))
      continue
    const parameter = compileParameter(given, place, schemas, all)
    if (parameter !== null) all.push(parameter)
  }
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
  siblings: readonly LocatedParameter[],
): LocatedParameter | null {
  const { name, in: room } = given
  const placeOfIssues = ROOMS.get(room)
  if (typeof name !== 'string' || placeOfIssues === undefined) return null
  const [media] = listMedia(schemas.root, given)
  const described = media === undefined ? given['schema'] : media[1]?.['schema']
  const below = media === undefined ? ['schema'] : ['content', media[0], 'schema']
  const schema = described === undefined ? null : schemas.node(described, [place, ...below])
  const isJson = media !== undefined && /[/+]json\b/i.test(media[0])
  const style = resolveStyle(given, String(room))
  let reader: ((request: RequestParts) => ReadResult) | null = null
  // Its shape depends on compiled schemas, which are slow to build.
  const shape = (): Shape => (isJson || schema === null ? 'text' : expectedShape(schema))
  const isDeep = style.style === 'deepObject'
  const isSpread = (): boolean => style.isExploded && !isDeep && shape() === 'object'
  const form = { schema, itemSchema: null, encoding: asObject(media?.[1]?.['encoding']) }
  const read = (request: RequestParts): ReadResult => {
    reader ??= createReader(String(room), {
      name,
      style: styleFor(style, schema),
      shape: shape(),
      isMember:
        schema !== null && isSpread() ? memberTest(schema, placeOfIssues, siblings) : () => false,
      schema,
    })
    return reader(request)
  }
  const convert = (texts: Texts, { query }: RequestParts, run: ValidationRun): unknown => {
    if (room === 'querystring' && shape() !== 'text')
      return formValue(splitForm(query), form, true, run)
    return isJson ? parseJson(texts, run) : valueOfTexts(schema, texts, run)
  }
  // A path that matches has all parameters that it needs.
  const isRequired = given['required'] === true && room !== 'path'
  const mayBeEmpty = given['allowEmptyValue'] === true
  return {
    schema,
    place: placeOfIssues,
    isDeep,
    names() {
      if (room === 'querystring') return []
      return schema !== null && isSpread() ? memberNames(schema) : [name]
    },
    check(request, run) {
      run.down(placeOfIssues)
      run.down(name)
      // An exploded object without members leaves nothing in the query, as with Spring's Pageable.
      const isEmptyObject = isRequired && room === 'query' && isSpread() && !hasName(request, name)
      const texts = read(request) ?? (isEmptyObject ? new Map<string, Texts>() : undefined)
      const isGood = ((): boolean => {
        if (texts === undefined) return !isRequired || run.fail('is required')
        if (texts === MALFORMED) return run.fail('is malformed')
        if (schema === null || (mayBeEmpty && texts === '')) return true
        const issueCount = run.issues.length
        const value = convert(texts, request, run)
        if (run.issues.length > issueCount) return false
        if (value === undefined) return run.fail('must be JSON')
        return schema.check(value, run) && checkMemberCase(schema, value, run)
      })()
      run.up()
      run.up()
      return isGood
    },
  }
}

/** Whether the query has a name, also as `name[x]` or `name.x`. */
function hasName({ queryValues }: RequestParts, name: string): boolean {
  return queryValues.keys().some((key) => key.split(/[[.]/, 1)[0] === name)
}

/** An exploded object has the members that its schema names. A map also has all names that no other parameter has. */
function memberTest(
  schema: SchemaNode,
  place: string,
  siblings: readonly LocatedParameter[],
): Description['isMember'] {
  const own = memberNames(schema)
  if (own.size > 0 && !describesOtherMembers(schema)) return (key) => own.has(key)
  const here = siblings.filter((each) => each.place === place)
  const taken = new Set(here.flatMap(({ names }) => [...names()]))
  return (key) => own.has(key) || !(taken.has(key) || taken.has(key.split('[', 1)[0] ?? ''))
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
      return ({ query }) => (query === '' ? undefined : decodeText(query, true))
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
  { name, style, shape, schema, isMember }: Description,
): ReadResult {
  if (shape !== 'text' && style.style === 'deepObject') return deepMembers(given, name, schema)
  if (shape === 'object' && style.isExploded) return explodedMembers(given, schema, isMember)
  const raw = given.get(name)
  if (raw === undefined) return undefined
  if (shape === 'list' && style.isExploded) return explodedList(raw, style)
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
  isMember: Description['isMember'],
): ReadResult {
  const members = new Map<string, Texts>()
  for (const [key, raw] of given) {
    if (!isMember(key)) continue
    const property = findPropertySchema(schema, key)
    const isList = raw.length > 1 || (property !== null && expectedShape(property) === 'list')
    members.set(
      key,
      isList
        ? explodedList(raw, styleFor({ style: 'form', isExploded: true }, property))
        : decodeText(raw[0] ?? '', true),
    )
  }
  return members.size === 0 ? undefined : members
}

/** `v=a&v=b`. Meilisearch's client sends `v=a%2Cb`, which is unambiguous if no element can contain a comma. */
function explodedList(raw: readonly string[], { splitsEscapedCommas }: Style): Texts {
  const texts = raw.map((text) => decodeText(text, true))
  return splitsEscapedCommas === true ? texts.flatMap((text) => text.split(',')) : texts
}
