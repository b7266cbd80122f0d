import { isEditable } from '#gateway/http/http1/gateway-fields.ts'

/** A change of one header. */
export type HeaderEdit = {
  /** `success`: responses with a status below 400. */
  readonly of: 'request' | 'response' | 'success'
  /** `hide` removes only what the backend has sent. */
  readonly action: 'set' | 'add' | 'hide'
  readonly name: string
  /** A template. Setting an empty one removes the header. */
  readonly value: string
}

/** Sets a header of the request, or removes it if the value is empty. */
export function requestHeader(name: string, value: string): HeaderEdit {
  return { of: 'request', action: 'set', name, value }
}

/** The values that edits set, by header name. The last edit of a name wins. */
export function collectValues(edits: readonly HeaderEdit[]): Readonly<Record<string, string>> {
  const last = new Map(edits.map((edit) => [edit.name.toLowerCase(), edit]))
  return Object.fromEntries(last.values().map(({ name, value }) => [name, value]))
}

/** Returns the options of the plugin `headers`. Edits of headers that only the gateway sets, such as Connection, are left out. */
export function headersOptions(
  all: readonly HeaderEdit[],
): Partial<Record<HeaderEdit['of'], object>> | undefined {
  const editable = all.filter(({ name }) => isEditable(name))
  if (editable.length === 0) return undefined
  const parts = Map.groupBy(editable, ({ of }) => of)
  return Object.fromEntries(parts.entries().map(([of, edits]) => [of, buildEdits(edits)]))
}

function buildEdits(edits: readonly HeaderEdit[]): object {
  const { set = [], add = [], hide = [] } = Object.groupBy(edits, ({ action }) => action)
  const values = Object.entries(collectValues([...hide, ...set]))
  const added = Map.groupBy(
    add.filter(({ value }) => value !== ''),
    ({ name }) => name.toLowerCase(),
  )
  const joined = Array.from(added.values(), (same) => [
    same[0]?.name,
    same.map(({ value }) => value).join(', '),
  ])
  const given = values.filter(([, value]) => value !== '')
  const remove = values.filter(([, value]) => value === '').map(([name]) => name)
  return {
    ...(remove.length > 0 && { remove }),
    ...(given.length > 0 && { set: Object.fromEntries(given) }),
    ...(joined.length > 0 && { add: Object.fromEntries(joined) }),
  }
}
