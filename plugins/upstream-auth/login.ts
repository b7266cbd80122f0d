import { toSecretHost } from 'raftway/callers'
import {
  encodeHeaderValue,
  pluginErrorReply,
  HttpHeaders,
  withReason,
  type Awaitable,
  type BodyFilter,
  type PluginRequest,
  type PluginServices,
  type Reply,
  type RequestContext,
} from 'raftway/plugin'
import type { AttemptTarget, TargetCredential } from 'raftway/routing'
import plugin from './plugin.ts'

/** One way to authenticate to a target. */
export type Login = {
  /** What the credential says about the caller. Omitted: all callers share one credential. */
  readonly subjectOf?: (context: RequestContext) => string
  readonly credential: (
    target: AttemptTarget,
    subject: string,
  ) => Awaitable<TargetCredential | Reply>
  /** The whole request body is needed, up to this size. */
  readonly bodyBytesMax?: number
  /** Edits the headers of a request whose body must be converted for this login, and returns the filter. A reply refuses it. */
  readonly convertBody?: (request: PluginRequest) => BodyFilter | Reply | null
  /** A rejected request is sent again, if the gateway still has its body. */
  readonly replays?: true
  /** The public keys that verify the credential, as JWKs. */
  readonly publicKeys?: () => readonly { readonly kid: string }[] | Reply
}

const FAILED = pluginErrorReply(plugin, 'UPSTREAM_AUTH_FAILED')

/** Converts a value that may not be ready. Creates no promise if it is. */
export function mapAwaitable<T, R>(value: Awaitable<T>, convert: (value: T) => R): Awaitable<R> {
  return value instanceof Promise ? value.then(convert) : convert(value)
}

/** The reply if there is no credential. Only the operator sees `reason`, which must not contain a credential. */
export function failure(reason: string): Reply {
  return withReason(FAILED, reason)
}

/** The reply if a Secret cannot be read. */
export function missingSecret(name: string): Reply {
  return failure(`the Secret "${name}" is missing, or cannot be decrypted`)
}

/** The reply if a list of hosts lacks the target. */
export function unlistedTarget(list: string, { url, names }: AttemptTarget): Reply {
  const sent = [...new Set(names)].join(', ')
  return failure(
    `${list} must include ${toSecretHost(url)}, and the name that is sent in Host or SNI (${sent})`,
  )
}

/** Returns a reply if `hosts` of a Secret lack the target. They also limit every token and signature that derives from the Secret. */
export function targetRefusal(
  secret: string,
  target: AttemptTarget,
  { secrets }: Pick<PluginServices, 'secrets'>,
): Reply | null {
  if (secrets.getFor(secret, target.url, target.names) !== null) return null
  if (secrets.get(secret) === null) return missingSecret(secret)
  return unlistedTarget(`\`hosts\` of the Secret "${secret}"`, target)
}

/** Returns the function that puts a token into a request, in place of any header of that name, and of `removed`, in lower case. */
export function bearer(
  token: string,
  header = 'Authorization',
  removed: readonly string[] = [],
): TargetCredential['sign'] {
  const name = header.toLowerCase()
  const own = new HttpHeaders([
    [header, `${name === 'authorization' ? 'Bearer ' : ''}${encodeHeaderValue(token)}`],
  ])
  // CGI servers read `_` in a header name as `-`.
  const isForged = (each: string): boolean =>
    each.toLowerCase().replaceAll('_', '-') === name.replaceAll('_', '-')
  return ({ path, headers }) => ({
    path,
    headers: headers.omit([...removed, ...headers.rawNames().filter(isForged)]).concat(own),
  })
}
