// Decides whether a running rollout blocks another write, or halts for it. A halt is always safe: canaries return to the stable config.
import type { Definition } from '#shared/definitions/kinds.ts'
import type { RolloutSpec } from '#shared/definitions/rollout.ts'
import { ALL_GROUPS } from '#shared/base/groups.ts'
import type { Overlay } from './overlay.ts'

/** How long the rollout of a limited token makes the rollouts of other such tokens wait. @limit Rollouts */
const TEAM_ROLLOUT_HOLD_MS_MAX = 3_600_000

/** A write that conflicts with a running rollout. */
export type Rival = {
  readonly author: RolloutSpec['startedWith']
  /** Milliseconds since 1970. */
  readonly atMs: number
  /** It stops sharing something, or changes a Team. That never waits. */
  readonly takesAway?: boolean
  /** The rollout rule exempts it from waiting. */
  readonly isUrgent?: boolean
  /** The groups of the rollout that it starts. Omitted: it conflicts with a staged change. */
  readonly groups?: readonly string[]
}

/**
 * Returns the reason with which a rollout halts for a rival, or null if the rival must wait. The rollout's author reads the reason, so
 * it does not describe the rival's definitions.
 */
export function reasonToYield(
  { spec }: Extract<Definition, { kind: 'Rollout' }>,
  { author, atMs, groups, takesAway = false, isUrgent = false }: Rival,
  config: Pick<Overlay, 'get'>,
): string | null {
  if (takesAway)
    return 'a Team, or the `team` or `sharedWith` of a definition that it uses, has changed. Start it again'
  if (isUrgent)
    return 'it conflicted with a write that never waits, such as a revert or a renewal. Start it again'
  if (!isLimited(spec.startedWith, config)) return null
  if (!isLimited(author, config))
    return `it conflicted with a change by ${author ? `token:${author.token}` : 'the cluster'}, which takes precedence. Start it again`
  if (groups === undefined || author?.token === spec.startedWith?.token) return null
  if (spec.groups.includes(ALL_GROUPS) && !groups.includes(ALL_GROUPS))
    return 'it was for all groups, and another team started a rollout in one of them. Start it again later'
  if (atMs - spec.startedAtMs >= TEAM_ROLLOUT_HOLD_MS_MAX)
    return 'it had run for an hour, and another team started a rollout in one of its groups. Start it again later'
  return null
}

/** Whether a token may write only the definitions of one team, or only some kinds. */
function isLimited(author: RolloutSpec['startedWith'], config: Pick<Overlay, 'get'>): boolean {
  const token = author ? config.get('Token', author.token) : undefined
  if (token?.kind !== 'Token') return false
  return (token.spec.team ?? token.spec.kinds) !== undefined
}
