import { listRefreshes, type DerivedEvent } from '#control-plane/fleet/revision-events.ts'
import type { HistoryRecord } from '#control-plane/ports.ts'
import { isSealed } from '#shared/definitions/secrets/secret-values.ts'

/** The new values that a revision has read from stores, and the failed attempts that it records. */
export function deriveEvents(record: HistoryRecord): readonly DerivedEvent[] {
  return listRefreshes(record, 'Secret').flatMap(
    ({ name, source, was, is, failure }): DerivedEvent[] => {
      const fields = { secret: name, source, ...failure }
      if (failure) return [{ event: 'secret-failed', subject: name, fields }]
      const isNew =
        isSealed(is.value) && isSealed(was.value) && is.value.sealed !== was.value.sealed
      // Only the leader's own writes have no origin. A reseal changes the sealed text too.
      return isNew && record.origin === undefined
        ? [{ event: 'secret-rotated', subject: name, fields }]
        : []
    },
  )
}
