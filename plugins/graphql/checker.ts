import { hash } from 'node:crypto'
import type { JsonObject } from 'raftway/content'
import type { RequestContext } from 'raftway/plugin'
import { BoundedMap, getOrCreate } from 'raftway/util'
import { analyze, tooManyTokens, type Analysis, type AnalysisSettings } from './analysis.ts'
import { computeCost, COUNT_MAX } from './cost.ts'
import type { GraphqlOptions } from './options.ts'
import { editsFor, readParameters, type Parameters } from './parameters.ts'
import { checkLimit, checkOperation, compilePolicies, type Policy } from './policy.ts'
import { badRequest, Refusal } from './refusal.ts'
import { readSchema, type Schema } from './schema.ts'

/** Characters in all GraphQL queries of a request. Variables do not count. @limit Other plugins */
const GRAPHQL_QUERY_CHARS_MAX = 128 * 1_024
/** Analyses and hashes that a worker keeps, for all routes together. */
const CACHED_MAX = 2_000
const CACHED_CHARS_MAX = 2 * 1_024 * 1_024

type CachedAnalysis = {
  readonly checker: number
  readonly operationName: string
  readonly analysis: Analysis
}

/** By the text of the query. One text may be used on several routes, and with several names. */
const ANALYSES = new BoundedMap<
  string,
  { readonly chars: number; readonly all: readonly CachedAnalysis[] }
>(CACHED_MAX, {
  sizeMax: CACHED_CHARS_MAX,
  sizeOf: ({ all, chars }) => chars * all.length,
})
const USES_PER_TEXT_MAX = 32
let checkers = 0

/** What the check of a request has found so far. It remains valid after a Refusal. */
export type Findings = {
  readonly operations: Analysis[]
  /** Of all operations. Set when they have passed, and then at least 1. */
  cost: number
  /** The number of operations in the batch. Absent or 0: the request is not a batch. */
  batchSize?: number
}

/** Routes share the options of their API. */
const SCHEMAS = new WeakMap<GraphqlOptions, Schema>()

/** Checks the operations of requests against the options of the plugin. */
export class Checker {
  readonly #id = checkers++
  readonly #settings: AnalysisSettings
  readonly #policyOf: (context: RequestContext) => Policy
  readonly #batchMax: number
  /** The listed queries by id and by hash. Null: any query may run. */
  readonly #listed: ReadonlyMap<string, string> | null
  readonly #listedTexts: ReadonlySet<string>
  /** Automatic persisted queries by hash. Not shared between routes, so that they cannot probe each other's queries. */
  readonly #registered = new BoundedMap<string, string>(CACHED_MAX, {
    sizeMax: CACHED_CHARS_MAX,
    sizeOf: ({ length }) => length,
  })

  constructor(options: GraphqlOptions) {
    const {
      tokensMax = 10_000,
      sizeArguments = ['first', 'last', 'limit'],
      persistedQueries,
    } = options
    const { schema: text } = options
    const schema = text === undefined ? null : getOrCreate(SCHEMAS, options, () => readSchema(text))
    this.#settings = { tokensMax, schema, sizePaths: sizeArguments.map((path) => path.split('.')) }
    this.#policyOf = compilePolicies(options, schema)
    this.#batchMax = options.batchMax ?? 10
    const listed = Object.entries(persistedQueries ?? {})
    const hashed = listed.map(([, text]) => [hash('sha256', text), text] as const)
    this.#listed = persistedQueries === undefined ? null : new Map([...hashed, ...listed])
    this.#listedTexts = new Set(listed.map(([, text]) => text))
  }

  /**
   * Checks one operation, or a list of them, and fills `findings`. Throws a Refusal. Returns, for each operation, the members that the
   * target must get instead of the client's, or null.
   */
  check(
    request: unknown,
    context: RequestContext,
    findings: Findings,
  ): readonly (JsonObject | null)[] {
    const all: readonly unknown[] = Array.isArray(request) ? request : [request]
    if (all.length === 0) throw badRequest('the batch is empty')
    if (all === request) {
      findings.batchSize = all.length
      checkLimit('batch', all.length, this.#batchMax)
    }
    const policy = this.#policyOf(context)
    const { tokensMax } = this.#settings
    const sum = { chars: 0, tokens: 0, aliases: 0, cost: 0, exempt: 0 }
    const edits = all.map((members) => {
      const parameters = readParameters(members)
      const text = this.#textOf(parameters)
      if ((sum.chars += text.length) > GRAPHQL_QUERY_CHARS_MAX)
        throw new Refusal('GRAPHQL_LIMIT_EXCEEDED', TOO_LONG)
      const operation = this.#analyze(text, parameters.operationName)
      findings.operations.push(operation)
      if ((sum.tokens += operation.tokens) > tokensMax) throw tooManyTokens(tokensMax)
      checkOperation(operation, policy)
      const cost = Math.max(
        computeCost(operation.cost, parameters.variables),
        parameters.areVariablesText ? computeCost(operation.cost, {}) : 0,
      )
      // Only one per request, or a batch could repeat it for free.
      if (operation.introspection === 'standard') sum.exempt = cost
      sum.cost += cost
      sum.aliases += operation.aliases
      return this.#forward(parameters, text)
    })
    checkLimit('aliases', sum.aliases, policy.aliasesMax)
    checkLimit('cost', sum.cost - sum.exempt, policy.costMax)
    findings.cost = Math.min(Math.max(1, sum.cost), COUNT_MAX)
    return edits
  }

  #textOf({ query, id, hash: given }: Parameters): string {
    const key = id ?? given
    if (query !== null) {
      // Otherwise a target might store the text under the hash of another query.
      if (given !== null && given !== hash('sha256', query))
        throw badRequest('sha256Hash is not the hash of the query')
      if (this.#listed === null || this.#listedTexts.has(query)) return query
      throw new Refusal('PERSISTED_QUERY_NOT_IN_LIST')
    }
    if (key === null) throw badRequest('the request has no query')
    if (this.#listed === null && id !== null)
      throw new Refusal(
        'PERSISTED_QUERY_NOT_IN_LIST',
        'the gateway has no list of persisted queries: send the text of the query',
      )
    const text =
      this.#listed === null
        ? this.#registered.get(key)
        : (this.#listed.get(key) ?? this.#listed.get(key.replace(/^sha256:/, '')))
    if (text !== undefined) return text
    throw new Refusal(
      this.#listed === null ? 'PERSISTED_QUERY_NOT_FOUND' : 'PERSISTED_QUERY_NOT_IN_LIST',
    )
  }

  /** An id may mean another query to the target, so it gets the checked text instead. A verified hash can only mean that text. */
  #forward(parameters: Parameters, text: string): JsonObject | null {
    const { query, id, hash: given } = parameters
    if (id !== null || (this.#listed !== null && given !== null)) return editsFor(parameters, text)
    if (query !== null && given !== null) this.#registered.set(given, query)
    return null
  }

  #analyze(text: string, operationName: string): Analysis {
    const known = ANALYSES.get(text)?.all ?? []
    for (const each of known) {
      if (each.checker === this.#id && each.operationName === operationName) return each.analysis
    }
    const analysis = analyze(text, operationName, this.#settings)
    const all = [{ checker: this.#id, operationName, analysis }, ...known].slice(
      0,
      USES_PER_TEXT_MAX,
    )
    ANALYSES.set(text, { chars: text.length, all })
    return analysis
  }
}

const TOO_LONG = `the queries of the request have more than ${GRAPHQL_QUERY_CHARS_MAX} characters: send long values as variables`
