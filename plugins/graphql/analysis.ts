import { GraphQLError } from 'graphql/error/GraphQLError.js'
import { parse } from 'graphql/language/parser.js'
import type {
  DocumentNode,
  FieldNode,
  FragmentDefinitionNode,
  OperationDefinitionNode,
  SelectionNode,
  SelectionSetNode,
  ValueNode,
} from 'graphql/language'
import { COUNT_MAX, findSizes, type CostFormula, type CostStep, type Size } from './cost.ts'
import { badRequest, Refusal } from './refusal.ts'
import type { Schema } from './schema.ts'

/** Nested selection sets and fragments in a GraphQL operation, whatever `depthMax` is. @limit Other plugins */
const GRAPHQL_NESTING_MAX = 250
/** The introspection query of graphql-js has 15 levels and 220 fields. Those of other tools differ a little. */
const STANDARD = { depth: 20, fields: 500 }

const INTROSPECTION_ROOTS = ['__schema', '__type']
/** Each of these lists leads back to types, so nesting them multiplies the response. */
const TYPE_LISTS = ['fields', 'inputFields', 'interfaces', 'possibleTypes']
const INTROSPECTION_FIELDS = new Set([
  ...INTROSPECTION_ROOTS,
  ...TYPE_LISTS,
  ...`__typename args defaultValue deprecationReason description directives enumValues isDeprecated isOneOf isRepeatable kind
    locations mutationType name ofType onField onFragment onOperation queryType specifiedByURL specifiedByUrl subscriptionType type
    types`.split(/\s+/),
])

/** The facts about an operation that depend neither on its variables nor on its caller. */
export type Analysis = {
  readonly type: 'query' | 'mutation' | 'subscription'
  /** Empty: it is anonymous. */
  readonly name: string
  /** In the whole document. */
  readonly tokens: number
  readonly depth: number
  readonly aliases: number
  readonly cost: CostFormula
  /** The selected fields as `Type.field`, without `__typename`. The type is empty if it is unknown. */
  readonly fields: readonly string[]
  /** `standard`: it selects nothing else, and is no larger than the queries of common tools. */
  readonly introspection: 'none' | 'standard' | 'other'
  /** It is a subscription, or uses `@defer` or `@stream`. */
  readonly isStreamed: boolean
}

/** The options that an analysis depends on. */
export type AnalysisSettings = {
  readonly tokensMax: number
  readonly sizePaths: readonly (readonly string[])[]
  readonly schema: Schema | null
}

/**
 * Parses a document, and measures the operation that a server would run. `name` is empty if the request has none. Throws a Refusal
 * if the document is malformed, ambiguous or too large. Each fragment is measured once, so the time is linear in the length.
 */
export function analyze(text: string, name: string, settings: AnalysisSettings): Analysis {
  const { definitions, tokenCount = 0 } = parseQuery(text, settings.tokensMax)
  const operations = new Map<string, OperationDefinitionNode>()
  const fragments = new Map<string, FragmentDefinitionNode>()
  for (const each of definitions) {
    if (each.kind === 'OperationDefinition') addOnce(operations, each.name?.value ?? '', each)
    else if (each.kind === 'FragmentDefinition') addOnce(fragments, each.name.value, each)
    else throw malformed('a query may contain only operations and fragments')
  }
  const [only] = operations.size === 1 ? operations.values() : []
  const operation = name === '' ? only : operations.get(name)
  if (operation === undefined)
    throw badRequest('operationName must select one operation of the query')
  return { tokens: tokenCount, ...new Measurer(fragments, settings).operation(operation) }
}

/** The refusal for a request with too many tokens. */
export function tooManyTokens(tokensMax: number): Refusal {
  return new Refusal(
    'GRAPHQL_LIMIT_EXCEEDED',
    `the request has more than ${tokensMax} tokens or comments (tokensMax)`,
  )
}

function parseQuery(text: string, tokensMax: number): DocumentNode {
  try {
    return parse(text, { noLocation: true, maxLexicalTokens: tokensMax, maxComments: tokensMax })
  } catch (error) {
    // The parser is recursive.
    if (error instanceof RangeError) throw tooDeep()
    if (!(error instanceof GraphQLError)) throw error
    if (error.message.endsWith('Parsing aborted.')) throw tooManyTokens(tokensMax)
    const { line = 1, column = 1 } = error.locations?.[0] ?? {}
    const place = `line ${line}, column ${column}`
    throw new Refusal(
      'GRAPHQL_PARSE_FAILED',
      `${place}: ${error.message}`,
      `syntax error in ${place}`,
    )
  }
}

/** Servers that do not validate differ in which of two definitions they use. */
function addOnce<T>(all: Map<string, T>, name: string, value: T): void {
  if (all.has(name)) throw malformed(`the query defines "${name}" twice`)
  all.set(name, value)
}

function malformed(message: string): Refusal {
  return new Refusal('GRAPHQL_PARSE_FAILED', message)
}

function tooDeep(): Refusal {
  return new Refusal(
    'GRAPHQL_LIMIT_EXCEEDED',
    `the query is nested more than ${GRAPHQL_NESTING_MAX} levels deep`,
  )
}

/** The size of a selection, with its fragments expanded. */
type Measure = {
  depth: number
  aliases: number
  fields: number
  /** Nesting of TYPE_LISTS. */
  typeLists: number
  /** A field at its top level is not a meta-field. */
  hasData: boolean
  /** The cost of a selection set that depends on no variable, or the index of its step. */
  cost: number | { readonly step: number }
}

const NOTHING: Measure = { depth: 0, aliases: 0, fields: 0, typeLists: 0, hasData: false, cost: 0 }

/** Measures one operation. */
class Measurer {
  readonly #fragments: ReadonlyMap<string, FragmentDefinitionNode>
  readonly #settings: AnalysisSettings
  /** Null while the fragment is being measured. */
  readonly #measured = new Map<string, Measure | null>()
  readonly #steps: CostStep[] = []
  readonly #fields = new Set<string>()
  readonly #names = new Set<string>()
  #isStreamed = false

  constructor(fragments: ReadonlyMap<string, FragmentDefinitionNode>, settings: AnalysisSettings) {
    this.#fragments = fragments
    this.#settings = settings
  }

  operation(node: OperationDefinitionNode): Omit<Analysis, 'tokens'> {
    const root = this.#settings.schema?.roots[node.operation] ?? ''
    const measure = this.#set(node.selectionSet, root, 1)
    const { aliases, cost, depth } = measure
    const steps = typeof cost === 'number' ? [{ fixed: cost, parts: [] }] : this.#steps
    const defaults = new Map<string, ValueNode | undefined>()
    for (const { variable, defaultValue } of node.variableDefinitions ?? [])
      addOnce(defaults, variable.name.value, defaultValue)
    return {
      type: node.operation,
      name: node.name?.value ?? '',
      depth,
      aliases,
      cost: { steps, defaults },
      fields: [...this.#fields],
      introspection: this.#introspection(measure),
      isStreamed: this.#isStreamed || node.operation === 'subscription',
    }
  }

  #introspection({
    aliases,
    depth,
    fields,
    hasData,
    typeLists,
  }: Measure): Analysis['introspection'] {
    // Subgraphs of Apollo Federation return their schema in `_service`.
    if (![...INTROSPECTION_ROOTS, '_service'].some((name) => this.#names.has(name))) return 'none'
    const isPure = !hasData && this.#names.isSubsetOf(INTROSPECTION_FIELDS)
    const isSmall =
      aliases === 0 && typeLists <= 1 && depth <= STANDARD.depth && fields <= STANDARD.fields
    return isPure && isSmall ? 'standard' : 'other'
  }

  #set({ selections }: SelectionSetNode, type: string, level: number): Measure {
    if (level > GRAPHQL_NESTING_MAX) throw tooDeep()
    const all = { ...NOTHING }
    const step: CostStep = { fixed: 0, parts: [] }
    for (const node of selections) {
      this.#isStreamed ||=
        node.directives?.some(({ name }) => name.value === 'defer' || name.value === 'stream') ===
        true
      const inner = this.#inside(node, type, level + 1)
      const field = node.kind === 'Field' ? node : null
      const own = field === null ? 0 : 1
      const name = field?.name.value ?? ''
      all.depth = Math.max(all.depth, inner.depth + own)
      all.typeLists = Math.max(all.typeLists, inner.typeLists + Number(TYPE_LISTS.includes(name)))
      all.aliases = Math.min(
        COUNT_MAX,
        all.aliases + inner.aliases + Number(field?.alias !== undefined),
      )
      all.fields = Math.min(COUNT_MAX, all.fields + inner.fields + own)
      all.hasData ||= field === null ? inner.hasData : !name.startsWith('__')
      step.fixed += own
      const given = field?.arguments
      this.#addCost(
        step,
        inner,
        given === undefined ? [] : findSizes(given, this.#settings.sizePaths),
      )
    }
    all.cost =
      step.parts.length === 0
        ? Math.min(step.fixed, COUNT_MAX)
        : { step: this.#steps.push(step) - 1 }
    return all
  }

  /** Only what depends on variables remains to be calculated for each request. */
  #addCost(into: CostStep, inner: Measure, sizes: readonly Size[]): void {
    // Each item of a list of scalars costs as much as a field.
    const cost = inner.cost === 0 && sizes.length > 0 ? 1 : inner.cost
    if (typeof cost !== 'number') into.parts.push({ step: cost.step, sizes })
    else if (sizes.every((size) => typeof size === 'number'))
      into.fixed += cost * Math.max(1, ...sizes)
    else into.parts.push({ step: this.#steps.push({ fixed: cost, parts: [] }) - 1, sizes })
  }

  /** Measures the subfields of a field, or the contents of a fragment. */
  #inside(node: SelectionNode, type: string, level: number): Measure {
    if (node.kind === 'Field') return this.#field(node, type, level)
    if (node.kind === 'InlineFragment')
      return this.#set(node.selectionSet, node.typeCondition?.name.value ?? type, level)
    const name = node.name.value
    const known = this.#measured.get(name)
    if (known === null) throw malformed(`the fragment "${name}" contains itself`)
    if (known !== undefined) return known
    const fragment = this.#fragments.get(name)
    if (fragment === undefined) throw malformed(`the fragment "${name}" is not defined`)
    this.#measured.set(name, null)
    const measure = this.#set(fragment.selectionSet, fragment.typeCondition.name.value, level)
    this.#measured.set(name, measure)
    return measure
  }

  #field(
    { name: { value: name }, selectionSet }: FieldNode,
    parent: string,
    level: number,
  ): Measure {
    const type = this.#settings.schema?.fields.get(`${parent}.${name}`)
    this.#names.add(name)
    // A type condition proves nothing without the schema: it may name an interface.
    if (name !== '__typename') this.#fields.add(`${type === undefined ? '' : parent}.${name}`)
    return selectionSet === undefined ? NOTHING : this.#set(selectionSet, type ?? '', level)
  }
}
