import type { Remarks } from '../parts/remarks.ts'
import { readRows } from '../../../cli/consumers/import/rows.ts'
import { umbrellaUser } from './user-rows.ts'
import type { ImportedDefinition } from '../source.ts'
import type { Placed } from './documents.ts'

/** Turns users into Consumers, with the code of `raftway consumer import`. */
export function consumersOf(
  users: readonly Placed<Readonly<Record<string, unknown>>>[],
  remarks: Remarks,
): readonly ImportedDefinition[] {
  const text = users.map(({ value }) => JSON.stringify(value)).join('\n')
  const { rows, issues, leftOut } = readRows(text, umbrellaUser, 'plain')
  const placeOf = (line: number, path: string): string => {
    const user = users[line - 1]
    const within = user !== undefined && 'user' in user.value ? '.user' : ''
    return `${user?.place ?? 'users'}${within}${path === '' ? '' : `.${path}`}`
  }
  for (const { line, path, message } of issues) {
    remarks.lost(placeOf(line, path), `the user is left out: ${message}`)
  }
  for (const { line, path, message } of leftOut) {
    remarks.changed(placeOf(line, path), message)
  }
  const consumers = rows.map(({ name, spec }): ImportedDefinition => ({
    kind: 'Consumer',
    name,
    spec,
  }))
  const isUnlimited = rows.some(({ spec }) => spec.plans?.includes('unlimited'))
  return isUnlimited
    ? [{ kind: 'Plan', name: 'unlimited', spec: { replaceLimits: true } }, ...consumers]
    : consumers
}
