import { EDITED_HEADERS_MAX, isEditable } from 'raftway/http'
import type { Changes, HeaderChange, ScriptOutput } from './changes.ts'

const FIELD_NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/

/**
 * Validates a script's output. The prelude serializes it, but a script can tamper with anything that the prelude uses. Returns null
 * for output that could not be sent.
 */
export function readOutput(text: string): ScriptOutput | null {
  const output = parsed(text)
  if (!isRecord(output)) return null
  const { reply, changes, state } = output
  if (isRecord(reply)) {
    const { status, headers } = reply
    const isGood =
      typeof status === 'number' && Number.isInteger(status) && status >= 200 && status <= 599
    if (!isGood || !isShortList(headers) || !headers.every(isPair)) return null
    return { reply: { status, headers }, state }
  }
  if (!isRecord(changes)) return null
  const { headers, path, query } = changes
  if (
    !isShortList(headers) ||
    !headers.every(isHeaderChange) ||
    !isTextOrNone(path) ||
    !isTextOrNone(query)
  )
    return null
  const read: Changes = {
    headers,
    ...(path !== undefined && { path }),
    ...(query !== undefined && { query }),
  }
  return { changes: read, state }
}

/** Returns why a script may not set a header with this name, or null. */
export function fieldFault(name: string): string | null {
  if (!FIELD_NAME.test(name)) return `"${name}" is not a valid header name`
  return isEditable(name) ? null : `${name} is a header that only the gateway sets`
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return null
  }
}

/** Limited, because each change scans all headers. */
function isShortList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value) && value.length <= EDITED_HEADERS_MAX
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null
}

function isTextOrNone(value: unknown): value is string | undefined {
  return value === undefined || typeof value === 'string'
}

function isPair(value: unknown): value is readonly [string, string] {
  return (
    Array.isArray(value) &&
    value.length === 2 &&
    value.every((each) => typeof each === 'string') &&
    fieldFault(String(value[0])) === null
  )
}

function isHeaderChange(value: unknown): value is HeaderChange {
  if (!Array.isArray(value)) return false
  const [kind, ...rest]: readonly unknown[] = value
  if (kind === 'remove') return rest.length === 1 && typeof rest[0] === 'string'
  return (kind === 'set' || kind === 'add') && isPair(rest)
}
