import type { ArgumentNode, ValueNode } from 'graphql/language'
import { getOwnMember, type JsonObject } from 'raftway/content'
import { getOrCreate } from 'raftway/util'

/** Costs and counts saturate here, above every `costMax`. */
export const COUNT_MAX = 2 ** 31 - 1

/** A page size: a number, or a path into a variable. */
export type Size = number | { readonly variable: string; readonly path: readonly string[] }

/** The cost of a selection set: `fixed`, plus the cost of each earlier step in `parts` times the largest of its sizes. */
export type CostStep = {
  fixed: number
  readonly parts: { readonly step: number; readonly sizes: readonly Size[] }[]
}

/** The cost of an operation as a function of its variables. The last step is the operation itself. */
export type CostFormula = {
  readonly steps: readonly CostStep[]
  /** The default values of variables. */
  readonly defaults: ReadonlyMap<string, ValueNode | undefined>
}

/** Finds the page sizes in the arguments of a field. Each path is the name of an argument, followed by members of input objects. */
export function findSizes(
  given: readonly ArgumentNode[],
  paths: readonly (readonly string[])[],
): readonly Size[] {
  return paths.flatMap((path) => sizesAt(given, path))
}

/** Returns the cost for these variables, from 0 to COUNT_MAX. The time is linear in the length of the query. */
export function computeCost({ steps, defaults }: CostFormula, variables: JsonObject): number {
  const valueOf = ({ path, variable }: Exclude<Size, number>): number => {
    const given = getOwnMember(variables, variable) ?? null
    if (given !== null) return parseSize(path.reduce<unknown>(getOwnMember, given))
    const fallback = defaults.get(variable)
    // Default values cannot contain variables.
    return fallback === undefined ? 1 : largest(sizesIn(fallback, path))
  }
  // A large value may be used thousands of times.
  const values = new Map<string, number>()
  const resolve = (size: Size): number =>
    typeof size === 'number'
      ? size
      : getOrCreate(values, `${size.variable}.${size.path.join('.')}`, () => valueOf(size))
  const largest = (sizes: readonly Size[]): number =>
    sizes.reduce<number>((most, size) => Math.max(most, resolve(size)), 1)
  const costs: number[] = []
  for (const { fixed, parts } of steps) {
    let cost = fixed
    for (const { step, sizes } of parts) cost += (costs[step] ?? 0) * largest(sizes)
    costs.push(Math.min(cost, COUNT_MAX))
  }
  return costs.at(-1) ?? 0
}

function sizesAt(
  members: readonly Pick<ArgumentNode, 'name' | 'value'>[],
  [first, ...rest]: readonly string[],
): readonly Size[] {
  return members.flatMap(({ name, value }) => (name.value === first ? sizesIn(value, rest) : []))
}

function sizesIn(value: ValueNode, path: readonly string[]): readonly Size[] {
  if (value.kind === 'Variable') return [{ variable: value.name.value, path }]
  if (value.kind === 'ObjectValue') return sizesAt(value.fields, path)
  if (value.kind === 'ListValue') return path.length === 0 ? [value.values.length] : []
  return path.length === 0 && 'value' in value ? [parseSize(value.value)] : []
}

/** Lenient servers accept numbers in strings, and many read a negative size as "all". */
function parseSize(value: unknown): number {
  if (Array.isArray(value)) return value.length
  const size = typeof value === 'number' || typeof value === 'string' ? Number(value) : 1
  if (Number.isNaN(size)) return 1
  return size < 0 ? COUNT_MAX : Math.min(Math.ceil(size), COUNT_MAX)
}
