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
