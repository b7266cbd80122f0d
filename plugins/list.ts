import * as extensions from '../extensions/list.ts'
import type { PluginManifest } from '../shared/plugins/manifest.ts'
import { isEnforced } from '../shared/plugins/enforce.ts'
import { OWN_NAMES } from '../shared/plugins/own.ts'
import { manifest as authentication } from './auth/authentication/manifest.ts'
import { manifest as forwardAuth } from './auth/forward-auth/manifest.ts'
import { manifest as basicAuth } from './auth/basic-auth/manifest.ts'
import { manifest as keyAuth } from './auth/key-auth/manifest.ts'
import { manifest as validate } from './validate/manifest.ts'
import { manifest as cors } from './cors/manifest.ts'
import { manifest as botDeny } from './bot-deny/manifest.ts'
import { manifest as hmac } from './auth/hmac/manifest.ts'
import { manifest as mtls } from './auth/mtls/manifest.ts'
import { manifest as brownout } from './brownout/manifest.ts'
import { manifest as roles } from './roles/manifest.ts'
import { manifest as reply } from './reply/manifest.ts'
import { manifest as jwt } from './auth/jwt/manifest.ts'
import { manifest as oidc } from './auth/oidc/manifest.ts'
import { manifest as oauth2Introspection } from './auth/oauth2-introspection/manifest.ts'
import { manifest as headers } from './headers/manifest.ts'
import { manifest as cache } from './cache/manifest.ts'
import { manifest as deprecation } from './deprecation/manifest.ts'
import { manifest as files } from './files/manifest.ts'
import { manifest as graphql } from './graphql/manifest.ts'
import { manifest as mcp } from './mcp/manifest.ts'
import { manifest as mcpFromOpenapi } from './mcp/openapi/manifest.ts'
import { manifest as model } from './model/manifest.ts'
import { manifest as script } from './script/manifest.ts'
import { manifest as transform } from './transform/manifest.ts'
import { manifest as upstreamAuth } from './upstream-auth/manifest.ts'
import type { Command } from '../shared/command/command.ts'

type AsParameter<Manifest> = Manifest extends { readonly plugins: infer Own }
  ? (plugins: Own) => void
  : (plugins: object) => void
/** Inferring a parameter turns the union of the manifests into the intersection of their plugins. */
type ExtensionPlugins =
  AsParameter<(typeof extensions)[keyof typeof extensions]> extends (plugins: infer All) => void
    ? All
    : never

const EXTENSIONS: readonly { readonly name: string; readonly plugins?: object }[] =
  Object.values(extensions)
const EXTENSION_PLUGINS: ExtensionPlugins = Object.assign(
  {},
  ...EXTENSIONS.map(({ plugins }) => plugins),
)

/**
 * Every plugin, in the order in which they handle a request. To add a plugin, add one line here and its folder.
 * Gateways never load `declared`, because it needs the schemas. So the facts that they need at start are listed here.
 */
export const PLUGINS = {
  cors: {
    declared: () => import('./cors/options.ts'),
    code: () => import('./cors/plugin.ts'),
    manifest: cors,
    refuses: false,
  },
  brownout: {
    declared: () => import('./brownout/options.ts'),
    code: () => import('./brownout/plugin.ts'),
    manifest: brownout,
  },
  'require-https': {
    declared: () => import('./require-https/options.ts'),
    code: () => import('./require-https/plugin.ts'),
  },
  'bot-deny': {
    declared: () => import('./bot-deny/options.ts'),
    code: () => import('./bot-deny/plugin.ts'),
    manifest: botDeny,
  },
  'ip-deny': {
    declared: () => import('./ip-deny/options.ts'),
    code: () => import('./ip-deny/plugin.ts'),
  },
  'ip-allow': {
    declared: () => import('./ip-allow/options.ts'),
    code: () => import('./ip-allow/plugin.ts'),
  },
  'referer-allow': {
    declared: () => import('./referer-allow/options.ts'),
    code: () => import('./referer-allow/plugin.ts'),
  },
  'oauth-resource': {
    declared: () => import('./auth/oauth-resource/options.ts'),
    code: () => import('./auth/oauth-resource/plugin.ts'),
    refuses: false,
  },
  // Before authentication, because tool calls need the credentials as the client sent them. It responds after all checks.
  'mcp-from-openapi': {
    declared: () => import('./mcp/openapi/options.ts'),
    code: () => import('./mcp/openapi/plugin.ts'),
    manifest: mcpFromOpenapi,
  },
  // Before authentication, because anyone may read its public keys. It adds the credential after all other plugins.
  'upstream-auth': {
    declared: () => import('./upstream-auth/options.ts'),
    code: () => import('./upstream-auth/plugin.ts'),
    service: () => import('./upstream-auth/service.ts'),
    manifest: upstreamAuth,
    refuses: false,
  },
  authentication: {
    declared: () => import('./auth/authentication/options.ts'),
    code: () => import('./auth/authentication/plugin.ts'),
    service: () => import('./auth/authentication/service.ts'),
    manifest: authentication,
  },
  'key-auth': {
    declared: () => import('./auth/key-auth/options.ts'),
    code: () => import('./auth/key-auth/plugin.ts'),
    service: () => import('./auth/key-auth/service.ts'),
    manifest: keyAuth,
    knowsCallers: true,
  },
  'basic-auth': {
    declared: () => import('./auth/basic-auth/options.ts'),
    code: () => import('./auth/basic-auth/plugin.ts'),
    manifest: basicAuth,
    knowsCallers: true,
  },
  hmac: {
    declared: () => import('./auth/hmac/options.ts'),
    code: () => import('./auth/hmac/plugin.ts'),
    service: () => import('./auth/hmac/service.ts'),
    manifest: hmac,
    knowsCallers: true,
  },
  mtls: {
    declared: () => import('./auth/mtls/options.ts'),
    code: () => import('./auth/mtls/plugin.ts'),
    manifest: mtls,
    knowsCallers: true,
  },
  jwt: {
    declared: () => import('./auth/jwt/options.ts'),
    code: () => import('./auth/jwt/plugin.ts'),
    manifest: jwt,
    knowsCallers: true,
  },
  'oauth2-introspection': {
    declared: () => import('./auth/oauth2-introspection/options.ts'),
    code: () => import('./auth/oauth2-introspection/plugin.ts'),
    manifest: oauth2Introspection,
    knowsCallers: true,
  },
  oidc: {
    declared: () => import('./auth/oidc/options.ts'),
    code: () => import('./auth/oidc/plugin.ts'),
    manifest: oidc,
    service: () => import('./auth/oidc/service.ts'),
    knowsCallers: true,
  },
  'forward-auth': {
    declared: () => import('./auth/forward-auth/options.ts'),
    code: () => import('./auth/forward-auth/plugin.ts'),
    manifest: forwardAuth,
    knowsCallers: true,
  },
  roles: {
    declared: () => import('./roles/options.ts'),
    code: () => import('./roles/plugin.ts'),
    manifest: roles,
  },
  acl: { declared: () => import('./acl/options.ts'), code: () => import('./acl/plugin.ts') },
  // After signatures are verified, and before any plugin reads the messages.
  'grpc-web': {
    declared: () => import('./grpc-web/options.ts'),
    code: () => import('./grpc-web/plugin.ts'),
    refuses: false,
  },
  usage: {
    declared: () => import('./limits/usage/options.ts'),
    code: () => import('./limits/usage/plugin.ts'),
    refuses: false,
  },
  'size-limit': {
    declared: () => import('./size-limit/options.ts'),
    code: () => import('./size-limit/plugin.ts'),
  },
  'concurrency-limit': {
    declared: () => import('./limits/concurrency-limit/options.ts'),
    code: () => import('./limits/concurrency-limit/plugin.ts'),
  },
  'rate-limit': {
    declared: () => import('./limits/rate-limit/options.ts'),
    code: () => import('./limits/rate-limit/plugin.ts'),
    ownLimits: 'limits',
  },
  quota: {
    declared: () => import('./limits/quota/options.ts'),
    code: () => import('./limits/quota/plugin.ts'),
    ownLimits: 'quotas',
  },
  validate: {
    declared: () => import('./validate/options.ts'),
    code: () => import('./validate/plugin.ts'),
    manifest: validate,
  },
  'mcp-tools': {
    declared: () => import('./mcp/tools/options.ts'),
    code: () => import('./mcp/tools/plugin.ts'),
    manifest: mcp,
  },
  buffer: {
    declared: () => import('./buffer/options.ts'),
    code: () => import('./buffer/plugin.ts'),
    refuses: (options) => (options as { readonly larger?: string }).larger !== 'stream',
  },
  reply: {
    declared: () => import('./reply/options.ts'),
    code: () => import('./reply/plugin.ts'),
    manifest: reply,
    refuses: isRefusal,
  },
  // Before `transform` and `script`, which may change the response that it reads.
  model: {
    declared: () => import('./model/options.ts'),
    code: () => import('./model/plugin.ts'),
    manifest: model,
  },
  // Also before them. It checks the request as they have left it.
  graphql: {
    declared: () => import('./graphql/options.ts'),
    code: () => import('./graphql/plugin.ts'),
    manifest: graphql,
  },
  transform: {
    declared: () => import('./transform/options.ts'),
    code: () => import('./transform/plugin.ts'),
    manifest: transform,
  },
  headers: {
    declared: () => import('./headers/options.ts'),
    code: () => import('./headers/plugin.ts'),
    manifest: headers,
    refuses: false,
  },
  // Its 410 protects nothing, so other spellings of a path need no check.
  deprecation: {
    declared: () => import('./deprecation/options.ts'),
    code: () => import('./deprecation/plugin.ts'),
    manifest: deprecation,
    refuses: false,
  },
  script: {
    declared: () => import('./script/options.ts'),
    code: () => import('./script/plugin.ts'),
    service: () => import('./script/service.ts'),
    commands: async () => (await import('./script/command.ts')).SCRIPT_COMMANDS,
    manifest: script,
  },
  // They respond themselves, after all checks and limits.
  ...EXTENSION_PLUGINS,
  // Before `cache`, which gets only the requests that fall through to the upstream.
  files: {
    declared: () => import('./files/options.ts'),
    code: () => import('./files/plugin.ts'),
    service: () => import('./files/service.ts'),
    manifest: files,
    refuses: false,
  },
  cache: {
    declared: () => import('./cache/options.ts'),
    code: () => import('./cache/plugin.ts'),
    service: () => import('./cache/service.ts'),
    manifest: cache,
    refuses: false,
  },
  compress: {
    declared: () => import('./compress/options.ts'),
    code: () => import('./compress/plugin.ts'),
    refuses: false,
  },
} as const satisfies Readonly<Record<string, PluginLine>>

/** Plugins without options, which an upstream selects for its protocol. They run before the plugins of the route. */
export const UPSTREAM_PLUGINS: Readonly<Record<string, () => Promise<object>>> = {
  mcp: () => import('./mcp/plugin.ts'),
}

type PluginLine = {
  /** `options.ts`. Only nodes and the command line load it. */
  readonly declared: () => Promise<object>
  /** `plugin.ts`. Only workers load it. */
  readonly code: () => Promise<object>
  /** `service.ts`. Workers and the supervisor load it. */
  readonly service?: () => Promise<object>
  readonly manifest?: PluginManifest
  /** The subcommands of `raftway NAME`. */
  readonly commands?: () => Promise<readonly Command[]>
  /** Whether the plugin may refuse requests: never, or only with some options. Omitted: with any options. */
  readonly refuses?: false | ((options: unknown) => boolean)
  /** For a plugin that also applies the limits of Consumers and Plans: the option that lists its own. */
  readonly ownLimits?: string
  /** The plugin authenticates clients. */
  readonly knowsCallers?: true
}

/** A fixed 403 protects a path as well as a check does, and a fixed 500 or 503 closes it. Redirects and mocks protect nothing. */
function isRefusal(options: unknown): boolean {
  const { status = 200 } = options as { readonly status?: number }
  return (status >= 400 && status <= 500) || status === 503
}

export type PluginName = keyof typeof PLUGINS

/** The lines of PLUGINS by name. */
export const LINES: ReadonlyMap<string, PluginLine> = new Map(Object.entries(PLUGINS))

/** The plugin that runs the authenticators of a route. */
export const AUTHENTICATION: PluginName = 'authentication'

/** The plugin that counts requests. It waits for the body if another plugin has the phase `beforeLimits`. */
export const LIMITER: PluginName = 'rate-limit'

/** Plugins that run on every route with authentication, even without options: a caller's Plan may have limits and quotas. */
export const WITH_CALLERS: readonly string[] = [AUTHENTICATION, LIMITER, 'quota']

/** Plugins of Defaults that also apply to a request that matches no route. */
export const WITHOUT_ROUTE: readonly string[] = ['cors', 'headers']

/** This plugin and all later ones count requests or report counts. */
export const FIRST_TO_COUNT: PluginName = 'usage'

/** The plugins that authenticate clients, in the order in which they handle a request. */
export const AUTHENTICATORS = namesOf(({ knowsCallers }) => knowsCallers === true)

/**
 * Names of all plugins that this process knows, in order. The operator's own plugins come before those that count
 * requests: a request that they refuse must not count.
 */
export const PLUGIN_NAMES: readonly string[] = [...LINES].flatMap(([name]) =>
  name === FIRST_TO_COUNT ? [...OWN_NAMES, name] : [name],
)

/** The plugins that may refuse requests. */
export const REFUSING: readonly string[] = [
  ...namesOf(({ refuses }) => refuses !== false),
  ...OWN_NAMES,
]

/** Returns the options of a plugin if it may refuse requests with them. Undefined: it is absent, or never refuses. */
export function refusalOf(set: Readonly<Record<string, unknown>>, name: string): unknown {
  const options = set[name]
  const isRefusing =
    options !== undefined && isEnforced(options) && (CONDITIONS.get(name)?.(options) ?? true)
  return isRefusing ? options : undefined
}

/**
 * Returns the options for the part of a plugin that refuses requests despite `enforce: false`, or null. A trial of a route's limits
 * must not lift those of Consumers and Plans. If the route lists none, the option can only mean those.
 */
export function enforcedRest(name: string, options: object): object | null {
  const list = LINES.get(name)?.ownLimits
  if (list === undefined || !(list in options)) return null
  return { ...options, [list]: undefined, enforce: true }
}

const CONDITIONS = new Map<string, (options: unknown) => boolean>(
  [...LINES].flatMap(([name, { refuses }]) =>
    typeof refuses === 'function' ? [[name, refuses]] : [],
  ),
)

/** Whether any of these plugins may refuse requests. */
export function canRefuse(set: Readonly<Record<string, unknown>>): boolean {
  return REFUSING.some((name) => refusalOf(set, name) !== undefined)
}

function namesOf(isWanted: (line: PluginLine) => boolean): readonly string[] {
  return [...LINES].filter(([, line]) => isWanted(line)).map(([name]) => name)
}
