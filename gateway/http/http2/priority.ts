import type { RawFields } from './frames.ts'

/** How a response competes with the others of its connection (RFC 9218 4). */
export type Priority = {
  /** 0 to 7. The lowest goes first. */
  readonly urgency: number
  /** Whether the response shares the connection with others of its urgency. If not, they are sent sequentially. */
  readonly isIncremental: boolean
}

const URGENCY_DEFAULT = 3
const URGENCY_MAX = 7

/**
 * For a stream without a signal, which RFC 9218 10 leaves to the server. Such streams take turns. Otherwise one long
 * download would hold up every later call of an API client.
 */
export const NO_PRIORITY: Priority = { urgency: URGENCY_DEFAULT, isIncremental: true }

/** Reads the `priority` fields of a request (RFC 9218 5). */
export function parsePriority(fields: RawFields): Priority {
  let value: string | null = null
  for (let i = 0; i < fields.length; i += 2) {
    if (fields[i] === 'priority') value = `${value ?? ''},${fields[i + 1]}`
  }
  return value === null ? NO_PRIORITY : readPriority(value)
}

/** Reads a value such as `u=1, i`. Ignores unknown members, and values of the wrong type or range (RFC 9218 4). */
export function readPriority(value: string): Priority {
  let urgency = URGENCY_DEFAULT
  let isIncremental = false
  for (const member of value.split(',')) {
    const item = (member.split(';', 1)[0] ?? '').trim()
    if (item === 'i' || item.startsWith('i=')) isIncremental = item === 'i' || item === 'i=?1'
    else if (item.startsWith('u=')) {
      const given = /^u=\d+$/.test(item) ? Number(item.slice(2)) : Infinity
      urgency = given <= URGENCY_MAX ? given : URGENCY_DEFAULT
    }
  }
  return { urgency, isIncremental }
}
