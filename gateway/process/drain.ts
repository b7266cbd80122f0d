import type { DrainTimes, Http1Listener } from '../downstream/http1.ts'
import type { Tunnels } from '../request/forward/tunnels.ts'

/** How long a closing port leaves idle connections open: at most this long, and at most 1/DRAIN_QUIET_SHARE of its drain time. */
const DRAIN_QUIET_MS_MAX = 1_000
const DRAIN_QUIET_SHARE = 20

/** The times for a drain that may take `drainMs`. */
export function computeDrainTimes(drainMs: number): DrainTimes {
  return { quietMs: Math.min(DRAIN_QUIET_MS_MAX, drainMs / DRAIN_QUIET_SHARE), drainMs }
}

/** Nobody waits for the ports after a reload. So idle connections stay until their next response, which tells the client to close. */
export function drainTimesAfterReload(drainMs: number): DrainTimes {
  const times = computeDrainTimes(drainMs)
  return { ...times, idleMs: drainMs - times.quietMs }
}

/** What a stopping gateway does with WebSockets and event streams, whose clients reconnect: wait for them, or close them at once. */
export type EndlessStreams = 'drain' | 'close'

/** The listeners of a worker, and its tunnels. */
export type Traffic = {
  readonly http: Http1Listener
  readonly https: Http1Listener | null
  /** The ports of Listeners and Streams. */
  readonly ports?: { drain(times: DrainTimes): Promise<void> }
  /** The ports of extensions. */
  readonly others?: readonly { readonly isLocal: boolean; readonly listener: Http1Listener }[]
  readonly tunnels: Tunnels
}

/** Stops accepting, and resolves when all connections are closed. Requests in progress are aborted after `drainMs`. */
export async function drainTraffic(traffic: Traffic, times: DrainTimes): Promise<void> {
  const { others = [], tunnels } = traffic
  // Early enough for the closing handshake.
  const lastCall = setTimeout(() => tunnels.closeWebSockets(), times.drainMs - times.quietMs)
  const timer = setTimeout(() => tunnels.cutOff('GATEWAY_STOPPING'), times.drainMs)
  const endMs = performance.now() + times.drainMs
  // Requests in flight may need the local ports. After a reload, the new process serves those.
  const last = times.idleMs === undefined ? others.filter(({ isLocal }) => isLocal) : []
  await drainPorts({ ...traffic, others: others.filter((each) => !last.includes(each)) }, times)
  const rest = { ...times, drainMs: Math.max(times.quietMs, endMs - performance.now()) }
  await Promise.all(last.map(({ listener }) => listener.drain(rest)))
  // A tunnel is recorded when its target has closed too.
  await tunnels.whenClosed()
  clearTimeout(lastCall)
  clearTimeout(timer)
}

/** Closes these ports, and resolves when their connections are closed. A port may be drained again. */
export async function drainPorts(
  { http, https, others = [], ports }: Omit<Traffic, 'tunnels'>,
  times: DrainTimes,
): Promise<void> {
  const all = [http, https, ports, ...others.map(({ listener }) => listener)]
  await Promise.all(all.map(async (each) => each?.drain(times)))
}
