import {
  Identity,
  isStricterFor,
  mayCall,
  type Authenticated,
  refuseAmbiguousPath,
  removeForged,
  validityFor,
} from 'raftway/callers'
import {
  defineErrorMessages,
  definePlugin,
  errorReply,
  type Reply,
  type RequestContext,
} from 'raftway/plugin'
import { IDENTITY_FIELDS } from 'raftway/routing'

const DENIED = defineErrorMessages({ ACCESS_DENIED: 'no Plan permits this request' })(
  'ACCESS_DENIED',
)

/** Runs the first authenticator of a route, and tells the target who calls. Callers without credentials are `anonymous`. */
export default definePlugin({
  name: 'test-login',
  role: 'authentication',
  load: { options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.login }) },
  definition: { login: ({ anonymous }) => ({ anonymous }) },
  setup({ anonymous }, { authenticators: [authenticator], consumers, current, workerMetrics }) {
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
        validityFor(identity, consumers.byName(anonymous ?? ''))
      return consumer && new Identity({ consumer, credential: null, key: '', validity })
    }

    function admit(context: RequestContext, identity: Identity): Reply | undefined {
      const { access, exchange, request, route } = context
      access.presented = identity
      if (identity.consumer?.isEnabled === false) return errorReply('CONSUMER_DISABLED')
      const entitlements = identity.entitlements(current.table.plans)
      if (route !== null && !mayCall(entitlements, route, exchange.method)) return DENIED
      const ambiguous = refuseAmbiguousPath(
        context,
        { current, metrics: workerMetrics },
        (other, chosen) => isStricterFor(entitlements, { other, chosen }, exchange.method),
      )
      if (ambiguous !== undefined) return ambiguous
      context.identity = identity
      access.entitlements = entitlements
      removeForged(context, IDENTITY_FIELDS)
      request.headers.append('X-Consumer-Name', identity.consumer?.name ?? '')
      for (const role of entitlements.roles) request.headers.append('X-Consumer-Roles', role)
      return undefined
    }

    function decide(context: RequestContext, result: Authenticated): Reply | undefined {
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
