import { OWN_NAMES } from './own.ts'

/**
 * Every plugin, in the order in which they handle a request. To add a plugin, add one line here and its folder.
 * Gateways never load `declared`, because it needs the schemas. So the facts that they need at start are listed here.
 */
export const PLUGINS = {
  cors: { declared: () => import('./cors/options.ts'), refuses: false },
  brownout: { declared: () => import('./brownout/options.ts') },
  'require-https': { declared: () => import('./require-https/options.ts') },
  'bot-deny': { declared: () => import('./bot-deny/options.ts') },
  'ip-deny': { declared: () => import('./ip-deny/options.ts') },
  'ip-allow': { declared: () => import('./ip-allow/options.ts') },
  'referer-allow': { declared: () => import('./referer-allow/options.ts') },
  'oauth-resource': { declared: () => import('./oauth-resource/options.ts'), refuses: false },
  authentication: { declared: () => import('./authentication/options.ts') },
  'key-auth': { declared: () => import('./key-auth/options.ts'), knowsCallers: true },
  'basic-auth': { declared: () => import('./basic-auth/options.ts'), knowsCallers: true },
  hmac: { declared: () => import('./hmac/options.ts'), knowsCallers: true },
  mtls: { declared: () => import('./mtls/options.ts'), knowsCallers: true },
  jwt: { declared: () => import('./jwt/options.ts'), knowsCallers: true },
  'oauth2-introspection': {
    declared: () => import('./oauth2-introspection/options.ts'),
    knowsCallers: true,
  },
  oidc: { declared: () => import('./oidc/options.ts'), knowsCallers: true },
  roles: { declared: () => import('./roles/options.ts') },
  acl: { declared: () => import('./acl/options.ts') },
  usage: { declared: () => import('./usage/options.ts'), refuses: false },
  'size-limit': { declared: () => import('./size-limit/options.ts') },
  'concurrency-limit': { declared: () => import('./concurrency-limit/options.ts') },
  'rate-limit': { declared: () => import('./rate-limit/options.ts') },
  quota: { declared: () => import('./quota/options.ts') },
  validate: { declared: () => import('./validate/options.ts') },
  'mcp-tools': { declared: () => import('./mcp-tools/options.ts') },
  buffer: { declared: () => import('./buffer/options.ts') },
  reply: { declared: () => import('./reply/options.ts'), refuses: isRefusal },
  // Before `transform` and `script`, which may change the response that it reads.
  model: { declared: () => import('./model/options.ts') },
  transform: { declared: () => import('./transform/options.ts') },
  headers: { declared: () => import('./headers/options.ts'), refuses: false },
  // Its 410 protects nothing, so other spellings of a path need no care.
  deprecation: { declared: () => import('./deprecation/options.ts'), refuses: false },
  script: { declared: () => import('./script/options.ts') },
  cache: { declared: () => import('./cache/options.ts'), refuses: false },
  compress: { declared: () => import('./compress/options.ts'), refuses: false },
} as const satisfies Readonly<Record<string, PluginLine>>

type PluginLine = {
  readonly declared: () => Promise<object>
  /** Whether the plugin may refuse requests: never, or only with some options. Missing: with any options. */
  readonly refuses?: false | ((options: unknown) => boolean)
  /** The plugin authenticates clients. */
  readonly knowsCallers?: true
}

/** A fixed 403 protects a path as much as a check does, and a fixed 503 closes it. Redirects and mocks protect nothing. */
function isRefusal(options: unknown): boolean {
  const { status = 200 } = options as { readonly status?: number }
  return (status >= 400 && status < 500) || status === 503
}

export type PluginName = keyof typeof PLUGINS

const LINES: readonly [PluginName, PluginLine][] = Object.entries(PLUGINS) as [
  PluginName,
  PluginLine,
][]

/** From this plugin on, plugins count requests or report counts. */
export const FIRST_TO_COUNT: PluginName = 'usage'

/** The plugins that authenticate clients, in the order in which they handle a request. */
export const AUTHENTICATORS = namesOf(({ knowsCallers }) => knowsCallers === true)

/**
 * Names of all plugins that this process knows, in order. The operator's own plugins come before those that count
 * requests: a request that they refuse must not count.
 */
export const PLUGIN_NAMES: readonly string[] = LINES.flatMap(([name]) =>
  name === FIRST_TO_COUNT ? [...OWN_NAMES, name] : [name],
)

/** The plugins that may refuse requests. */
export const REFUSING: readonly string[] = [
  ...namesOf(({ refuses }) => refuses !== false),
  ...OWN_NAMES,
]

/** Returns the options of a plugin if it may refuse requests with them. Undefined: it is not there, or never refuses. */
export function refusalOf(set: Readonly<Record<string, unknown>>, name: string): unknown {
  const options = set[name]
  const isRefusing = options !== undefined && (CONDITIONS.get(name)?.(options) ?? true)
  return isRefusing ? options : undefined
}

const CONDITIONS = new Map<string, (options: unknown) => boolean>(
  LINES.flatMap(([name, { refuses }]) => (typeof refuses === 'function' ? [[name, refuses]] : [])),
)

/** Whether any of these plugins may refuse requests. */
export function canRefuse(set: Readonly<Record<string, unknown>>): boolean {
  return REFUSING.some((name) => refusalOf(set, name) !== undefined)
}

function namesOf(isWanted: (line: PluginLine) => boolean): readonly PluginName[] {
  return LINES.filter(([, line]) => isWanted(line)).map(([name]) => name)
}
