import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { CompiledRoute, CompiledUpstream } from '#shared/routing/types.ts'
import type { RequestSecrets } from '../../callers/secrets/request-secrets.ts'
import { PLUGIN_SCOPE } from '../phases/plugin-scope.ts'
import {
  createMessage,
  INVALID_MESSAGE,
  type InnerMessage,
  type InnerOptions,
  type InnerResponse,
} from './inner-message.ts'
import { sendToUpstream, type UpstreamDependencies } from './subrequest.ts'
import { urlSender, type UrlRequest } from './url-request.ts'

/** Lets only the gateway send through an `Envelope`. */
export const SEND_INSIDE = Symbol('send inside the API')

/** Chooses a route. `matched` is the route of this API for the request, if any. Null, or a route of another API: none. */
export type ChooseRoute = (matched: CompiledRoute | null) => CompiledRoute | null

/** A request that a plugin sends. It is not retried. */
export type InnerRequest = UrlRequest | (InnerOptions & (ToUpstream | ToOwnApi))

type ToUpstream = {
  /** From `findUpstream`. The request uses its balancing, TLS and health checks, but is not recorded. */
  readonly upstream: CompiledUpstream
  /** Path and query, encoded. */
  readonly path: string
  /** The Secrets whose placeholders the request may contain. */
  readonly secrets?: RequestSecrets
}

type ToOwnApi = {
  /** An `Envelope`. The request passes all plugins of the same API as the same client, and gets its own record. */
  readonly envelope: {
    [SEND_INSIDE](message: InnerMessage, route: ChooseRoute): Promise<InnerResponse>
  }
  /** Path and query, encoded. */
  readonly path: string
  /** Default: the route that matches. */
  readonly route?: ChooseRoute
}

/** Sends an inner request. */
export type SendInner = (request: InnerRequest) => Promise<InnerResponse>

/** Returns the function `send` of a worker's plugins. */
export function innerSender(
  dependencies: UpstreamDependencies & { readonly guard: TargetGuard },
): SendInner {
  const sendToUrl = urlSender(dependencies.guard)
  return async (request) => {
    if ('url' in request) return sendToUrl(request)
    const message = createMessage(request, request.path)
    if (message === null) return INVALID_MESSAGE
    if ('envelope' in request)
      return request.envelope[SEND_INSIDE](message, request.route ?? ((matched) => matched))
    // Connections to targets outlive the call, so they are opened outside the plugin's scope.
    return PLUGIN_SCOPE.exit(() => sendToUpstream({ ...request, ...message }, dependencies))
  }
}
