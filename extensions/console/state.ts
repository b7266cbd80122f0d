import type { ServerResponse } from 'node:http'
import type { ApiContext } from '#control-plane/api/context.ts'
import { assert } from '#shared/base/assert.ts'
import type { OpenIdClient } from './openid-client.ts'
import type { Sessions } from './sessions.ts'

/** What the calls of the console share on one node. */
type ConsoleState = {
  /** The value of `--cluster-name`. */
  readonly clusterName: string | null
  /** Null if users log in with tokens only. */
  readonly openId: OpenIdClient | null
  readonly sessions: Sessions
  readonly liveStreams: Set<ServerResponse>
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: only for the calls of this extension. */
    console: ConsoleState
  }
}

/** Returns the state of the console on the node that serves a call. */
export function stateOf({ services }: ApiContext): ConsoleState {
  const state = services.find('console')
  assert(state !== null, 'extensions start before the API listens')
  return state
}
