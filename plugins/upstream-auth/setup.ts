import {
  markAsPersonal,
  reply,
  RequestState,
  type BodyFilter,
  type PluginServices,
  type PluginSite,
  type Reply,
  type RequestContext,
  type Setup,
  type WholeBody,
} from 'raftway/plugin'
import { definitionKey, upstreamsOfPlugins } from 'raftway/routing'
import { awsLogin } from './aws.ts'
import { jwtLogin } from './jwt.ts'
import { failure, mapAwaitable, type Login } from './login.ts'
import plugin from './plugin.ts'
import { oauthLogin } from './oauth.ts'
import type { LoginOptions } from './options.ts'

/** The largest Content-Length for which `upstream-auth` buffers a body, to send it again after a 401. @limit Other plugins */
const REPLAYED_BODY_BYTES_MAX = 64 * 1_024

/** Read while the client's request exists: the cache may repeat the request later. */
type State = {
  /** The key of the route's own upstream. */
  readonly ownKey: string | undefined
  subjects: ReadonlyMap<Login, string> | null
  conversion?: BodyFilter
}

const STATES = new RequestState<State>()

const TO_API = failure(
  'the upstream is an internal API, which could read the credential: move `upstream-auth` to that API',
)
const NO_OWN_UPSTREAM = failure(
  'the route has no upstream of its own: move the credential to `upstreams`, under the name of the Upstream that it is for',
)

/** Adds a credential to each attempt, chosen by its upstream. */
export const setup: Setup<typeof plugin> = (options, host) => {
  const { jwksPath = '/.well-known/jwks.json', upstreams = {} } = options
  const own = createLogin(options, host)
  const named = new Map(
    Object.entries(upstreams).map(([name, each]) => [
      definitionKey('Upstream', name),
      createLogin(each, host),
    ]),
  )
  const logins = [own, ...named.values()].filter((login) => login !== null)
  const personal = logins.filter(({ subjectOf }) => subjectOf !== undefined)
  const publishes = jwksPath !== false && logins.some(({ publicKeys }) => publicKeys !== undefined)
  const onlyKey = findOnlyUpstream(host)
  const loginFor = (key: string | undefined, state?: State): Login | Reply | null => {
    const login = named.get(key ?? '') ?? (key === state?.ownKey ? own : null)
    return login === null && own !== null && state?.ownKey === undefined ? NO_OWN_UPSTREAM : login
  }
  const buffering = compileBuffering(logins)
  const counted = (reply: Reply): Reply => {
    host.workerMetrics.of(plugin).failures.add(1)
    return reply
  }
  return {
    effects: {
      requestEdits: ['upstream-auth', options],
      ...(personal.length > 0 && {
        callerOf: (context) => [...(STATES.get(context)?.subjects?.values() ?? [])].join('\n'),
      }),
    },
    request(context) {
      const { method, path } = context.exchange
      if (publishes && (method === 'GET' || method === 'HEAD') && path.endsWith(jwksPath))
        return keySet(logins)
      STATES.set(context, { ownKey: context.upstream?.key ?? onlyKey, subjects: null })
      return undefined
    },
    ...(logins.some(({ convertBody }) => convertBody) && {
      requestHead: (context) =>
        prepareBody(loginFor(context.upstream?.key ?? onlyKey, STATES.get(context)), context),
    }),
    requestBody: (context) => STATES.get(context)?.conversion ?? buffering(context),
    respond(context) {
      const state = STATES.get(context)
      if (state === undefined || personal.length === 0) return undefined
      markAsPersonal(context)
      state.subjects = new Map(personal.map((login) => [login, login.subjectOf?.(context) ?? '']))
      return undefined
    },
    credential(context, target) {
      const state = STATES.get(context)
      const login = loginFor(target.upstream.key, state)
      if (login === null) return null
      if ('status' in login) return counted(login)
      if (target.url.startsWith('api:')) return counted(TO_API)
      return mapAwaitable(login.credential(target, state?.subjects?.get(login) ?? ''), (result) =>
        'status' in result ? counted(result) : result,
      )
    },
  }
}

function createLogin({ oauth, aws, jwt }: LoginOptions, services: PluginServices): Login | null {
  if (oauth !== undefined) return oauthLogin(oauth, services)
  if (aws !== undefined) return awsLogin(aws, services)
  return jwt === undefined ? null : jwtLogin(jwt, services)
}

/** The key of the Upstream that the route's plugins call, if there is only one, such as the only provider of `model`. */
function findOnlyUpstream({ plugins }: PluginSite): string | undefined {
  const called = upstreamsOfPlugins(plugins, '')
  const [only, second] = new Set(called.map(({ upstream }) => upstream))
  return only === undefined || second !== undefined ? undefined : definitionKey('Upstream', only)
}

function prepareBody(
  login: Login | Reply | null,

  context: RequestContext,
): Reply | undefined {
  const state = STATES.get(context)
  if (login === null || 'status' in login || state === undefined) return undefined
  const result = context.exchange.bodyLength === 0 ? null : login.convertBody?.(context.request)
  if (result && 'status' in result) return result
  if (result) state.conversion = result
  return undefined
}

function compileBuffering(logins: readonly Login[]): (context: RequestContext) => WholeBody | null {
  const signedBytesMax = Math.max(0, ...logins.map(({ bodyBytesMax = 0 }) => bodyBytesMax))
  const whole: WholeBody = {
    bytesMax: signedBytesMax || REPLAYED_BODY_BYTES_MAX,
    whole: (body) => body,
  }
  if (signedBytesMax > 0) return () => whole
  if (!logins.some(({ replays }) => replays)) return () => null
  return ({ exchange, isGrpc }) => {
    const isSmall = (exchange.bodyLength ?? Infinity) <= REPLAYED_BODY_BYTES_MAX
    // A buffered body loses its trailers.
    return isSmall && !isGrpc && exchange.header('trailer') === undefined ? whole : null
  }
}

/** RFC 7517 5. */
function keySet(logins: readonly Login[]): Reply {
  const keys = new Map<string, object>()
  for (const { publicKeys } of logins) {
    const found = publicKeys?.() ?? []
    if ('status' in found) return found
    // Verifiers reject a set that lists a key twice.
    for (const key of found) keys.set(key.kid, key)
  }
  return reply({
    headers: { 'Content-Type': 'application/json', 'Cache-Control': 'max-age=60' },
    body: JSON.stringify({ keys: [...keys.values()] }),
  })
}
