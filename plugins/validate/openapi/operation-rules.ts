import { isObject, getOwnMember, type JsonObject } from 'raftway/content'
import { deref, type OpenApi, type Operation } from 'raftway/openapi'
import type { Issue } from 'raftway/plugin'
import { ISSUES_MAX } from 'raftway/util'
import {
  DIALECT_WORDS,
  findDialect,
  DRAFT_2020,
  OPENAPI_30,
  type Dialect,
} from '../json-schema/dialect.ts'
import { PatternSet } from '../json-schema/pattern.ts'
import { schemaIssues } from '../json-schema/schema-issues.ts'
import { SCHEMA_ANCHORS_MAX, SchemaSet, type SchemaNode } from '../json-schema/schema.ts'
import { operationNotes } from './operation-notes.ts'
import { compileParameters, type Parameter } from './parameters.ts'
import { compileRequestBody, type RequestBodyRules } from './request-body.ts'

const OPENAPI_MEDIA_TYPES_MAX = 500
/** Parameters of one OpenAPI operation. @limit Request validation */
const OPENAPI_PARAMETERS_MAX = 500
/** Parameters and media types of all operations. Operations may share them, and each counts. */
const OPENAPI_INPUTS_MAX = 50_000
/** Locations that are listed for one note. */
const SAME_NOTES_MAX = 10

/** The requirements for requests to an operation. */
export type OperationRules = {
  readonly parameters: readonly Parameter[]
  /** Null: no body. */
  readonly body: RequestBodyRules | null
}

/** Compiles the rules of each operation on first use. */
export class RulesOfDocument {
  readonly #openApi: OpenApi
  readonly #schemas: SchemaSet
  readonly #rules = new Map<Operation, OperationRules>()

  constructor(
    openApi: OpenApi,
    patterns = new PatternSet(),
    { skipUnsupportedPatterns }: JsonObject = {},
  ) {
    this.#openApi = openApi
    const named = openApi.hasAnchors ? [getOwnMember(openApi.root, 'components')] : []
    this.#schemas = new SchemaSet(openApi.root, named, {
      dialect: dialectFor(openApi) ?? DRAFT_2020,
      isOfRequests: true,
      patterns,
      skipsPatterns: skipUnsupportedPatterns === true,
    })
  }

  get hasTooManyAnchors(): boolean {
    return this.#schemas.hasTooManyAnchors
  }

  of(operation: Operation): OperationRules {
    const known = this.#rules.get(operation)
    if (known !== undefined) return known
    const rules = {
      parameters: compileParameters(this.#openApi, operation, this.#schemas),
      body: compileRequestBody(this.#openApi, operation, this.#schemas),
    }
    this.#rules.set(operation, rules)
    return rules
  }
}

/**
 * Finds errors in everything that a document specifies about requests. Yields periodically. `patterns` is shared by all documents that
 * count towards one limit. Tolerated flaws, and what cannot be checked with the plugin's `options`, are added to `notes`.
 */
export function* requestIssues(
  openApi: OpenApi,
  patterns: PatternSet,
  notes: Issue[] = [],
  options: JsonObject = {},
): Generator<undefined, readonly Issue[]> {
  if (dialectFor(openApi) === null) return [{ path: 'jsonSchemaDialect', message: DIALECT_WORDS }]
  const rules = new RulesOfDocument(openApi, patterns, options)
  const issues: Issue[] = []
  if (rules.hasTooManyAnchors) {
    const bound = `${SCHEMA_ANCHORS_MAX} schemas with $id or an anchor (SCHEMA_ANCHORS_MAX)`
    return [{ path: 'components', message: `has more than ${bound}` }]
  }
  const schemas: SchemaNode[] = []
  let inputs = 0
  for (const operation of openApi.operations) {
    yield
    const { parameters, mediaTypes } = countInputs(openApi, operation)
    inputs += parameters + mediaTypes
    if (parameters > OPENAPI_PARAMETERS_MAX) {
      const bound = `${OPENAPI_PARAMETERS_MAX} parameters (OPENAPI_PARAMETERS_MAX)`
      issues.push({ path: operation.place, message: `has more than ${bound}` })
    }
    if (mediaTypes > OPENAPI_MEDIA_TYPES_MAX) {
      const bound = `${OPENAPI_MEDIA_TYPES_MAX} media types (OPENAPI_MEDIA_TYPES_MAX)`
      issues.push({ path: `${operation.place}.requestBody`, message: `has more than ${bound}` })
    }
    if (inputs > OPENAPI_INPUTS_MAX) {
      const bound = `${OPENAPI_INPUTS_MAX} parameters and media types (OPENAPI_INPUTS_MAX)`
      issues.push({ path: 'paths', message: `have more than ${bound}, counted for each operation` })
      break
    }
    if (issues.length === 0) schemas.push(...listSchemas(rules.of(operation)))
  }
  if (issues.length > 0) return issues.slice(0, ISSUES_MAX)
  const found = yield* schemaIssues(schemas, { findsMisspelt: false, notes })
  const uncheckedTypes = [options['uncheckedTypes']].flat()
  for (const operation of found.length === 0 ? openApi.operations : []) {
    yield
    notes.push(...operationNotes(openApi, operation, rules.of(operation).body, uncheckedTypes))
  }
  // Repetitions of one note must not crowd out a different one.
  const groups = [...Map.groupBy(notes.splice(0), ({ message }) => message)]
  for (const [message, same] of groups.slice(0, ISSUES_MAX)) {
    notes.push(...same.splice(0, SAME_NOTES_MAX))
    if (same.length > 0) notes.push({ path: `${same.length} more`, message })
  }
  if (groups.length > ISSUES_MAX)
    notes.push({ path: '', message: 'has further notes, which are omitted' })
  return found
}

/** Counts the inputs as written, before any are compiled. */
function countInputs(
  { root }: OpenApi,
  { item, value }: Operation,
): {
  readonly parameters: number
  readonly mediaTypes: number
} {
  const lists = [item['parameters'], value['parameters']].filter(Array.isArray)
  const content = getOwnMember(deref(root, value['requestBody']), 'content')
  return {
    parameters: lists.reduce((count, { length }) => count + length, 0),
    mediaTypes: isObject(content) ? Object.keys(content).length : 0,
  }
}

function listSchemas({ parameters, body }: OperationRules): readonly SchemaNode[] {
  const media = [...(body?.media.values() ?? [])]
  return [
    ...parameters.map(({ schema }) => schema),
    ...media.flatMap(({ schema, itemSchema }) => [schema, itemSchema]),
  ].filter((schema) => schema !== null)
}

/** Null if the document specifies an unknown dialect. */
function dialectFor({ root, version }: OpenApi): Dialect | null {
  if (version === '3.0') return OPENAPI_30
  const { jsonSchemaDialect: given } = root
  return typeof given === 'string' ? findDialect(given) : DRAFT_2020
}
