import type { RequestContext } from 'raftway/plugin'
import { getOrCreate } from 'raftway/util'
import type { Analysis } from './analysis.ts'
import type { GraphqlOptions, PolicyOptions } from './options.ts'
import { Refusal } from './refusal.ts'
import type { Schema } from './schema.ts'

/** What a caller may do. */
export type Policy = PolicyOptions & {
  /** Whether a field of `Analysis.fields` may be selected. Null: all may. */
  readonly maySelect: ((field: string) => boolean) | null
  /** The operations that `checkOperation` has allowed. */
  readonly passed: WeakSet<Analysis>
}

/** Returns the function that finds the policy of a request's caller. */
export function compilePolicies(
  { rules = [], ...common }: GraphqlOptions,
  schema: Schema | null,
): (context: RequestContext) => Policy {
  /** The index of the first rule for each name. */
  const indexBy = (list: 'consumers' | 'roles' | 'plans'): ReadonlyMap<string, number> =>
    new Map(
      rules
        .flatMap((rule, at) => (rule[list] ?? []).map((name) => [name, at] as const))
        .toReversed(),
    )
  const [consumers, roles, plans] = [indexBy('consumers'), indexBy('roles'), indexBy('plans')]
  const policies = new Map<number, Policy>()
  const compile = (at: number): Policy => {
    const options = { ...common, ...rules[at] }
    return { ...options, maySelect: fieldCheck(options, schema), passed: new WeakSet() }
  }
  return ({ identity, access: { entitlements } }) => {
    let at = consumers.get(identity?.consumer?.name ?? '') ?? rules.length
    for (const role of entitlements?.roles ?? []) at = Math.min(at, roles.get(role) ?? at)
    for (const plan of entitlements?.plans ?? []) at = Math.min(at, plans.get(plan) ?? at)
    return getOrCreate(policies, at, compile)
  }
}

/** Throws a Refusal if the policy does not allow the operation. */
export function checkOperation(operation: Analysis, policy: Policy): void {
  if (policy.passed.has(operation)) return
  const { introspection, name, type } = operation
  if (introspection !== 'none' && policy.introspection === false)
    throw forbidden('introspection is not allowed')
  if (policy.operations?.includes(type) === false) throw forbidden(`a ${type} is not allowed`)
  if (policy.operationNames?.includes(name) === false)
    throw forbidden(`the operation "${name}" is not allowed`)
  if (introspection === 'standard') return
  checkLimit('depth', operation.depth, policy.depthMax)
  const { maySelect } = policy
  const denied = maySelect === null ? undefined : operation.fields.find((each) => !maySelect(each))
  if (denied !== undefined) throw forbidden(`the field ${denied.replace(/^\./, '')} is not allowed`)
  policy.passed.add(operation)
}

/** Throws a Refusal if a value exceeds the option `…Max`. */
export function checkLimit(option: keyof typeof MEASURES, value: number, max = Infinity): void {
  if (value <= max) return
  const message = `${MEASURES[option]} is ${value}, and the limit is ${max} (${option}Max)`
  throw new Refusal('GRAPHQL_LIMIT_EXCEEDED', message)
}

const MEASURES = {
  depth: 'the depth of the query',
  aliases: 'the number of aliases',
  cost: 'the cost of the request',
  batch: 'the size of the batch',
}

function forbidden(message: string): Refusal {
  return new Refusal('GRAPHQL_FORBIDDEN', message)
}

/** A field of an unknown type may be any field of that name, so it is denied if one of them is. */
function fieldCheck(
  { allowedFields, deniedFields = [] }: PolicyOptions,
  schema: Schema | null,
): Policy['maySelect'] {
  if (allowedFields === undefined && deniedFields.length === 0) return null
  const allowed = allowedFields === undefined ? null : new Set(allowedFields)
  const denied = new Set(deniedFields)
  const deniedNames = new Set(deniedFields.map((field) => field.slice(field.indexOf('.') + 1)))
  const isIn = (list: ReadonlySet<string>, type: string, name: string): boolean =>
    list.has(`${type}.${name}`) ||
    (list.has(`${type}.*`) && schema?.fields.has(`${type}.${name}`) === true)
  return (field) => {
    const dot = field.indexOf('.')
    const [type, name] = [field.slice(0, dot), field.slice(dot + 1)]
    if (type === '') return allowed === null && !deniedNames.has(name) && !deniedNames.has('*')
    if (allowed !== null && !isIn(allowed, type, name)) return false
    // An interface returns the field of its implementation.
    return !schema?.related
      .get(type)
      ?.values()
      .some((each) => isIn(denied, each, name))
  }
}
