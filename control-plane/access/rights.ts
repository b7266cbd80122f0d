import type { RequiredRight, Right } from '#shared/api/contract.ts'
import type { Role } from '#shared/definitions/consumers/access.ts'
import { isAccessKind, writerOf, type Kind } from '#shared/definitions/kinds.ts'

const ROLE_RIGHTS: Readonly<Record<Role, readonly Right[]>> = {
  admin: [
    'discover',
    'metrics',
    'read',
    'observe',
    'watch',
    'follow',
    'report',
    'relay',
    'write',
    'replace',
    'rollback',
    'operate',
  ],
  editor: ['discover', 'metrics', 'read', 'observe', 'watch', 'write', 'replace', 'rollback'],
  viewer: ['discover', 'metrics', 'read', 'observe', 'watch'],
  gateway: ['discover', 'watch', 'follow', 'report', 'enrol'],
  node: ['discover'],
}

/** The caller whose rights are checked. `kinds`, `team`: see `TokenHolder`. */
export type RightsHolder = {
  readonly role: Role
  readonly kinds: readonly string[] | null
  readonly team?: string | undefined
}

/**
 * Describes the missing right, or returns null if the call is allowed. Teams are compared with single definitions elsewhere, where the
 * definitions are known.
 */
export function missingRight(holder: RightsHolder, need: RequiredRight): string | null {
  if (need === 'open') return null
  const { role, kinds, team } = holder
  const { right, kind } = need
  if (!ROLE_RIGHTS[role].includes(right))
    return `the role ${role} is not allowed to ${describePermission(need)}`
  if (
    kind !== undefined &&
    right === 'write' &&
    (kind === 'Team' || isAccessKind(kind)) &&
    role !== 'admin'
  )
    return `only an admin may write a ${kind}`
  const writer = kind === undefined || right !== 'write' ? null : writerOf(kind)
  if (writer !== null)
    return `only ${writer} writes ${/^[AEIOU]/.test(kind ?? '') ? 'an' : 'a'} ${kind}`
  if (team !== undefined && (right === 'watch' || right === 'rollback'))
    return describeTeamLimit(right, team)
  if (kinds === null) return null
  // With a team, `replace` only replaces its definitions.
  if (role === 'editor' && team === undefined && (right === 'replace' || right === 'rollback'))
    return 'this token may write only some kinds, so it cannot replace all of them'
  if (role === 'viewer' && right === 'watch')
    return 'this token may read only some kinds, so it cannot watch all of them'
  const isLimited =
    (role === 'editor' && right === 'write') || (role === 'viewer' && right === 'read')
  if (!isLimited || kind === undefined || kinds.includes(kind)) return null
  return `this token may ${right} ${kinds.join(', ')}, but no ${kind}`
}

/** Whether the holder may see definitions of a kind. */
export function mayRead(holder: RightsHolder, kind: Kind): boolean {
  return missingRight(holder, { right: 'read', kind }) === null
}

function describeTeamLimit(right: 'watch' | 'rollback', team: string): string {
  const only = `this token is for the definitions of the team ${team} only`
  if (right === 'watch') return `${only}, and so cannot watch all of them`
  return `${only}, and so cannot roll back the whole config; \`raftway get all --revision N | raftway apply --prune -f -\` restores its own definitions`
}

function describePermission({ right, kind }: Exclude<RequiredRight, 'open'>): string {
  const words: Readonly<Record<Right, string>> = {
    discover: 'see the members',
    metrics: 'read metrics',
    read: `read ${kind === undefined ? 'definitions' : `a ${kind}`}`,
    observe: 'see traffic',
    watch: 'watch',
    follow: 'watch as a gateway',
    report: 'report as a gateway',
    relay: 'report for many gateways',
    enrol: 'enrol a gateway',
    write: `write ${kind === undefined ? 'definitions' : `a ${kind}`}`,
    replace: 'replace the whole config',
    rollback: 'roll back to an earlier config',
    operate: 'operate the cluster',
  }
  return words[right]
}
