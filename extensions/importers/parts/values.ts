type WithoutNulls<T> = { [Name in keyof T]?: NonNullable<T[Name]> }

/** Omits members that are null, undefined, or an empty list or object. Definitions are written without them. */
export function withoutEmpty<T extends object>(members: T): WithoutNulls<T> {
  const isEmpty = (value: unknown): boolean =>
    value === undefined || (typeof value === 'object' && Object.keys(value ?? {}).length === 0)
  return Object.fromEntries(
    Object.entries(members).filter(([, value]) => !isEmpty(value)),
  ) as WithoutNulls<T>
}

/** Whether two values have the same JSON, including the order of their members. */
export function same(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b)
}

/** Returns the most frequent value. On a tie, the first one wins. */
export function mostCommon<T>(list: readonly T[]): T | undefined {
  const groups = [...Map.groupBy(list, (each) => JSON.stringify(each)).values()]
  return groups.toSorted((a, b) => b.length - a.length)[0]?.[0]
}
