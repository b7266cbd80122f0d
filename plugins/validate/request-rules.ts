import { isJsonType } from 'raftway/http'
import {
  findOperation,
  listAllowedMethods,
  readOpenApi,
  type FoundOperation,
  type OpenApi,
  type Operation,
} from 'raftway/openapi'
import type { Issue, RequestContext } from 'raftway/plugin'
import { isAmbiguousPath, normalPath, toLenientPath } from 'raftway/routing'
import { Preparation } from 'raftway/util'
import { compileSchemas } from './json-schema/evaluation.ts'
import { jsonSchema, type SchemaNode } from './json-schema/schema.ts'
import {
  memberNames,
  findPropertySchema,
  collectTypes,
  valueOfTexts,
  type Texts,
} from './json-schema/text-values.ts'
import { RulesOfDocument } from './openapi/operation-rules.ts'
import { decodeText } from './openapi/parameter-styles.ts'
import type { Parameter } from './openapi/parameters.ts'
import type { BodyMedia } from './openapi/request-body.ts'
import { spellingCheck, type SpellingCheck } from './other-spellings.ts'
import type { ValidateOptions } from './options.ts'

/** The requirements for one request. */
export type RequestRules = {
  /** Must be done before the first check. */
  readonly preparation: Preparation<true>
  readonly parameters: readonly ParameterCheck[]
  /** The ways to read the values in the path. One of them must be valid. */
  readonly pathValues: readonly ReadonlyMap<string, string>[]
  readonly body: BodyRules
}

type ParameterCheck = Pick<Parameter, 'check' | 'schema'>

export type BodyRules = {
  readonly isRequired: boolean
  /** Returns the requirements for a body of a media type. Undefined: the type is not accepted. Null: bodies are not checked. */
  readonly mediaFor: ((type: string) => BodyMedia | undefined) | null
  /** The accepted media types, for error messages. */
  readonly types: readonly string[]
}

/** Finds the rules for a request, or the issue that makes it invalid immediately. */
export type FindRules = (context: RequestContext) => RequestRules | Issue

const NO_VALUES: RequestRules['pathValues'] = [new Map()]
const UNCHECKED: BodyRules = { isRequired: false, mediaFor: null, types: [] }
const NO_BODY: BodyRules = { isRequired: false, mediaFor: () => undefined, types: [] }

const NOTHING_DESCRIBED: RequestRules = {
  preparation: prepareSchemas([]),
  parameters: [],
  pathValues: NO_VALUES,
  body: NO_BODY,
}

/** Yields periodically, because a large document is slow to read. */
export function* compileRules(options: ValidateOptions): Generator<undefined, FindRules> {
  const { openapi, body, headers, query } = options
  if (openapi !== undefined) return yield* rulesOfText(openapi)
  const parameters = [
    ...(query === undefined ? [] : [checkOfQuery(jsonSchema(query))]),
    ...(headers === undefined ? [] : [checkOfHeaders(jsonSchema(headers))]),
  ]
  const schema = body === undefined ? null : jsonSchema(body)
  const preparation = prepareSchemas(
    [...listSchemas(parameters), schema].filter((each) => each !== null),
  )
  const common = { preparation, parameters, pathValues: NO_VALUES }
  if (schema === null) return () => ({ ...common, body: UNCHECKED })
  const media = { schema, itemSchema: null, encoding: {} }
  const rules = {
    mediaFor: (type: string) => (isJsonType(type) ? media : undefined),
    types: ['application/json'],
  }
  return ({ exchange }) => {
    const isRequired = METHODS_WITH_BODY.includes(exchange.method)
    return { ...common, body: { ...rules, isRequired } }
  }
}

/** Compiles the schemas of an operation. */
function prepareSchemas(schemas: readonly SchemaNode[]): Preparation<true> {
  return new Preparation(() => compileSchemas(schemas).then(() => true as const))
}

function listSchemas(parameters: readonly ParameterCheck[]): readonly SchemaNode[] {
  return parameters.map(({ schema }) => schema).filter((schema) => schema !== null)
}

const METHODS_WITH_BODY = ['POST', 'PUT', 'PATCH', 'QUERY']

function checkOfQuery(schema: SchemaNode): ParameterCheck {
  let checkNames: SpellingCheck | null = null
  return {
    schema,
    check({ queryValues }, run) {
      run.down('query')
      const texts = new Map<string, Texts>()
      for (const [name, raw] of queryValues) {
        const values = raw.map((text) => decodeText(text, true))
        const property = findPropertySchema(schema, name)
        const isList =
          values.length > 1 || (property !== null && collectTypes(property).has('array'))
        texts.set(name, isList ? values : (values[0] ?? ''))
      }
      checkNames ??= spellingCheck(memberNames(schema))
      const isGood =
        schema.check(valueOfTexts(schema, texts, run), run) && checkNames(queryValues, run)
      run.up()
      return isGood
    },
  }
}

function checkOfHeaders(schema: SchemaNode): ParameterCheck {
  const names = memberNames(schema)
  return {
    schema,
    check({ header }, run) {
      run.down('headers')
      const texts = new Map<string, Texts>()
      for (const name of names) {
        const value = header(name.toLowerCase())
        if (value !== undefined) texts.set(name, value)
      }
      const isGood = schema.check(valueOfTexts(schema, texts, run), run)
      run.up()
      return isGood
    },
  }
}

function* rulesOfText(text: string): Generator<undefined, FindRules> {
  const read = yield* readOpenApi(text)
  // Nodes have checked it, but a node of another version may accept more.
  if (!read.ok) return () => read.issues[0] ?? { path: '', message: 'cannot be checked' }
  const { openApi } = read
  const rules = new RulesOfDocument(openApi)
  const compiled = new Map<Operation, Omit<RequestRules, 'pathValues'>>()
  const rulesFor = (operation: Operation): Omit<RequestRules, 'pathValues'> => {
    const known = compiled.get(operation)
    if (known !== undefined) return known
    const { body, parameters } = rules.of(operation)
    const media = [...(body?.media.values() ?? [])].flatMap((each) => [
      each.schema,
      each.itemSchema,
    ])
    const schemas = [...listSchemas(parameters), ...media.filter((schema) => schema !== null)]
    const made = {
      preparation: prepareSchemas(schemas),
      parameters,
      body:
        body === null
          ? NO_BODY
          : {
              isRequired: body.isRequired,
              mediaFor: (type: string) => closestRange(body.media, type),
              types: [...body.media.keys()],
            },
    }
    compiled.set(operation, made)
    return made
  }
  return (context) => {
    const found = matchOperation(openApi, context)
    if (found === null) return NOTHING_DESCRIBED
    return 'message' in found
      ? found
      : { ...rulesFor(found.operation), pathValues: [found.values, ...found.readings] }
  }
}

/** Some servers ignore a final slash or the case of letters, so a path that a catch-all parameter matches may be another one to them. */
function listSpellings({ paths }: OpenApi, path: string): readonly string[] {
  const spellings = new Set([path])
  for (const each of new Set([path, path.replace(/(?<=[^/])\/$/, '')])) {
    const given = normalPath(each).slice(1).split('/')
    const folded = given.map((text) => text.toLowerCase())
    for (const { template } of paths.get(given.length) ?? []) {
      const fixed = template.segments.map(({ names, texts }) =>
        names.length === 0 ? texts[0] : undefined,
      )
      if (fixed.every((text, at) => text === undefined || text.toLowerCase() === folded[at]))
        spellings.add(`/${fixed.map((text, at) => text ?? given[at]).join('/')}`)
    }
  }
  return [...spellings]
}

/**
 * Finds the operation by the path that the target receives, because the target acts on that path. Falls back to the path that the
 * client requested, since some documents describe an API as its clients see it. Null: an OPTIONS request, which documents rarely
 * describe.
 */
function matchOperation(
  openApi: OpenApi,
  { exchange, route }: RequestContext,
): FoundOperation | Issue | null {
  const { method, path } = exchange
  const paths = new Set([route?.traits.rewritePath(path) ?? path, path])
  for (const each of paths) {
    const found = findOperation(openApi, method, each)
    if (found === null) continue
    // Some servers read `%2F` as a slash, or merge slashes.
    const lenient = isAmbiguousPath(each) ? toLenientPath(each) : each
    const isCatchAll = found.operation.templates[0].includes('+}')
    if (lenient === each && !isCatchAll) return found
    const other = (isCatchAll ? listSpellings(openApi, lenient) : [lenient])
      .map((reading) => findOperation(openApi, method, reading))
      .find((read) => read !== null && read.operation !== found.operation)
    if (!other) return found
    return {
      path: 'path',
      message: `could be read as ${other.operation.path}: use the canonical path`,
    }
  }
  const methods = [...paths].flatMap((each) => listAllowedMethods(openApi, each))
  if (methods.length > 0 && method === 'OPTIONS') return null
  if (methods.length > 0)
    return { path: 'method', message: `must be one of ${methods.join(', ')} here` }
  return { path: 'path', message: 'is not in the description of this API' }
}

/** Returns the value for the closest range: the type itself, then all of its group, then any. Undefined if none matches. */
function closestRange<T>(ranges: ReadonlyMap<string, T>, type: string): T | undefined {
  const slash = type.indexOf('/')
  return ranges.get(type) ?? ranges.get(`${type.slice(0, slash)}/*`) ?? ranges.get('*/*')
}
