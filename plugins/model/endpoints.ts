/** Whose API a call speaks. */
export type Format = 'openai' | 'anthropic'

/** A call that the plugin serves. */
export type Endpoint = {
  /** How its path ends. */
  readonly path: string
  /** `chat`, `responses`, `messages`: it may stream. `free`: it uses no tokens. `list`: it has no body. */
  readonly type: 'chat' | 'responses' | 'messages' | 'embeddings' | 'free' | 'list'
}

const POSTED: readonly Endpoint[] = [
  { path: '/chat/completions', type: 'chat' },
  { path: '/completions', type: 'chat' },
  { path: '/responses', type: 'responses' },
  { path: '/responses/input_tokens', type: 'free' },
  { path: '/embeddings', type: 'embeddings' },
  { path: '/messages', type: 'messages' },
  { path: '/messages/count_tokens', type: 'free' },
]

const READ: readonly Endpoint[] = [{ path: '/models', type: 'list' }]

type Asked = {
  readonly method: string
  readonly path: string
  header(name: string): string | undefined
}

/** Finds the endpoint by the end of the path. Null: the plugin cannot count such a call. */
export function endpointOf({ method, path }: Asked): Endpoint | null {
  const endpoints = method === 'POST' ? POSTED : method === 'GET' ? READ : []
  return endpoints.find((endpoint) => path.endsWith(endpoint.path)) ?? null
}

/** The format that the client expects. Both APIs have `/models`: there the header of Anthropic's clients decides. */
export function formatOf(request: Asked): Format {
  const endpoint = endpointOf(request)
  const isAnthropic =
    endpoint === null || endpoint.type === 'list'
      ? request.header('anthropic-version') !== undefined
      : endpoint.path.startsWith('/messages')
  return isAnthropic ? 'anthropic' : 'openai'
}
