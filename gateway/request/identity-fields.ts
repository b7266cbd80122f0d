import type { RequestContext } from './context.ts'
import { dropFields } from './phases/header-edits.ts'

/** Lower-case names of the default fields that identify the caller to a target. */
export const IDENTITY_FIELDS = ['x-consumer-name', 'x-consumer-credential', 'x-consumer-roles']

/**
 * Removes identity fields on routes without authentication. The target may trust these fields, because another route sets them. In an
 * internal API, the calling API has set them.
 */
export function dropForged(context: RequestContext): undefined {
  if (context.calledBy === null) removeForged(context, IDENTITY_FIELDS)
}

/** Hides the fields from the target, and from later plugins too: a template or a script would trust them as the caller's identity. */
export function removeForged(context: RequestContext, names: readonly string[]): void {
  // This also covers trailers.
  dropFields(context, names)
  const { fields } = context.exchange
  for (let at = 0; at < fields.count; at++) {
    if (fields.isNamed(at, names)) return fields.keep((each) => !fields.isNamed(each, names))
  }
}
