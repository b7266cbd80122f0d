import type { UpstreamSpec } from './upstream.ts'

/** `upstream: app` is the application of the sidecar that serves the API. No Upstream can have this name. */
export const APP = 'app'

/** The key of that upstream in a routing table. */
export const APP_KEY = `Upstream/${APP}`

/** Replaces the address of the application where it is unknown: on nodes, in commands, and in tests of definitions. */
export const APP_PLACEHOLDER_URL = `http://${APP}`

/** Returns the upstream for the application at a URL. */
export function applicationUpstream(url = APP_PLACEHOLDER_URL): UpstreamSpec {
  return { targets: [{ url }] }
}
