import type { Kind } from './kinds.ts'
import { isObject } from '../text/json.ts'

/**
 * Expands every upstream written as one URL to `{targets: [{url}]}`. Returns the same object if there is none. Stored
 * definitions have only the long form.
 */
export function withoutShortForms(kind: Kind, spec: unknown): unknown {
  if ((kind !== 'Api' && kind !== 'Stream') || !isObject(spec)) return spec
  const whole = withUpstream(spec)
  return kind === 'Api' ? changed(whole, 'routes', (routes) => each(routes, routeWith)) : whole
}

function routeWith(route: unknown): unknown {
  if (!isObject(route)) return route
  const own = changed(withUpstream(route), 'mirror', withUpstream)
  return changed(own, 'split', (split) =>
    changed(split, 'branches', (branches) => each(branches, withUpstream)),
  )
}

/** A text with `://` is a URL, because names have no colon. */
function withUpstream(holder: unknown): unknown {
  return changed(holder, 'upstream', (upstream) =>
    typeof upstream === 'string' && upstream.includes('://')
      ? { targets: [{ url: upstream }] }
      : upstream,
  )
}

function each(list: unknown, change: (element: unknown) => unknown): unknown {
  if (!Array.isArray(list)) return list
  const elements = list.map(change)
  return elements.every((element, at) => element === list[at]) ? list : elements
}

function changed(holder: unknown, member: string, change: (value: unknown) => unknown): unknown {
  if (!isObject(holder) || holder[member] === undefined) return holder
  const value = change(holder[member])
  return value === holder[member] ? holder : { ...holder, [member]: value }
}
