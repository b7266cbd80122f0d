import {
  Client,
  StreamableHTTPClientTransport,
  UnauthorizedError,
  type OAuthClientProvider,
} from '@modelcontextprotocol/client'

const CALLBACK = 'http://127.0.0.1/callback'

/** A client of the SDK for TypeScript, in this process. Returns a function that runs the commands which sdks.ts describes. */
export function typescriptClient(): (...words: readonly string[]) => Promise<string> {
  let client: Client | null = null
  let news = Promise.withResolvers<string>()
  async function run([
    command,
    first = '',
    second = '',
    key = '',
  ]: readonly string[]): Promise<string> {
    if (command === 'connect') {
      news = Promise.withResolvers()
      client = await connect(new URL(first), second, key)
      client.setNotificationHandler('notifications/tools/list_changed', () =>
        news.resolve('tools changed'),
      )
      return client.getNegotiatedProtocolVersion() ?? ''
    }
    if (client === null) return 'closed'
    if (command === 'list')
      return (await client.listTools()).tools.map(({ name }) => name).join(' ')
    if (command === 'call') {
      const given = JSON.parse(second || '{}') as Record<string, unknown>
      const [content] = (await client.callTool({ name: first, arguments: given })).content
      return content?.type === 'text' ? content.text : ''
    }
    if (command === 'listen') {
      if (client.getNegotiatedProtocolVersion() === '2026-07-28')
        await client.listen({ toolsListChanged: true })
      return 'listening'
    }
    if (command === 'news') return news.promise
    await client.close()
    client = null
    return 'closed'
  }
  return (...words) => run(words).catch((error: unknown) => `error: ${String(error)}`)
}

async function connect(url: URL, version: string, key: string): Promise<Client> {
  const login = key === 'oauth' ? newLogin() : null
  const options = {
    requestInit: { headers: { 'X-Api-Key': key } },
    ...(login && { authProvider: login.provider }),
  }
  const mode = version === '2026-07-28' ? 'auto' : 'legacy'
  const connectBy = async (transport: StreamableHTTPClientTransport): Promise<Client> => {
    const client = new Client({ name: 'test', version: '1' }, { versionNegotiation: { mode } })
    await client.connect(transport)
    return client
  }
  const first = new StreamableHTTPClientTransport(url, options)
  try {
    return await connectBy(first)
  } catch (error) {
    if (login === null || !(error instanceof UnauthorizedError)) throw error
    await first.finishAuth(await login.callback)
    return connectBy(new StreamableHTTPClientTransport(url, options))
  }
}

/** Stores the results of a login, and simulates the user's browser. `callback` has the query that the browser returns with. */
function newLogin(): {
  readonly provider: OAuthClientProvider
  readonly callback: Promise<URLSearchParams>
} {
  const { promise, resolve } = Promise.withResolvers<URLSearchParams>()
  let tokens: Parameters<OAuthClientProvider['saveTokens']>[0] | undefined
  let client: Awaited<ReturnType<OAuthClientProvider['clientInformation']>>
  let verifier = ''
  let discovered: Parameters<NonNullable<OAuthClientProvider['saveDiscoveryState']>>[0] | undefined
  const provider: OAuthClientProvider = {
    redirectUrl: CALLBACK,
    clientMetadata: { redirect_uris: [CALLBACK] },
    clientInformation: () => client,
    saveClientInformation: (given) => void (client = given),
    tokens: () => tokens,
    saveTokens: (given) => void (tokens = given),
    discoveryState: () => discovered,
    saveDiscoveryState: (given) => void (discovered = given),
    codeVerifier: () => verifier,
    saveCodeVerifier: (given) => void (verifier = given),
    async redirectToAuthorization(url) {
      const { headers } = await fetch(url, { redirect: 'manual' })
      resolve(new URL(headers.get('location') ?? '').searchParams)
    },
  }
  return { provider, callback: promise }
}
