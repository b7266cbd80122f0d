import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { Deadlines } from '../base/deadlines.ts'
import { Connections } from './connections/connections.ts'
import { targetProbe } from './health/probes.ts'
import { LiveUpstreams, type LiveDependencies } from './live-upstreams.ts'

type Dependencies = Omit<LiveDependencies, 'probe'> & {
  readonly deadlines: Deadlines
  readonly guard: TargetGuard
  /** For client certificates. */
  readonly secrets?: ConstructorParameters<typeof Connections>[2]
}

/** Creates the upstreams of a worker, with their connections, health checks and discovery. Close `upstreams` before `connections`. */
export function openUpstreams({ deadlines, guard, secrets, ...rest }: Dependencies): {
  readonly connections: Connections
  readonly upstreams: LiveUpstreams
} {
  const connections = new Connections(deadlines, guard, secrets)
  const upstreams = new LiveUpstreams(connections, { ...rest, probe: targetProbe(guard, secrets) })
  return { connections, upstreams }
}
