import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { Random } from '#shared/random.ts'
import type { Deadlines } from '../base/deadlines.ts'
import { Connections } from './connections/connections.ts'
import { Discovery } from './discovery/discovery.ts'
import type { TargetSources } from './discovery/target-source.ts'
import { activeChecks } from './health/health-checks.ts'
import { targetProbe } from './health/probes.ts'
import { LiveUpstreams } from './live-upstreams.ts'

type Dependencies = {
  readonly deadlines: Deadlines
  readonly guard: TargetGuard
  /** For client certificates. */
  readonly secrets?: ConstructorParameters<typeof Connections>[2]
  readonly sources: readonly TargetSources[]
  readonly zone?: string | null
  readonly random: Random
  readonly now: () => number
  readonly onFailure?: (fields: object) => void
}

/** Creates the upstreams of a worker, with their connections, health checks and discovery. Close `upstreams` before `connections`. */
export function openUpstreams({ deadlines, guard, secrets, sources, ...rest }: Dependencies): {
  readonly connections: Connections
  readonly upstreams: LiveUpstreams
} {
  const { now, random } = rest
  const connections = new Connections(deadlines, guard, secrets)
  const upstreams = new LiveUpstreams(connections, {
    ...rest,
    watchTargets: activeChecks({ probe: targetProbe(guard, secrets), now, random }),
    discover: (options, onChange) => new Discovery(options, { sources, now, onChange }),
  })
  return { connections, upstreams }
}
