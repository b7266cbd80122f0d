import { isDeepStrictEqual } from 'node:util'
import { managedFieldsOf, managerOf } from '#shared/definitions/managed.ts'
import type { FleetEventName } from '#shared/definitions/events.ts'
import type { HistoryRecord } from '../ports.ts'

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: derives events from a revision. Any leader may send an event again, so the result must depend only on the revision. */
    revisionEvents: (record: HistoryRecord) => readonly DerivedEvent[]
  }
}

/** An event that an extension derives from a revision. `subject` distinguishes it from others with its name in that revision. */
export type DerivedEvent = {
  readonly event: FleetEventName
  readonly subject: string
  readonly fields: Readonly<Record<string, unknown>>
}

/** Lists the managed definitions of a kind that a revision replaces, with their contents. `failure` describes a new failed attempt to get them. */
export function listRefreshes({ changes }: HistoryRecord, wanted: 'Certificate' | 'Secret') {
  return changes.flatMap(({ kind, name, before, after }) => {
    const source = after === null ? null : managerOf(after)
    if (kind !== wanted || before === null || after === null || source === null) return []
    const [was, is] = [managedFieldsOf(before), managedFieldsOf(after)]
    const { message: reason, ...times } = is.status?.error ?? {}
    const isNew = reason !== undefined && !isDeepStrictEqual(is.status?.error, was.status?.error)
    return { name, source, was, is, failure: isNew ? { reason, ...times } : null }
  })
}
