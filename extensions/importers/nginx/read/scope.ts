import type { Directive } from './parse.ts'

/** A block and its enclosing blocks. Most settings come from the innermost block that has them. */
export type Scope = {
  readonly directives: readonly Directive[]
  readonly outer: Scope | null
  /** `if` and `limit_except` also inherit the content handler. */
  readonly isPart: boolean
}

export function within(outer: Scope | null, block: readonly Directive[] | null): Scope {
  return { directives: block ?? [], outer, isPart: false }
}

export function nestScope(outer: Scope, block: readonly Directive[] | null): Scope {
  return { directives: block ?? [], outer, isPart: true }
}

/** Returns the directives of the closest block that has any of the names. */
export function closest(scope: Scope | null, ...names: readonly string[]): readonly Directive[] {
  for (let here = scope; here !== null; here = here.outer) {
    const found = here.directives.filter(({ name }) => names.includes(name))
    if (found.length > 0) return found
  }
  return []
}

/** Returns the first argument of a setting, or undefined. */
export function setting(scope: Scope | null, name: string): string | undefined {
  return closest(scope, name).at(-1)?.args[0]
}

/**
 * Returns the location's own content handler, or a directive of the location that specifies it. Outer locations and servers are ignored.
 */
export function ofLocation(
  scope: Scope,
  isWanted: (name: string) => boolean,
): Directive | undefined {
  for (let here: Scope | null = scope; here !== null; here = here.isPart ? here.outer : null) {
    const found = here.directives.find(({ name }) => isWanted(name))
    if (found !== undefined) return found
  }
  return undefined
}

/** Yields every directive that holds in a block, from the inside out. */
export function* holding(scope: Scope | null): Generator<Directive> {
  for (let here = scope; here !== null; here = here.outer) yield* here.directives
}

/** Reads `10s`, `5m` or `1h30m` as milliseconds. A number alone is in seconds. */
export function milliseconds(text: string): number | null {
  const units = {
    ms: 1,
    s: 1_000,
    m: 60_000,
    h: 3_600_000,
    d: 86_400_000,
    w: 604_800_000,
    M: 2_592_000_000,
    y: 31_536_000_000,
    '': 1_000,
  }
  let sum = 0
  if (!/^(?:\d+(?:ms|[smhdwMy])?\s*)+$/.test(text)) return null
  for (const [, count, unit = ''] of text.matchAll(/(\d+)(ms|[smhdwMy])?/g)) {
    sum += Number(count) * units[unit as keyof typeof units]
  }
  return sum
}

/** Reads `8k` or `10m` as bytes. */
export function bytes(text: string): number | null {
  const [, count, unit = ''] = /^(\d+)([kmg]?)$/i.exec(text) ?? []
  if (count === undefined) return null
  return Number(count) * 1_024 ** ' kmg'.indexOf(unit.toLowerCase() || ' ')
}
