import { isEditable } from '#shared/http1/gateway-fields.ts'
import type { Fields } from '#shared/http1/fields.ts'
import type { HeadEdits, RequestContext } from '../context.ts'
import { without } from '../../http/hop-by-hop.ts'
import { dropFields, fieldLine } from './header-edits.ts'

/** Edits the request headers for the target. */
export function requestEdits(context: RequestContext): HeadEdits {
  const add = (name: string, value: string): void => {
    assertFree(name)
    context.outgoing.added += fieldLine(name, value)
  }
  const remove = (...given: readonly string[]): void => {
    const names = given.map((name) => name.toLowerCase())
    dropFields(context, names)
    context.outgoing.added = without(context.outgoing.added, names)
  }
  return {
    get: (name) => context.exchange.header(name.toLowerCase()),
    set(name, value) {
      assertFree(name)
      remove(name)
      add(name, value)
    },
    add,
    remove,
  }
}

/** Edits the response headers for the client. `fields`: those of the response so far. */
export function responseEdits(context: RequestContext, fields: Pick<Fields, 'get'>): HeadEdits {
  const add = (name: string, value: string): void => {
    assertFree(name)
    context.response.lines += fieldLine(name, value)
  }
  const remove = (...given: readonly string[]): void => {
    const names = given.map((name) => name.toLowerCase())
    context.response.dropped = [...(context.response.dropped ?? []), ...names]
    context.response.lines = without(context.response.lines, names)
  }
  return {
    get: (name) => fields.get(name.toLowerCase()),
    set(name, value) {
      assertFree(name)
      remove(name)
      add(name, value)
    },
    add,
    remove,
  }
}

function assertFree(name: string): void {
  if (isEditable(name) && /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/.test(name)) return
  throw new TypeError(`a plugin cannot set the field "${name}"`)
}
