import type { CompiledRoute } from 'raftway/routing'

/** The provider API format of a call. */
export type Format = 'openai' | 'anthropic'

/** A call that the plugin serves. */
export type Endpoint = {
  /** The path suffix. */
  readonly path: string
  /** `chat`, `responses`, `messages`: it may stream. `free`: it uses no tokens. `list`: it reads one model or all, and has no body. */
  readonly type: 'chat' | 'responses' | 'messages' | 'embeddings' | 'free' | 'list'
  /** The model that a `list` reads. Omitted: all. */
  readonly model?: string
}

const POSTED: readonly Endpoint[] = [
  { path: '/chat/completions', type: 'chat' },
  { path: '/completions', type: 'chat' },
  { path: '/responses', type: 'responses' },
  { path: '/responses/compact', type: 'responses' },
  { path: '/responses/input_tokens', type: 'free' },
  { path: '/embeddings', type: 'embeddings' },
  { path: '/messages', type: 'messages' },
  { path: '/messages/count_tokens', type: 'free' },
]

const READ: readonly Endpoint[] = [{ path: '/models', type: 'list' }]

/** Clients encode the slash in a name such as `org/model`. No part may begin with a dot, which could be a step up. */
const ONE_MODEL = /\/models\/(\w(?:[\w.:@+-]|%3[Aa]|%40|%2[Ff](?=\w)){0,255})$/

type CallHead = {
  readonly method: string
  readonly path: string
  header(name: string): string | undefined
}

/** Finds the endpoint by the end of the path. Null: the plugin cannot count such a call. */
export function findEndpoint({ method, path }: CallHead): Endpoint | null {
  const endpoints = method === 'POST' ? POSTED : method === 'GET' ? READ : []
  const found = endpoints.find((endpoint) => path.endsWith(endpoint.path))
  const [suffix, name] = (method === 'GET' ? ONE_MODEL.exec(path) : null) ?? []
  if (found !== undefined || suffix === undefined || name === undefined) return found ?? null
  return { path: suffix, type: 'list', model: decodeURIComponent(name) }
}

/** The format that the client expects. Both APIs have `/models`: for that path, the header that Anthropic's clients send decides. */
export function detectFormat(request: CallHead): Format {
  const endpoint = findEndpoint(request)
  const isAnthropic =
    endpoint === null || endpoint.type === 'list'
      ? request.header('anthropic-version') !== undefined
      : endpoint.path.startsWith('/messages')
  return isAnthropic ? 'anthropic' : 'openai'
}

/** Azure specifies the model in the path, and ignores the one in the body. */
const DEPLOYMENT = /(?<=\/deployments\/)[\w.-]+(?=\/)/i

/** What clients may put between the route's path and the endpoint. */
const BASE = /(?:\/openai)?(?:\/v1|\/deployments\/[\w.-]+)?$/

/** Returns the deployment in a path, or null. */
export function extractDeployment(path: string): string | null {
  return DEPLOYMENT.exec(path)?.[0] ?? null
}

/** Replaces the deployment in a path, if any. */
export function withDeployment(path: string, model: string): string {
  return path.replace(DEPLOYMENT, () => encodeURIComponent(model))
}

/**
 * Whether the route fixes everything in the target's path except a standard base and the endpoint. With any other text before the
 * endpoint, a client could use the provider's key for calls that the gateway does not count.
 */
export function hasFixedBase(
  route: CompiledRoute,
  endpoint: Endpoint,
  paths: { readonly client: string; readonly target: string },
): boolean {
  const rootOf = (path: string): string | null =>
    path.endsWith(endpoint.path) ? path.slice(0, -endpoint.path.length).replace(BASE, '') : null
  const { match, rewrite } = route.traits
  const to = rewrite?.to ?? null
  const isConstant = to?.regex === null && to.path.every((part) => typeof part === 'string')
  if (isConstant || rootOf(paths.target) === '') return true
  const root = rootOf(paths.client) ?? paths.client
  if (match !== 'template') return route.path.startsWith(root)
  // Each parameter of a template is one segment that the operator has left to the client.
  return root.split('/').length <= route.path.replace(/\/[^/]*\*\}$/, '').split('/').length
}
