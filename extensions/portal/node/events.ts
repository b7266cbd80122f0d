import type { DerivedEvent } from '#control-plane/fleet/revision-events.ts'
import type { HistoryRecord } from '#control-plane/ports.ts'
import { isSelfService } from '#shared/definitions/changes.ts'
import { emailOf, METADATA } from './account.ts'
import { isDeveloper, PENDING_LABEL, PORTAL_LABEL } from './portals.ts'

/** The sign-ups, requests for a Plan and decisions in a revision. An operator who ends a request by editing the Consumer decides too. */
export function deriveEvents(record: HistoryRecord): readonly DerivedEvent[] {
  return record.changes.flatMap(({ name, before, after }) => {
    if (after === null || !isDeveloper(after)) return []
    const { labels = {}, spec } = after
    const [waited, waits] = [before?.labels?.[PENDING_LABEL], labels[PENDING_LABEL]]
    const about = { portal: labels[PORTAL_LABEL], consumer: name, email: emailOf(after) }
    const eventOf = (event: DerivedEvent['event'], fields: object): DerivedEvent[] => [
      { event, subject: name, fields: { ...about, ...fields } },
    ]
    if (!isSelfService(record)) {
      if (waited === undefined || waits !== undefined) return []
      const event = spec.plans?.includes(waited) ? 'portal-approved' : 'portal-rejected'
      return eventOf(event, { plan: waited, author: record.author })
    }
    const note = spec.metadata?.[METADATA.note] ?? ''
    const isRequest = waits !== undefined && waits !== waited
    return [
      ...(before === null
        ? eventOf('portal-sign-up', { plan: spec.plans?.[0] ?? null, note })
        : []),
      ...(isRequest ? eventOf('portal-request', { plan: waits, note }) : []),
    ]
  })
}
