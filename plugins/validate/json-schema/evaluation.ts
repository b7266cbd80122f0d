// Compiles and evaluates schemas. `verdict.ts` decides, and @hyperjump/json-schema finds the reasons why a value is invalid. The library
// gets one parsed schema at a time, with resolved references. So it never loads a document, and its global registry stays empty.
import {
  registerSchema,
  setShouldValidateSchema,
  unregisterSchema,
  type SchemaObject,
} from '@hyperjump/json-schema/draft-2020-12'
import {
  getSchema,
  interpret,
  Validation,
  type EvaluationPlugin,
} from '@hyperjump/json-schema/experimental'
import { assert, sliced } from 'raftway/util'
import { FailureCollector } from './failures.ts'
import { Instance } from './instance.ts'
import type { ValidationRun } from './run.ts'
import { reachableSchemas, SchemaNode, type SchemaSet } from './schema.ts'
import { verdictOf } from './verdict.ts'
import { DIALECT, isReplaced, Program } from './vocabulary.ts'

const PROGRAMS = new WeakMap<SchemaSet, Program>()

/** Compiles schemas and all that they use. Lets other work run in between. */
export async function compileSchemas(roots: readonly SchemaNode[]): Promise<void> {
  for (const [set, schemas] of Map.groupBy(roots, (root) => root.set)) {
    const program = PROGRAMS.get(set) ?? newProgram(set)
    // Operations share schemas, and none may use a schema that another one is still compiling.
    program.ready = program.ready.then(() => compileInto(program, schemas))
    await program.ready
  }
}

function newProgram(set: SchemaSet): Program {
  // The keywords were checked when they were parsed, with better messages.
  setShouldValidateSchema(false)
  const program = new Program()
  set.evaluate = (schema, value, run) => evaluate(program, schema, value, run)
  // `then` and `else` evaluate `if` only with the plugins of the program.
  program.ast.plugins.add(stepCounter(program))
  PROGRAMS.set(set, program)
  return program
}

async function compileInto(program: Program, roots: readonly SchemaNode[]): Promise<void> {
  const { ast, links, schemas } = program
  for await (const schema of sliced(reachableSchemas(roots))) {
    if (schemas.has(schema.uri)) continue
    verdictOf(schema).compile()
    const entry = { schema, steps: countSteps(schema) }
    schemas.set(schema.uri, entry)
    if (schema.parse().isNullable) schemas.set(`${schema.uri}/nullable`, entry)
    if (schema.parse().keywords.size === 0) {
      ast[schema.uri] = schema.schema !== false
      continue
    }
    const base = schema.uri.replace('#', '')
    registerSchema(libraryForm(schema), base, DIALECT)
    const loading = getSchema(base)
    unregisterSchema(base)
    const document = await loading
    await Validation.compile(document, ast, document)
  }
  // Saves one level of evaluation for each subschema.
  for await (const [uri, target] of sliced(links.splice(0))) {
    const [compiled, entry] = [ast[target], schemas.get(target)]
    assert(compiled !== undefined && entry !== undefined, 'every subschema is compiled')
    ast[uri] = compiled
    schemas.set(uri, entry)
  }
}

/** Returns a schema with links in the place of subschemas. Our own keywords take their values from the parsed schema. */
function libraryForm(schema: SchemaNode): SchemaObject {
  const { keywords, isNullable } = schema.parse()
  const entries = [...keywords].map(([name, value]) => [name, isReplaced(name) || linked(value)])
  const form = Object.fromEntries(entries) as SchemaObject
  return isNullable ? { nullable: form } : form
}

function linked(value: unknown): unknown {
  if (value instanceof SchemaNode) return { link: value.uri }
  if (Array.isArray(value)) return value.map(linked)
  if (!(value instanceof Map)) return value
  return Object.fromEntries([...value].map(([name, each]) => [name, linked(each)]))
}

/** The cost of a schema, without the loops over the value. */
function countSteps(schema: SchemaNode): number {
  const { keywords, inPlace } = schema.parse()
  const names = ['required', 'dependentRequired', 'dependentNames'].flatMap((name) =>
    Object.entries(keywords.get(name) ?? {}).flat(2),
  )
  return 1 + keywords.size + (inPlace.length >> 2) + (names.length >> 3)
}

function stepCounter({ ast, schemas }: Program): EvaluationPlugin {
  return {
    beforeSchema(uri, { run, loadedCount }: Instance) {
      const { stack } = run
      const entry = schemas.get(uri)
      assert(entry !== undefined, 'every subschema is compiled')
      stack.push(entry.schema)
      // The plugins of `unevaluatedProperties` and `unevaluatedItems` copy sets of members for each schema.
      const copies = ast.plugins.size > 1 ? 4 + loadedCount : 0
      // A step takes longer on a deep stack.
      run.spend(entry.steps + copies + (stack.length >> 5), stack.length)
    },
    afterSchema: (_, { run }: Instance) => void run.stack.pop(),
  }
}

function evaluate(
  { ast }: Program,
  schema: SchemaNode,
  value: unknown,
  run: ValidationRun,
): boolean {
  if (verdictOf(schema).accepts(value, run, 0)) return true
  if (run.issues.length >= run.issuesMax) return false
  const collector = new FailureCollector(run.issuesMax)
  const instance = new Instance(value, run, null, '')
  const failures = collector.collect(() =>
    interpret({ ast, schemaUri: schema.uri }, instance, { plugins: [collector] }),
  )
  // An evaluation that ended early has left its schemas there.
  run.stack.length = 0
  for (const { path, message } of failures) run.fail(message, ...path)
  return false
}
