import type { Cluster } from '#shared/api/cluster.ts'
import { collectAlarms, renderAlarms } from '../render/alarms.ts'
import type { Colours } from '../command/colour.ts'
import { renderTable } from '../render/table.ts'
import { isOfUse, type InspectedCluster, type InspectedMember } from './inspect.ts'

/** Prints the health of the cluster: a summary, then one row per member. */
export function renderStatus(inspected: InspectedCluster, colours: Colours): string {
  const { cluster, members, gateways } = inspected
  const { bold, red, yellow } = colours
  const voters = members.filter(({ role }) => role === 'voter')
  const up = voters.filter(isOfUse).length
  const lost = voters.length - up
  const mayLose = Math.floor((voters.length - 1) / 2)
  const lines = [
    cluster.leader === null
      ? red(bold('no leader: nothing can be written'))
      : `${bold(cluster.leader)} leads in term ${cluster.term}, at revision ${cluster.revision}`,
    `voters: ${up} of ${voters.length} up${spareText(lost, mayLose, { red, yellow })}`,
    gatewaysText(gateways, colours),
  ]
  const versions = versionsText(members)
  if (versions !== null) lines.push(yellow(versions))
  const open = openText(members)
  if (open !== null) lines.push(red(open))
  lines.push(...backupLines(members, red))
  const rows = members.map((member) => [
    member.name === cluster.leader ? bold(member.name) : member.name,
    member.role,
    stateText(member, cluster.leader, colours),
    conditionText(member, colours),
    lagText(member, yellow),
    member.revision ?? '?',
    member.api,
    member.peer,
  ])
  const head = ['NAME', 'ROLE', 'STATE', 'CONDITION', 'LAG', 'REVISION', 'API', 'PEER']
  const alarms =
    renderAlarms('NODE', collectAlarms(members), colours) +
    renderAlarms('GATEWAY', gateways?.alarms ?? [], colours)
  return `${lines.join('\n')}\n\n${renderTable(head, rows)}${alarms}`
}

/** Prints names, roles and addresses. */
export function renderMembers(members: Cluster['members']): string {
  const isMixed = versionsText(members) !== null
  const head = ['NAME', 'ROLE', 'STATE', 'API', 'PEER']
  return renderTable(
    isMixed ? [...head, 'VERSION'] : head,
    members.map(({ name, role, state, api, peer, version }) => {
      const row = [name, role, state, api, peer]
      return isMixed ? [...row, version ?? '?'] : row
    }),
  )
}

/** Reports different versions, as during an upgrade. Null if all members run the same. */
function versionsText(
  members: readonly Pick<Cluster['members'][number], 'name' | 'version'>[],
): string | null {
  const named = new Map<string, string[]>()
  for (const { name, version } of members) {
    const text = version ?? 'unknown'
    named.set(text, [...(named.get(text) ?? []), name])
  }
  if (named.size < 2) return null
  const parts = [...named].map(([version, names]) => `${version} on ${names.join(', ')}`)
  return `versions differ: ${parts.join('; ')}. New features become available once every member is upgraded`
}

/** Warns if only some members require tokens. Null if all do the same. */
function openText(
  members: readonly Pick<Cluster['members'][number], 'name' | 'auth'>[],
): string | null {
  const open = members.filter(({ auth }) => auth === 'off').map(({ name }) => name)
  if (open.length === 0 || !members.some(({ auth }) => auth === 'on')) return null
  return `open without authentication: ${open.join(', ')}. The others require tokens: start these with --auth on too`
}

/** When each destination last received a backup, and which members fail to take one. */
function backupLines(members: readonly InspectedMember[], red: Colours['red']): readonly string[] {
  const newest = new Map<string, { readonly at: string; readonly by: string }>()
  const failures: string[] = []
  for (const { name, backup } of members) {
    if (backup == null) continue
    const { to, last, failure } = backup
    const at = last?.at ?? ''
    if (at >= (newest.get(to)?.at ?? '')) newest.set(to, { at, by: name })
    if (failure != null) {
      failures.push(
        red(`${name} has failed to create backups since ${failure.since}: ${failure.reason}`),
      )
    }
  }
  const lines = [...newest].map(([to, { at, by }]) =>
    at === '' ? `last backup: none yet in ${to}` : `last backup: ${at} in ${to}, by ${by}`,
  )
  return [...lines, ...failures]
}

function spareText(
  lost: number,
  mayLose: number,
  { red, yellow }: Pick<Colours, 'red' | 'yellow'>,
): string {
  if (lost > mayLose) return red('; the quorum is lost')
  const spare = mayLose - lost
  if (spare === 0) return yellow('; none may fail')
  return spare === 1 ? '; one more may fail' : `; ${spare} more may fail`
}

function gatewaysText(gateways: InspectedCluster['gateways'], { yellow, red }: Colours): string {
  if (gateways === null) return 'gateways: unknown'
  const { connected, behind, lost } = gateways
  return `gateways: ${connected} connected${behind > 0 ? yellow(`, ${behind} behind`) : ''}${lost > 0 ? red(`, ${lost} lost`) : ''}`
}

function stateText(
  member: InspectedMember,
  leader: string | null,
  { green, dim }: Colours,
): string {
  if (member.condition === 'down') return dim('-')
  return member.name === leader ? green('leader') : member.state
}

/** Formats a duration in its largest unit, rounded down. */
function spanText(ms: number): string {
  const seconds = Math.floor(ms / 1_000)
  if (seconds < 60) return `${seconds}s`
  if (seconds < 3_600) return `${Math.floor(seconds / 60)}m`
  return seconds < 172_800 ? `${Math.floor(seconds / 3_600)}h` : `${Math.floor(seconds / 86_400)}d`
}

function conditionText(member: InspectedMember, { green, yellow, red }: Colours): string {
  const { condition, disk, sameConfig, cutOffFrom } = member
  if (cutOffFrom.length > 0) return red(`up, but cut off from ${listed(cutOffFrom)}`)
  if (condition === 'up' && sameConfig === false) return red('up, but its config differs')
  if (condition === 'up' && disk === 'low') return yellow('up, but its disk is almost full')
  if (condition === 'up' && disk === 'none') return red('up, but its disk is full')
  if (condition === 'up' && (member.alarms ?? []).length > 0) return yellow('up, with alarms')
  if (condition === 'up') return green('up')
  if (condition === 'unreachable') return yellow('up, but unreachable from here')
  return red(member.lastHeardMs == null ? 'down' : `down for ${spanText(member.lastHeardMs)}`)
}

/** Formats a list: `n1`, `n1 and n2`, `n1, n2 and n3`. */
function listed(names: readonly string[]): string {
  const last = names.at(-1) ?? ''
  return names.length < 2 ? last : `${names.slice(0, -1).join(', ')} and ${last}`
}

function lagText({ lag }: InspectedMember, yellow: Colours['yellow']): string | number {
  if (lag === null) return '?'
  return lag > 0 ? yellow(`${lag} behind`) : '0'
}
