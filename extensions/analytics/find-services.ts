import type { RecordFields } from './contracts.ts'

/** Returns the calling and the called service of a record. Both are undefined unless it is a call between services. */
export function findServices(
  record: Readonly<Record<string, unknown>>,
  { callers, callees }: Pick<RecordFields, 'callers' | 'callees'>,
): readonly [caller: string | undefined, called: string | undefined] {
  const find = (names: readonly string[]) =>
    names.map((name) => record[name]).find((value) => typeof value === 'string')
  return [find(callers), find(callees)]
}
