import {
  authorize,
  consumerValidUntil,
  IDENTITY_FIELDS,
  removeForgedHeaders,
  type AuthenticationResult,
} from 'raftway/callers'
import { Identity } from 'raftway/plugin'
import { definePlugin, errorReply, type Reply, type RequestContext } from 'raftway/plugin'

/** Runs the first authenticator of a route, and tells the target who calls. Callers without credentials are `anonymous`. */
export default definePlugin({
  name: 'test-login',
  role: 'authentication',
  replacesBuiltIn: true,
  load: { options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.login }) },
  definition: { login: ({ anonymous }) => ({ anonymous }) },
  setup({ anonymous }, host) {
    const {
      authenticators: [authenticator],
      consumers,
      current,
    } = host
    function identify(context: RequestContext) {
      const { calledBy, identity, route } = context
      if (
        identity &&
        route &&
        calledBy?.route &&
        current.hasSameAuthentication(calledBy.route, route)
      )
        return identity
      return authenticator?.authenticate(context, () => null) ?? null
    }

    function findAnonymous(): Identity | null {
      const consumer = consumers.byName(anonymous ?? '')
      const validity = (identity: Identity) =>
        consumerValidUntil(identity, consumers.byName(anonymous ?? ''))
      return consumer && new Identity({ consumer, credential: null, key: '', validity })
    }

    function admit(context: RequestContext, identity: Identity): Reply | undefined {
      const { access, request } = context
      access.presented = identity
      const refusal = authorize(context, identity, host)
      if (refusal !== undefined) return refusal
      removeForgedHeaders(context, IDENTITY_FIELDS)
      request.headers.append('X-Consumer-Name', identity.consumer?.name ?? '')
      for (const role of access.entitlements?.roles ?? [])
        request.headers.append('X-Consumer-Roles', role)
      return undefined
    }

    function decide(context: RequestContext, result: AuthenticationResult): Reply | undefined {
      const caller = result ?? findAnonymous()
      if (caller instanceof Identity) return admit(context, caller)
      return caller ?? authenticator?.missing ?? errorReply('CREDENTIALS_MISSING')
    }

    return {
      request(context) {
        context.access.fields = authenticator?.fields ?? []
        const result = identify(context)
        return result instanceof Promise
          ? result.then((later) => decide(context, later))
          : decide(context, result)
      },
    }
  },
})
