// Decides whether a value is valid. Each schema is compiled to closures that return only true or false, so a valid value costs no
// messages or paths. No code is generated.
import { isObject, getOwnMember } from 'raftway/content'
import { getOrCreate } from 'raftway/util'
import { ASSERTIONS } from './assertions.ts'
import type { Pattern } from './pattern.ts'
import { isSlowToList, LIGHT_STEP, type ValidationRun } from './run.ts'
import type { SchemaNode } from './schema.ts'

/** Stands for all members or elements of a value. */
const ALL = -1

/** The names and indexes in a value that keywords have evaluated so far. Null: no `unevaluated…` keyword needs them. */
type EvaluatedKeys = (string | number)[] | null
type Test = (value: unknown, run: ValidationRun, depth: number, evaluated: EvaluatedKeys) => boolean

/** One bit for each type. `number` includes `integer`. */
const TYPE_BITS = { null: 1, boolean: 2, string: 4, integer: 8, number: 24, array: 32, object: 64 }
/** A malformed part of a form is undefined, which passes only without `type`. */
const UNDEFINED_BIT = 128
/** Frequent keywords that take less time than the call of a closure. */
const INLINED = /^(?:minimum|maximum)$/
/** Changing between more expressions than this is slower than repeating one. */
const FEW_PATTERNS = 8
/** Of the value of a discriminator, when it is compared without case. */
const TAG_CHARS_MAX = 128

/** A compiled schema. It exists before its keywords are compiled, because schemas may refer to each other. */
export class Verdict {
  readonly #schema: SchemaNode
  #types = 0
  #steps = LIGHT_STEP
  #min = -Infinity
  #max = Infinity
  #isNullable = false
  /** Whether it takes part in `$dynamicRef`, or has an `unevaluated…` keyword. */
  #needsContext = false
  #tests: readonly Test[] = []
  #otherMembers: Verdict | null = null
  #otherElements: Verdict | null = null

  constructor(schema: SchemaNode) {
    this.#schema = schema
  }

  /** Until this is called, no value is valid. */
  compile(): void {
    const schema = this.#schema
    const { keywords, isNullable } = schema.parse()
    const types = keywords.get('type') as readonly (keyof typeof TYPE_BITS)[] | undefined
    const members = membersTest(schema)
    const tests = [...keywords]
      .filter(([name]) => !INLINED.test(name) && (name !== 'required' || members === null))
      .flatMap(
        ([name, value]) => (ASSERTIONS[name] ?? APPLICATORS[name])?.(value as never, schema) ?? [],
      )
    this.#min = Number(keywords.get('minimum') ?? -Infinity)
    this.#max = Number(keywords.get('maximum') ?? Infinity)
    this.#tests = members === null ? tests : [...tests, members]
    this.#types = types?.reduce((bits, name) => bits | TYPE_BITS[name], 0) ?? -1
    if (schema.schema === false) this.#types = 0
    this.#steps = LIGHT_STEP * (1 + this.#tests.length / 2)
    this.#isNullable = isNullable
    this.#otherMembers = subschema(schema, 'unevaluatedProperties')
    this.#otherElements = subschema(schema, 'unevaluatedItems')
    this.#needsContext =
      schema.set.hasDynamicAnchors || (this.#otherMembers ?? this.#otherElements) !== null
  }

  /** `depth` counts the enclosing schemas. Throws TooMuchToCheck and OutOfTime. */
  accepts(
    value: unknown,
    run: ValidationRun,
    depth: number,
    evaluated: EvaluatedKeys = null,
  ): boolean {
    run.spend(this.#steps, depth)
    if (value === null && this.#isNullable) return true
    if ((this.#types & typeBit(value)) === 0) return false
    if (typeof value === 'number' && !(value >= this.#min && value <= this.#max)) return false
    if (this.#needsContext || evaluated !== null)
      return this.#acceptsInContext(value, run, depth, evaluated)
    const tests = this.#tests
    for (let at = 0; at < tests.length; at++)
      if (tests[at]?.(value, run, depth + 1, null) !== true) return false
    return true
  }

  #acceptsInContext(
    value: unknown,
    run: ValidationRun,
    depth: number,
    outer: EvaluatedKeys,
  ): boolean {
    const others = isObject(value)
      ? this.#otherMembers
      : Array.isArray(value)
        ? this.#otherElements
        : null
    const evaluated = outer ?? (others === null ? null : [])
    const start = evaluated?.length ?? 0
    run.spend(LIGHT_STEP)
    run.stack.push(this.#schema)
    let isValid = this.#tests.every((test) => test(value, run, depth + 1, evaluated))
    if (isValid && others !== null && evaluated !== null) {
      const own = evaluated.splice(start)
      evaluated.push(ALL)
      isValid = own.includes(ALL) || others.#acceptsRest(value as object, own, run, depth + 1)
    }
    run.stack.pop()
    // JSON Schema 2020-12, Core 7.7.1.2: a schema that fails has evaluated nothing.
    if (!isValid && evaluated !== null) evaluated.length = start
    return isValid
  }

  #acceptsRest(
    value: object,
    done: NonNullable<EvaluatedKeys>,
    run: ValidationRun,
    depth: number,
  ): boolean {
    run.spend(1 + done.length / 2)
    const skipped = new Set(done)
    const keys: Iterable<string | number> = Array.isArray(value)
      ? value.keys()
      : run.listNames(value)
    for (const key of keys)
      if (!skipped.has(key) && !this.accepts(Reflect.get(value, key), run, depth)) return false
    return true
  }
}

const VERDICTS = new WeakMap<SchemaNode, Verdict>()

/** Returns the one verdict of a schema, which may not be compiled yet. */
export function verdictOf(schema: SchemaNode): Verdict {
  return getOrCreate(VERDICTS, schema, () => new Verdict(schema))
}

function subschema(schema: SchemaNode, keyword: string): Verdict | null {
  const part = schema.partAt(keyword)
  return part === null ? null : verdictOf(part)
}

function typeBit(value: unknown): number {
  if (typeof value === 'string') return TYPE_BITS.string
  if (typeof value === 'number')
    return Number.isInteger(value) ? TYPE_BITS.integer : TYPE_BITS.number - TYPE_BITS.integer
  if (typeof value === 'boolean') return TYPE_BITS.boolean
  if (typeof value !== 'object') return UNDEFINED_BIT
  if (value === null) return TYPE_BITS.null
  return Array.isArray(value) ? TYPE_BITS.array : TYPE_BITS.object
}

/** By keyword. Each gets the parsed value of its keyword, and the schema that has it. */
const APPLICATORS: Readonly<Record<string, (given: never, owner: SchemaNode) => Test>> = {
  propertyNames(schema: SchemaNode) {
    const verdict = verdictOf(schema)
    return (value, run, depth) =>
      !isObject(value) || run.listNames(value).every((name) => verdict.accepts(name, run, depth))
  },
  dependentSchemas,
  dependencies: dependentSchemas,
  prefixItems(schemas: readonly SchemaNode[]) {
    const verdicts = schemas.map(verdictOf)
    return (value, run, depth, evaluated) => {
      if (!Array.isArray(value)) return true
      for (let at = 0; at < value.length && at < verdicts.length; at++) {
        if (verdicts[at]?.accepts(value[at], run, depth) !== true) return false
        evaluated?.push(at)
      }
      return true
    }
  },
  items(schema: SchemaNode, owner) {
    const [verdict, start] = [verdictOf(schema), prefixLength(owner)]
    return (value, run, depth, evaluated) => {
      if (!Array.isArray(value)) return true
      for (let at = start; at < value.length; at++)
        if (!verdict.accepts(value[at], run, depth)) return false
      evaluated?.push(ALL)
      return true
    }
  },
  contains(schema: SchemaNode, owner) {
    const { keywords } = owner.parse()
    const verdict = verdictOf(schema)
    const min = Number(keywords.get('minContains') ?? 1)
    const max = Number(keywords.get('maxContains') ?? Infinity)
    return (value, run, depth, evaluated) => {
      if (!Array.isArray(value)) return true
      let count = 0
      for (let at = 0; at < value.length; at++) {
        if (!verdict.accepts(value[at], run, depth)) continue
        count++
        evaluated?.push(at)
      }
      return count >= min && count <= max
    }
  },
  $ref: applying,
  $recursiveRef: applying,
  $dynamicRef(target: SchemaNode, owner) {
    const resolve = dynamicTarget(target, owner)
    return (value, run, depth, evaluated) =>
      verdictOf(resolve(run)).accepts(value, run, depth, evaluated)
  },
  allOf(schemas: readonly SchemaNode[]) {
    const verdicts = schemas.map(verdictOf)
    return (value, run, depth, evaluated) =>
      verdicts.every((verdict) => verdict.accepts(value, run, depth, evaluated))
  },
  anyOf: (schemas: readonly SchemaNode[], owner) => alternatives(schemas, owner, Infinity),
  oneOf: (schemas: readonly SchemaNode[], owner) => alternatives(schemas, owner, 1),
  not(schema: SchemaNode) {
    const verdict = verdictOf(schema)
    return (value, run, depth) => !verdict.accepts(value, run, depth)
  },
  if(schema: SchemaNode, owner) {
    const condition = verdictOf(schema)
    const [ifSo, ifNot] = [subschema(owner, 'then'), subschema(owner, 'else')]
    return (value, run, depth, evaluated) => {
      const branch = condition.accepts(value, run, depth, evaluated) ? ifSo : ifNot
      return branch === null || branch.accepts(value, run, depth, evaluated)
    }
  },
}

function applying(schema: SchemaNode): Test {
  const verdict = verdictOf(schema)
  return (value, run, depth, evaluated) => verdict.accepts(value, run, depth, evaluated)
}

/** Returns the number of elements that `items` does not apply to. */
export function prefixLength(schema: SchemaNode): number {
  const prefix = schema.parse().keywords.get('prefixItems')
  return Array.isArray(prefix) ? prefix.length : 0
}

/** The parsed value of `patternProperties`. */
export type PatternSchemas = readonly (readonly [Pattern, SchemaNode])[]

/** A name that `properties` or `required` mentions. */
type NamedProperty = {
  readonly name: string
  readonly verdict: Verdict | null
  readonly isRequired: boolean
}

/** Tests `properties`, `patternProperties`, `additionalProperties` and `required` in one pass. Null: it has none of the first three. */
function membersTest(schema: SchemaNode): Test | null {
  const { keywords } = schema.parse()
  const properties = (keywords.get('properties') ?? new Map()) as ReadonlyMap<string, SchemaNode>
  const byPattern = ((keywords.get('patternProperties') ?? []) as PatternSchemas).map(
    ([pattern, each]) => ({ pattern, verdict: verdictOf(each) }),
  )
  const additional = subschema(schema, 'additionalProperties')
  if (properties.size + byPattern.length === 0 && additional === null) return null
  const required = new Set(keywords.get('required') as readonly string[] | undefined)
  const byName = new Map<string, NamedProperty>()
  for (const name of [...required, ...properties.keys()]) {
    const part = properties.get(name)
    byName.set(name, {
      name,
      verdict: part ? verdictOf(part) : null,
      isRequired: required.has(name),
    })
  }
  // By position in the latest object. The next one usually has the same names, which saves the lookups.
  const recent = [...byName.values()]
  return (value, run, depth, evaluated) => {
    if (!isObject(value)) return true
    let missing = required.size
    let isValid = true
    let count = 0
    let first = ''
    // `for in` reads the members fastest. It goes on after a failure, because the steps depend on the number of names.
    for (const name in value) {
      const at = count++
      if (at === 0) first = name
      if (!isValid) continue
      let named = at < recent.length ? recent[at] : undefined
      if (named?.name !== name) {
        named = byName.get(name)
        if (named !== undefined && at < recent.length) recent[at] = named
      }
      if (named?.isRequired === true) missing--
      const verdict = named?.verdict ?? null
      const member = value[name]
      const isMatched =
        byPattern.length > 0 ? testPatterns(byPattern, [name, member], run, depth) : null
      const applied = verdict ?? (isMatched === null ? additional : null)
      isValid = isMatched !== false && (applied === null || applied.accepts(member, run, depth))
      if (applied !== null || isMatched !== null) evaluated?.push(name)
    }
    run.spend(count * (isSlowToList(count, first) ? 1 : LIGHT_STEP))
    return isValid && missing === 0
  }
}

/** Whether a member satisfies the schemas of all patterns that match its name. Null: none matches. */
function testPatterns(
  patterns: readonly { readonly pattern: Pattern; readonly verdict: Verdict }[],
  [name, member]: readonly [string, unknown],
  run: ValidationRun,
  depth: number,
): boolean | null {
  if (patterns.length > FEW_PATTERNS) run.spend(4 * patterns.length)
  let isMatched = false
  for (const { pattern, verdict } of patterns) {
    if (!pattern.test(name, run)) continue
    if (!verdict.accepts(member, run, depth)) return false
    isMatched = true
  }
  return isMatched || null
}

function dependentSchemas(schemas: ReadonlyMap<string, SchemaNode>): Test {
  const entries = Array.from(schemas, ([name, each]) => ({ name, verdict: verdictOf(each) }))
  return (value, run, depth, evaluated) => {
    if (!isObject(value)) return true
    run.spend(entries.length * LIGHT_STEP)
    return entries.every(
      ({ name, verdict }) =>
        !Object.hasOwn(value, name) || verdict.accepts(value, run, depth, evaluated),
    )
  }
}

/** At least one of the schemas must match, and at most `max`. */
function alternatives(schemas: readonly SchemaNode[], owner: SchemaNode, max: number): Test {
  const verdicts = schemas.map(verdictOf)
  const select = discriminator(schemas, owner, verdicts)
  return (value, run, depth, evaluated) => {
    const selected = select?.(value)
    if (selected !== undefined) return selected.accepts(value, run, depth, evaluated)
    let count = 0
    for (const verdict of verdicts) {
      if (!verdict.accepts(value, run, depth, evaluated)) continue
      if (++count > max) return allowsSeveral(schemas, owner, value, { run, depth })
      if (max > 1 && evaluated === null) return true
    }
    return count > 0
  }
}

/**
 * Whether a value may match several alternatives of a `oneOf`: the target tells them apart by an inherited discriminator, or they
 * overlap only because formats are turned off, as with an e-mail address and an empty string.
 */
export function allowsSeveral(
  schemas: readonly SchemaNode[],
  owner: SchemaNode,
  value: unknown,
  { run, depth }: { readonly run: ValidationRun; readonly depth: number },
): boolean {
  const tag = getOwnMember(owner.parse().inheritedDiscriminator, 'propertyName')
  if (typeof tag === 'string' && typeof getOwnMember(value, tag) === 'string') return true
  const { formats } = run
  if (formats === true) return false
  run.formats = true
  try {
    return schemas.filter((each) => verdictOf(each).accepts(value, run, depth)).length <= 1
  } finally {
    run.formats = formats
  }
}

/**
 * With the `discriminator` of OpenAPI, a property of the value selects the only alternative that is evaluated. Returns the function
 * that picks from `choices`, which has an entry for each alternative. Null: there is no discriminator.
 */
export function discriminator<T>(
  schemas: readonly SchemaNode[],
  owner: SchemaNode,
  choices: readonly T[],
): ((value: unknown) => T | undefined) | null {
  const given = getOwnMember(owner.schema, 'discriminator') ?? owner.parse().inheritedDiscriminator
  const [property, mapping] = ['propertyName', 'mapping'].map((name) => getOwnMember(given, name))
  if (typeof property !== 'string') return null
  const byName = new Map<string, T | undefined>()
  for (const [at, each] of schemas.entries()) {
    const reference = getOwnMember(each.schema, '$ref')
    if (typeof reference === 'string') byName.set(lastSegment(reference), choices[at])
  }
  // springdoc omits the mapping, and the value for `CreditCard` is usually `creditCard` or `CREDIT_CARD`.
  const fold = (name: string): string =>
    name.slice(0, TAG_CHARS_MAX).toLowerCase().replaceAll(/[_-]/g, '')
  const byFolded = new Map(Array.from(byName, ([name, choice]) => [fold(name), choice]))
  const byValue = new Map(byName)
  for (const [value, reference] of Object.entries(isObject(mapping) ? mapping : {}))
    byValue.set(value, byName.get(lastSegment(String(reference))) ?? byName.get(value))
  return (value) => {
    const tag = getOwnMember(value, property)
    if (isObject(tag) || Array.isArray(tag)) return undefined
    return (
      byValue.get(String(tag)) ?? (typeof tag === 'string' ? byFolded.get(fold(tag)) : undefined)
    )
  }
}

function lastSegment(reference: string): string {
  return reference.slice(reference.lastIndexOf('/') + 1)
}

/** Resolves a `$dynamicRef`. JSON Schema 2020-12, Core 8.2.3.2: the outermost resource that has the dynamic anchor wins. */
export function dynamicTarget(
  target: SchemaNode,
  { schema, set }: SchemaNode,
): (run: ValidationRun) => SchemaNode {
  const name = String(getOwnMember(schema, '$dynamicRef')).replace(/^[^#]*#/, '')
  const isAnchored = (node: SchemaNode | null): boolean =>
    getOwnMember(node?.schema, '$dynamicAnchor') === name
  if (!isAnchored(target)) return () => target
  const anchors = new Map<unknown, SchemaNode | null>()
  return (run) => {
    run.spend(1 + run.stack.length / 4)
    for (const { location } of run.stack) {
      const { resource } = location
      if (!anchors.has(resource)) anchors.set(resource, set.resolve(`#${name}`, resource))
      const anchor = anchors.get(resource) ?? null
      if (anchor !== null && isAnchored(anchor)) return anchor
    }
    return target
  }
}
