import { isObject, memberOf, type Members } from '../openapi/json.ts'
import type { Issue } from '../errors.ts'
import { DIALECT_WORDS, dialectOf, type Dialect } from './dialect.ts'
import { KEYWORDS } from './keywords.ts'
import type { Run } from './run.ts'
import { Seen } from './seen.ts'
import type { Check, Checker, Site } from './types.ts'

/** Values of one `enum`, and members of one `properties`. */
const SCHEMA_ENTRIES_MAX = 10_000

/** The document that schemas stand in. */
export type Surroundings = {
  readonly isOfRequests: boolean
  readonly nodeAt: (schema: unknown, at: SchemaPlace) => SchemaNode
  readonly refer: (reference: string, resource: unknown) => SchemaNode | null
  readonly referLate: Site['referLate']
  readonly patternOf: Site['patternOf']
}

export type SchemaPlace = {
  /** Null: `path` begins at the document. */
  readonly above: SchemaPlace | null
  /** Such as `components`, `schemas`, `Pet`. Becomes a text only for an issue, because names may be very long. */
  readonly path: readonly string[]
  /** The schema with an `$id` around it, or the document. */
  readonly resource: unknown
  /** Unless the schema says another one by `$schema`. */
  readonly dialect: Dialect
  /** The closest schema with `$recursiveAnchor` around it. */
  readonly recursive?: SchemaNode | undefined
}

/** Another schema that a schema uses. */
type Use = {
  readonly node: SchemaNode
  /** It checks the same value, not a part of it. */
  readonly isOfSameValue: boolean
}

/** Documents have many schemas, and most have neither. */
const NO_USES: Use[] = []
const NO_ISSUES: Issue[] = []

/** One schema of a document. It is compiled on first use: of a large document, most requests need little. */
export class SchemaNode implements Checker {
  /** As it was written. */
  readonly schema: unknown
  readonly #around: Surroundings
  readonly #at: SchemaPlace
  #uses: Use[] = NO_USES
  #issues: Issue[] = NO_ISSUES
  #notes: readonly Issue[] = NO_ISSUES
  #checks: readonly Check[] | null = null
  #isNullable = false
  /** Some keyword needs to know what the others have seen. */
  #tracks = false

  constructor(around: Surroundings, schema: unknown, at: SchemaPlace) {
    this.#around = around
    this.schema = schema
    this.#at = at
  }

  /** Where it stands in its document. */
  get place(): string {
    return textOf(this.#at)
  }

  /** Mistakes in this schema, without those of schemas that it uses. */
  get issues(): readonly Issue[] {
    this.#compiled()
    return this.#issues
  }

  /** Flaws in this schema that are tolerated. */
  get notes(): readonly Issue[] {
    this.#compiled()
    return this.#notes
  }

  get uses(): readonly Use[] {
    this.#compiled()
    return this.#uses
  }

  /** Returns the schema at a path within this one: `items`, or `properties` and a name. Null: there is none. */
  partAt(...path: readonly string[]): SchemaNode | null {
    const part = path.reduce(memberOf, this.schema)
    if (!isObject(part) && typeof part !== 'boolean') return null
    return this.#around.nodeAt(part, this.#below(path))
  }

  check(value: unknown, run: Run, seen: Seen | null): boolean {
    const checks = this.#checks ?? this.#compiled()
    if (value === null && this.#isNullable) return true
    run.enter()
    const { scopes } = run
    const { resource } = this.#at
    const isOther = scopes.at(-1) !== resource
    if (isOther) scopes.push(resource)
    // What schemas beside this one have seen does not count here.
    const own = this.#tracks ? new Seen() : seen
    let isValid = true
    for (const check of checks) {
      if (check(value, run, own)) continue
      isValid = false
      if (run.isDone) break
    }
    if (isOther) scopes.pop()
    if (isValid && own !== null && own !== seen) seen?.add(own, run)
    run.leave()
    return isValid
  }

  #compiled(): readonly Check[] {
    if (this.#checks !== null) return this.#checks
    // A part may use the whole.
    this.#checks = []
    const { schema } = this
    if (isObject(schema)) this.#checks = this.#compile(schema)
    else if (schema === false) this.#checks = [(_, run) => run.fail('is not permitted')]
    else if (schema !== true) this.#issue('must be a schema: an object, true or false')
    return this.#checks
  }

  #compile(schema: Members): readonly Check[] {
    const { $schema: version } = schema
    const dialect = typeof version === 'string' ? dialectOf(version) : this.#at.dialect
    if (dialect === null) {
      this.#issue(DIALECT_WORDS, '$schema')
      return []
    }
    const site = this.#siteOf(schema, dialect)
    const isRefAlone = dialect.isRefAlone && typeof schema['$ref'] === 'string'
    const checks: Check[] = []
    for (const [name, compile] of KEYWORDS) {
      if (!Object.hasOwn(schema, name) || (isRefAlone && name !== '$ref')) continue
      if (countEntries(schema[name]) > SCHEMA_ENTRIES_MAX) {
        this.#issue(`has more than ${SCHEMA_ENTRIES_MAX} entries (SCHEMA_ENTRIES_MAX)`, name)
        continue
      }
      const check = compile(repaired(name, site), site)
      if (check === null) continue
      checks.push(check)
      if (name.startsWith('unevaluated')) this.#tracks = true
    }
    this.#isNullable = dialect.hasNullable && schema['nullable'] === true
    return checks
  }

  #siteOf(schema: Members, dialect: Dialect): Site {
    const { isOfRequests, nodeAt, patternOf, refer, referLate } = this.#around
    const uses: Use[] = []
    this.#uses = uses
    const use = (isOfSameValue: boolean, node: SchemaNode): SchemaNode => {
      uses.push({ node, isOfSameValue })
      return node
    }
    const partAt = (path: readonly string[]): SchemaNode => {
      let part: unknown = schema
      for (const step of path) part = (part as Members)[step]
      return nodeAt(part, { ...this.#below(path), dialect })
    }
    return {
      schema,
      dialect,
      isOfRequests,
      sameValue: (...path) => use(true, partAt(path)),
      partOfValue: (...path) => use(false, partAt(path)),
      refer: (reference) => {
        const node = refer(reference, this.#at.resource)
        return node === null ? null : use(true, node)
      },
      referLate,
      referAround: () => (this.#at.recursive === undefined ? null : use(true, this.#at.recursive)),
      patternOf,
      flaw: (message, meaning, keyword) => {
        const note = { path: textOf(this.#below([keyword])), message: `${message}; ${meaning}` }
        if (isOfRequests) this.#notes = [...this.#notes, note]
        else this.#issue(message, keyword)
      },
      issue: (message, ...path) => this.#issue(message, ...path),
    }
  }

  #issue(message: string, ...path: readonly string[]): null {
    if (this.#issues === NO_ISSUES) this.#issues = []
    this.#issues.push({ path: textOf(this.#below(path)), message })
    return null
  }

  #below(path: readonly string[]): SchemaPlace {
    const { resource, dialect } = this.#at
    const recursive = memberOf(this.schema, '$recursiveAnchor') === true ? this : this.#at.recursive
    return { above: this.#at, path, resource, dialect, recursive }
  }
}

const TAKES_NUMBER = /^(?:min|max|exclusive|multipleOf)/

/** Returns the value of a keyword. A number in quotes is read as the number. */
function repaired(keyword: string, { flaw, schema }: Site): unknown {
  const given = schema[keyword]
  if (typeof given !== 'string' || !TAKES_NUMBER.test(keyword) || !/^-?\d+(\.\d+)?$/.test(given))
    return given
  flaw('must be a number', `it is read as ${given}`, keyword)
  return Number(given)
}

const STEP_CHARS_MAX = 100

/** Joins the steps of a place. Long names are cut off. */
function textOf(place: SchemaPlace): string {
  const steps: string[] = []
  for (let at: SchemaPlace | null = place; at !== null; at = at.above) {
    steps.unshift(...at.path.map((step) => step.slice(0, STEP_CHARS_MAX)))
  }
  return steps.join('.')
}

function countEntries(value: unknown): number {
  return value === null || typeof value !== 'object' ? 0 : Object.keys(value).length
}
