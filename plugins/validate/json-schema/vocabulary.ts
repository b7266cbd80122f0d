// The dialect in which the library explains failures. Most keywords are those of the library. The others are replaced, because they
// would use backtracking regular expressions, take time that is not accounted for, or ignore OpenAPI.
import { value as valueAt } from '@hyperjump/browser'
import {
  addKeyword,
  canonicalUri,
  defineVocabulary,
  loadDialect,
  Validation,
  type CompiledSchema,
  type ValidationContext,
} from '@hyperjump/json-schema/experimental'
import { entries } from '@hyperjump/json-schema/instance/experimental'
import { getOwnMember } from 'raftway/content'
import { assert, yieldToEventLoop } from 'raftway/util'
import { ASSERTIONS } from './assertions.ts'
import { Instance } from './instance.ts'
import type { ValidationRun } from './run.ts'
import type { SchemaNode } from './schema.ts'
import {
  allowsSeveral,
  discriminator,
  dynamicTarget,
  prefixLength,
  verdictOf,
  type PatternSchemas,
} from './verdict.ts'

/** The URI of the dialect. */
export const DIALECT = 'urn:raftway:dialect'
/** Subschemas that are compiled before other work gets a turn. */
const LINKS_PER_TURN = 200

const LIBRARY_KEYWORDS =
  `type properties propertyNames dependentSchemas prefixItems contains minContains maxContains allOf not if then else
  unevaluatedProperties unevaluatedItems`.split(/\s+/)

const IDS: Record<string, string> = {
  ...Object.fromEntries(LIBRARY_KEYWORDS.map((name) => [name, libraryId(name)])),
  dependencies: libraryId('dependentSchemas'),
}

function libraryId(name: string): string {
  return `https://json-schema.org/keyword/${name}`
}

/** Whether a keyword is implemented in this file. */
export function isReplaced(name: string): boolean {
  return IDS[name] === `${DIALECT}:${name}`
}

const PROGRAMS = new WeakMap<object, Program>()

/** The compiled schemas of one document. */
export class Program {
  readonly ast = { metaData: {}, plugins: new Set() } as CompiledSchema['ast']
  /** By URI. `steps` is the cost of one evaluation. */
  readonly schemas = new Map<string, { readonly schema: SchemaNode; readonly steps: number }>()
  /** The URI of each new link, and that of its target. */
  readonly links: (readonly [string, string])[] = []
  /** Settles when the latest compilation ends. */
  ready = Promise.resolve()

  constructor() {
    PROGRAMS.set(this.ast, this)
  }
}

/** The sets exist if the document uses `unevaluatedProperties` or `unevaluatedItems`. */
type Context = ValidationContext & {
  readonly evaluatedProperties?: Set<string>
  readonly evaluatedItems?: Set<number>
}
type Test = (instance: Instance, context: Context) => boolean

/** Adds a keyword. `compile` gets its parsed value. With `passes`, the failures of its subschemas are its own. */
function define(
  name: string,
  compile: (value: never, schema: SchemaNode) => Test,
  failures: 'passes' | 'reports' = 'reports',
): void {
  addKeyword<Test>({
    id: (IDS[name] = `${DIALECT}:${name}`),
    simpleApplicator: failures === 'passes',
    compile({ document }, ast) {
      const { schema } = PROGRAMS.get(ast)?.schemas.get(`${document.baseUri}#`) ?? {}
      assert(schema !== undefined, 'a schema is known before it is compiled')
      return Promise.resolve(compile(schema.parse().keywords.get(name) as never, schema))
    },
    interpret: (test, instance, context) => test(instance as Instance, context),
  })
}

function applying({ uri }: SchemaNode): Test {
  return (instance, context) => Validation.interpret(uri, instance, context)
}

addKeyword<string>({
  id: (IDS['link'] = `${DIALECT}:link`),
  async compile(target, ast, link) {
    const count = PROGRAMS.get(ast)?.links.push([canonicalUri(link), valueAt(target)]) ?? 0
    if (count % LINKS_PER_TURN === 0) await yieldToEventLoop()
    return valueAt(target)
  },
  interpret: Validation.interpret,
})

addKeyword<string>({
  id: (IDS['nullable'] = `${DIALECT}:nullable`),
  simpleApplicator: true,
  compile: Validation.compile,
  interpret: (uri, instance, context) =>
    instance.type === 'null' || Validation.interpret(uri, instance, context),
})

for (const [name, compile] of Object.entries(ASSERTIONS)) {
  define(name, (given) => {
    const test = compile(given)
    return ({ value, run }) => test(value, run)
  })
}

/** The library is slow, so it gets only the invalid parts of a large value. */
function isAccepted(schema: SchemaNode, value: unknown, run: ValidationRun): boolean {
  return verdictOf(schema).accepts(value, run, run.stack.length)
}

function items(schema: SchemaNode, owner: SchemaNode): Test {
  const start = prefixLength(owner)
  return (instance, context) => {
    const { value, run } = instance
    if (!Array.isArray(value)) return true
    let isValid = true
    for (let at = start; at < value.length; at++) {
      if (context.evaluatedItems?.add(at) !== undefined) run.spend(1)
      if (isAccepted(schema, value[at], run)) continue
      Validation.interpret(schema.uri, new Instance(value[at], run, instance, at), context)
      isValid = false
    }
    return isValid
  }
}

/** Applies schemas to the members of an object, depending on their names. */
function forMembers(schemasOf: (name: string, run: ValidationRun) => readonly SchemaNode[]): Test {
  return (instance, context) => {
    let isValid = true
    for (const [, member] of entries(instance)) {
      const name = String(member.key)
      for (const schema of schemasOf(name, instance.run)) {
        context.evaluatedProperties?.add(name)
        if (isAccepted(schema, member.value, instance.run)) continue
        Validation.interpret(schema.uri, member, context)
        isValid = false
      }
    }
    return isValid
  }
}

function patternProperties(patterns: PatternSchemas): Test {
  return forMembers((name, run) => {
    // Changing between expressions is slower than repeating one.
    run.spend(4 * Math.max(0, patterns.length - 1))
    return patterns.filter(([pattern]) => pattern.test(name, run)).map(([, schema]) => schema)
  })
}

function additionalProperties(schema: SchemaNode, owner: SchemaNode): Test {
  const properties = getOwnMember(owner.schema, 'properties')
  const patterns = (owner.parse().keywords.get('patternProperties') ?? []) as PatternSchemas
  return forMembers((name, run) =>
    getOwnMember(properties, name) !== undefined || patterns.some(([each]) => each.test(name, run))
      ? []
      : [schema],
  )
}

function dynamicReference(target: SchemaNode, owner: SchemaNode): Test {
  const resolve = dynamicTarget(target, owner)
  return (instance, context) => applying(resolve(instance.run))(instance, context)
}

function alternatives(max: number) {
  return (schemas: readonly SchemaNode[], owner: SchemaNode): Test => {
    const tests = schemas.map(applying)
    const select = discriminator(schemas, owner, tests)
    return (instance, context) => {
      const { value, run } = instance
      const isValid = (test: Test): boolean => test(instance, context)
      const selected = select?.(value)
      if (selected !== undefined) return isValid(selected)
      // `unevaluatedProperties` and `unevaluatedItems` add plugins, which need to see every alternative.
      if (max > 1 && context.ast.plugins.size <= 1) return tests.some(isValid)
      const count = tests.filter(isValid).length
      return count > max
        ? allowsSeveral(schemas, owner, value, { run, depth: run.stack.length })
        : count > 0
    }
  }
}

define('items', items, 'passes')
define('patternProperties', patternProperties, 'passes')
define('additionalProperties', additionalProperties, 'passes')
define('$ref', applying, 'passes')
define('$recursiveRef', applying, 'passes')
define('$dynamicRef', dynamicReference, 'passes')
define('anyOf', alternatives(Infinity))
define('oneOf', alternatives(1))
defineVocabulary(DIALECT, IDS)
loadDialect(DIALECT, { [DIALECT]: true })
