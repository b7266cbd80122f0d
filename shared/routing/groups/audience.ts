import type { DefinitionInput } from '../../definitions/kinds.ts'

/** The members of a Consumer that decide which groups receive it. */
export type Audience = {
  readonly team?: string | undefined
  readonly spec: {
    readonly groups?: readonly string[] | undefined
    readonly plans?: readonly string[] | undefined
  }
}

/** In the canonical text, `team` follows the name. A label may be called `team` too. */
const TEAM = /^\{"kind":"Consumer","name":"[^"]*","team":"([^"]*)"/
const TEAM_END_MAX = 200

/**
 * Returns the members `team`, `groups` and `plans` in the canonical text of a Consumer. Consumers with the same key are valid in the same
 * groups. There may be a million, so the text is not parsed: no other member of these names holds a list.
 */
export function extractAudienceKey(text: string | Buffer): string {
  const [groups, plans] = [listIn(text, '"groups":['), listIn(text, '"plans":[')]
  const lists = groups === '' || plans === '' ? groups + plans : `${groups},${plans}`
  if (!text.includes('","team":"')) return lists
  const [, team] = TEAM.exec(copyOf(text, 0, TEAM_END_MAX)) ?? []
  return team === undefined ? lists : `"team":"${team}"${lists === '' ? '' : ','}${lists}`
}

function listIn(text: string | Buffer, start: string): string {
  const from = text.indexOf(start)
  return from === -1 ? '' : copyOf(text, from, text.indexOf(']', from) + 1)
}

/** A slice of a string would keep the whole text in memory. */
function copyOf(text: string | Buffer, from: number, to: number): string {
  return typeof text === 'string'
    ? Buffer.from(text.slice(from, to), 'latin1').toString('latin1')
    : text.toString('latin1', from, to)
}

/** Reads a key of `extractAudienceKey`, as a Consumer without a name. */
export function parseAudience(key: string): Extract<DefinitionInput, { kind: 'Consumer' }> {
  // It is a part of a validated definition.
  const { team, ...spec } = JSON.parse(`{${key}}`) as { team?: string; plans?: string[] }
  return { kind: 'Consumer', name: '', ...(team !== undefined && { team }), spec }
}
