import type { Secrets } from '../callers/secrets/secrets.ts'
import type { RequestEvents } from './request-events.ts'
import type { Recorder } from './records/recorder.ts'
import type { Tracer } from './tracer.ts'
import type { LiveUpstreams } from '../upstream/live-upstreams.ts'
import type { Tunnels } from './forward/tunnels.ts'
import type { SharedServices } from './phases/plugin.ts'
import type { Reply } from '../http/reply.ts'
import type { Plugins } from './phases/route-plugins.ts'
import type { RequestHold } from './request-hold.ts'
import type { RequestIds } from './request-id.ts'
import type { RouteDrain } from './route-drain.ts'
import type { RecentTraffic } from '../base/metrics/recent-traffic.ts'

/** Paths that an extension serves on all hosts and ports, before routes, plugins and redirects to https apply. */
type ReservedPaths = {
  /** Returns undefined to leave the request to the routes. Every request calls it, so it must be fast. */
  findReply(path: string): Reply | undefined
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In workers. */
    reservedPaths: ReservedPaths
  }
}

/** The services that the requests of one worker share. Created once per worker. */
export type RequestServices = SharedServices & {
  readonly plugins: Pick<Plugins, 'of' | 'ofNoRoute' | 'ofUpstream' | 'withUpstream'>
  readonly upstreams: LiveUpstreams
  readonly secrets: Pick<Secrets, 'findMissing'>
  readonly reservedPaths: readonly ReservedPaths[]
  readonly tunnels: Tunnels
  readonly routeDrain: RouteDrain
  readonly records: Recorder
  readonly events: RequestEvents
  readonly traffic: RecentTraffic
  /** Null: tracing is off. */
  readonly tracer: Tracer | null
  readonly requestIds: RequestIds
  readonly hold: Pick<RequestHold, 'ended'>
}
