/**
 * Goal: the official MCP clients work behind the gateway, also when servers fail, differ or refuse. Method: the SDKs for TypeScript,
 * Python and Go as clients and as servers, around one worker.
 */
import { request as httpRequest, type IncomingMessage, type ServerResponse } from 'node:http'
import { describe, expect, test, type TestContext } from 'vitest'
import { api, targets, testGateway, type TestGateway } from 'raftway/testing'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { SplitSpec } from '#shared/definitions/upstreams/split.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { serveLogin } from './clients/login-server.ts'
import { NEW, OLD, realSdks, SDKS, type Version } from './clients/sdks.ts'
import {
  startNewMcpServer,
  startOldMcpServer,
  type Intercept,
  type RealMcpServer,
} from './real-mcp.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { newSigner } from '#test/gateway/support/tokens.ts'
import { until } from '#test/kit/until.ts'

const VERSIONS = [OLD, NEW] as const
const ERROR = expect.stringMatching(/^error: /) as string
const SIGNER = newSigner('ES256', 'login')
const PEM: string = SIGNER.publicKey.export({ format: 'pem', type: 'spki' })
const ANNA: DefinitionInput = {
  kind: 'Consumer',
  name: 'anna',
  spec: { credentials: { keys: [{ name: 'k', hash: hashApiKey('anna') }] } },
}

const sdks = realSdks()

function mcp(...urls: readonly string[]): UpstreamSpec {
  return { ...targets(...urls), mcp: true }
}

/** `mcpUrl` is what clients connect to. */
async function gateway(
  context: TestContext,
  ...definitions: readonly DefinitionInput[]
): Promise<TestGateway & { readonly mcpUrl: string }> {
  const worker = await testGateway({ definitions, clock: Date.now })
  context.onTestFinished(() => worker.stop({ drainMs: 1 }))
  return { ...worker, mcpUrl: `${worker.url}/mcp` }
}

async function server(
  context: TestContext,
  version: Version,
  intercept?: Intercept,
  name = 's',
): Promise<RealMcpServer> {
  const started = await (version === NEW ? startNewMcpServer : startOldMcpServer)(name, intercept)
  context.onTestFinished(() => started.close())
  return started
}

function splitApi(split: SplitSpec, upstream: UpstreamSpec): DefinitionInput {
  return { kind: 'Api', name: 'x', spec: { routes: [{ path: '/', split }], upstream } }
}

/** Makes a server respond to requests with the next of `faults`, while there is one. */
function failing(faults: (503 | 'cut')[]): Intercept {
  return (request, response) => {
    const fault = request.method === 'POST' ? faults.shift() : undefined
    if (fault === 'cut') response.destroy()
    else if (fault !== undefined) response.writeHead(fault).end()
    return fault !== undefined
  }
}

/** Whether a client waits for notifications with this request. */
function isListening({ method, headers }: IncomingMessage): boolean {
  return method === 'GET' || headers['mcp-method'] === 'subscriptions/listen'
}

const PAIRS = SDKS.flatMap((client) =>
  SDKS.flatMap((served) => VERSIONS.map((version) => [client, served, version] as const)),
)

test.for(PAIRS)(
  'a %s client uses its tools at two %s servers, in version %s',
  async ([sdk, served, version], context) => {
    const urls = await Promise.all(
      ['a', 'b'].map((name) => sdks.server(served, name, version, context)),
    )
    const plugins = {
      'key-auth': {},
      'mcp-tools': { allow: [{ tools: ['search', 'read_*'] }] },
      compress: {},
      cache: {},
    }
    const worker = await gateway(context, api('x', '/', mcp(...urls), { plugins }), ANNA)
    const ask = sdks.client(sdk, context)
    expect(await ask('connect', worker.mcpUrl, version, 'anna')).toBe(version)
    expect((await ask('list')).split(' ').toSorted()).toEqual(['read_page', 'search'])
    expect(await ask('call', 'delete_page')).toMatch(/^ACCESS_DENIED: .*may not call this tool/)
    const results = new Set<string>()
    for (let i = 0; i < 4; i++) results.add(await ask('call', 'search'))
    // A session stays with one server. Calls without one go to both.
    expect([...results]).toEqual(
      Array.from({ length: version === OLD ? 1 : 2 }, () => expect.stringMatching(/^[ab] search$/)),
    )
    expect(worker.records()).toContainEqual(
      expect.objectContaining({ operation: 'tools/call delete_page', outcome: 'refused' }),
    )
  },
)

describe.for(SDKS)('a %s client', (sdk) => {
  test.for(VERSIONS)(
    'connects in version %s although the first attempts fail',
    async (version, context) => {
      const faults: (503 | 'cut')[] = [503, 'cut']
      const { url } = await server(context, version, failing(faults))
      const { mcpUrl } = await gateway(context, api('x', '/', mcp(url)))
      const ask = sdks.client(sdk, context)
      expect(await ask('connect', mcpUrl, version, '')).toBe(version)
      expect(await ask('list')).toBe('search read_page delete_page')
      expect(faults).toEqual([])
    },
  )

  test('gets a response when a server drops a call, and continues', async (context) => {
    let calls = 0
    const { url } = await server(context, NEW, ({ headers }, response) => {
      if (headers['mcp-name'] !== 'delete_page') return false
      calls += 1
      response.destroy()
      return true
    })
    const { mcpUrl } = await gateway(context, api('x', '/', mcp(url)))
    const ask = sdks.client(sdk, context)
    await ask('connect', mcpUrl, NEW, '')
    expect(await ask('call', 'delete_page')).toEqual(ERROR)
    expect(await ask('call', 'search')).toBe('s search')
    expect(calls).toBe(1)
  })

  test('finds the new version although its limit is used up', async (context) => {
    const { url } = await server(context, NEW)
    const limits = [{ name: 'all', limit: 1, window: '1d', by: 'api' as const }]
    const { mcpUrl } = await gateway(
      context,
      api('x', '/', mcp(url), { plugins: { 'rate-limit': { limits } } }),
    )
    await (await fetch(mcpUrl, { method: 'POST' })).text()
    const ask = sdks.client(sdk, context)
    expect(await ask('connect', mcpUrl, NEW, '')).toBe(NEW)
    expect(await ask('call', 'search')).toEqual(ERROR)
  })

  test('gets 404 when the server of its session is gone, and starts a new session', async (context) => {
    const servers = [
      await server(context, OLD, undefined, 'a'),
      await server(context, OLD, undefined, 'b'),
    ]
    const worker = await gateway(context, api('x', '/', mcp(...servers.map(({ url }) => url))))
    const ask = sdks.client(sdk, context)
    await ask('connect', worker.mcpUrl, OLD, '')
    const isAtA = (await ask('call', 'search')) === 'a search'
    await servers[isAtA ? 0 : 1]?.close()
    // The first call may still find a connection that is about to close.
    await ask('call', 'search')
    expect(await ask('call', 'search')).toEqual(ERROR)
    expect(worker.records().map(({ status }) => status)).toContain(404)
    await ask('close')
    expect(await ask('connect', worker.mcpUrl, OLD, '')).toBe(OLD)
    expect(await ask('call', 'search')).toBe(isAtA ? 'b search' : 'a search')
  })

  test('stays on its side of a split whose sides speak different versions', async (context) => {
    const [old, updated] = [
      await server(context, OLD, undefined, 'old'),
      await server(context, NEW, undefined, 'new'),
    ]
    const branches = [{ upstream: mcp(old.url) }, { upstream: mcp(updated.url) }]
    const worker = await gateway(context, splitApi({ branches }, mcp(old.url)))
    const ask = sdks.client(sdk, context)
    const versions: string[] = []
    // The client has one address. The two orders put it on both sides.
    for (const order of [branches, branches.toReversed()]) {
      worker.apply(splitApi({ branches: order }, mcp(old.url)))
      const version = await ask('connect', worker.mcpUrl, NEW, '')
      versions.push(version)
      for (let i = 0; i < 6; i++)
        expect(await ask('call', 'search')).toBe(version === NEW ? 'new search' : 'old search')
      await ask('close')
    }
    expect(versions.toSorted()).toEqual([OLD, NEW])
  })

  test.for(VERSIONS)(
    'reaches the side of a split that speaks version %s',
    async (version, context) => {
      const [old, updated] = [
        await server(context, OLD, undefined, OLD),
        await server(context, NEW, undefined, NEW),
      ]
      const when = { headers: { 'Mcp-Protocol-Version': NEW } }
      const branches = [{ upstream: mcp(old.url) }, { upstream: mcp(updated.url), when }]
      const { mcpUrl } = await gateway(context, splitApi({ branches }, mcp(old.url)))
      const ask = sdks.client(sdk, context)
      expect(await ask('connect', mcpUrl, version, '')).toBe(version)
      expect(await ask('call', 'search')).toBe(`${version} search`)
    },
  )

  test.for(VERSIONS)(
    'is notified of new tools in version %s, and its stream ends with it',
    async (version, context) => {
      const streams: ServerResponse[] = []
      const { announce, url } = await server(context, version, (request, response) => {
        if (isListening(request)) streams.push(response)
        return false
      })
      const { mcpUrl } = await gateway(
        context,
        api('x', '/', mcp(url), {
          plugins: { compress: {}, cache: {}, 'mcp-tools': { allow: [{ tools: ['*'] }] } },
        }),
      )
      const ask = sdks.client(sdk, context)
      await ask('connect', mcpUrl, version, '')
      expect(await ask('listen')).toBe('listening')
      await until('the stream', () => streams[0]?.headersSent === true)
      announce()
      expect(await ask('news')).toBe('tools changed')
      await ask('close')
      await until('the end of the stream', () => streams.every(({ closed }) => closed))
    },
  )

  test.for(['another host', 'the MCP server'])('logs in by OAuth at %s', async (place, context) => {
    const isOwn = place === 'the MCP server'
    let issuer = ''
    const intercept: Intercept = (request, response) => {
      if (request.url !== '/mcp') void serveLogin(request, response, issuer, SIGNER)
      return request.url !== '/mcp'
    }
    const login = await startTarget(intercept)
    context.onTestFinished(() => login.close())
    const { url, requests } = await server(context, NEW, intercept)
    const worker = await gateway(context)
    issuer = isOwn ? worker.url : login.url
    const open = ['/.well-known/oauth-authorization-server', '/register', '/authorize', '/token']
    const routes = [
      { path: '/mcp' },
      { path: '/.well-known/oauth-protected-resource' },
      ...(isOwn ? open : []).map((path) => ({ path, plugins: { jwt: false as const } })),
    ]
    const plugins = {
      'oauth-resource': { authorizationServers: [issuer], scopes: ['tools'], path: '/mcp' },
      jwt: { keys: [{ pem: PEM }], issuers: [issuer], audiences: [worker.mcpUrl] },
    }
    worker.apply({ kind: 'Api', name: 'x', spec: { routes, upstream: mcp(url), plugins } })
    const ask = sdks.client(sdk, context)
    expect(await ask('connect', worker.mcpUrl, NEW, 'oauth')).toBe(NEW)
    expect(await ask('call', 'search')).toBe('s search')
    expect(worker.records()[0]?.status).toBe(401)
    expect((isOwn ? requests : login.requests).map((request) => request.url)).toContain('/token')
  })

  test.for(['/mcp/', '/mcp?toolset=a'])(
    'logs in at %s, beside another API',
    async (path, context) => {
      const login = await startTarget(
        (request, response) => void serveLogin(request, response, login.url, SIGNER),
      )
      context.onTestFinished(() => login.close())
      const { url } = await server(context, NEW)
      const worker = await gateway(context)
      const plugins = {
        'oauth-resource': { authorizationServers: [login.url] },
        jwt: { keys: [{ pem: PEM }], audiences: [worker.mcpUrl] },
      }
      const other = { 'oauth-resource': { authorizationServers: ['https://other.example'] } }
      worker.apply(
        api('x', '/mcp', mcp(url), { plugins }),
        api('other', '/', mcp(url), { plugins: other }),
      )
      const ask = sdks.client(sdk, context)
      expect(await ask('connect', `${worker.url}${path}`, NEW, 'oauth')).toBe(NEW)
      expect(await ask('call', 'search')).toBe('s search')
    },
  )

  test('logs in below a prefix, at a server that checks tokens itself', async (context) => {
    const login = await startTarget(
      (request, response) => void serveLogin(request, response, login.url, SIGNER),
    )
    context.onTestFinished(() => login.close())
    const { url } = await server(context, NEW, ({ headers }, response) => {
      if (headers.authorization !== undefined) return false
      const own = `http://${headers.host}/.well-known/oauth-protected-resource/mcp`
      response
        .writeHead(401, {
          'WWW-Authenticate': `Bearer error="invalid_token", resource_metadata="${own}"`,
        })
        .end()
      return true
    })
    const routes = [
      { path: '/billing', rewrite: { prefix: '/' } },
      { path: '/.well-known/oauth-protected-resource/billing' },
    ]
    const plugins = { 'oauth-resource': { authorizationServers: [login.url] } }
    const worker = await gateway(context, {
      kind: 'Api',
      name: 'x',
      spec: { routes, upstream: mcp(url), plugins },
    })
    const ask = sdks.client(sdk, context)
    expect(await ask('connect', `${worker.url}/billing/mcp`, NEW, 'oauth')).toBe(NEW)
    expect(await ask('call', 'search')).toBe('s search')
  })
})

test('all clients are notified of new tools after 65 s of silence', async (context) => {
  const pause = (): Promise<void> => new Promise((resolve) => void setTimeout(resolve, 65_000))
  for (const version of VERSIONS) {
    const { announce, requests, url } = await server(context, version)
    const { mcpUrl } = await gateway(context, api('x', '/', mcp(url)))
    const clients = SDKS.map((sdk) => sdks.client(sdk, context))
    for (const ask of clients) {
      await ask('connect', mcpUrl, version, '')
      await ask('listen')
    }
    await pause()
    announce()
    for (const ask of clients) {
      expect(await ask('news')).toBe('tools changed')
      await ask('close')
    }
    expect(requests.filter(isListening)).toHaveLength(SDKS.length)
  }
})

test('all clients get a result whose first byte comes after 35 s', async (context) => {
  const { url } = await server(context, NEW)
  const slow = await startTarget((request, response) => {
    const pass = (): void =>
      void request.pipe(
        httpRequest(`${url}/mcp`, { method: 'POST', headers: request.headers }, (answer) =>
          answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)),
        ),
      )
    setTimeout(pass, request.headers['mcp-method'] === 'tools/call' ? 35_000 : 0)
  })
  context.onTestFinished(() => slow.close())
  const { mcpUrl } = await gateway(context, api('x', '/', mcp(slow.url)))
  const clients = SDKS.map((sdk) => sdks.client(sdk, context))
  for (const ask of clients) await ask('connect', mcpUrl, NEW, '')
  expect(await Promise.all(clients.map((ask) => ask('call', 'search')))).toEqual(
    SDKS.map(() => 's search'),
  )
})

test.for(SDKS.flatMap((sdk) => VERSIONS.map((version) => [sdk, version] as const)))(
  'no invalid message counts as a failure of a %s server in version %s',
  async ([sdk, version], context) => {
    const worker = await gateway(
      context,
      api('x', '/', mcp(await sdks.server(sdk, 'a', version, context))),
    )
    const headers = new Headers({
      'Content-Type': 'application/json',
      Accept: 'application/json, text/event-stream',
    })
    const post = async (method: string, params: object, id: object = { id: 1 }): Promise<void> => {
      const body = JSON.stringify({ jsonrpc: '2.0', ...id, method, params })
      const response = await fetch(worker.mcpUrl, { method: 'POST', headers, body })
      await response.text()
      const session = response.headers.get('mcp-session-id')
      if (session !== null) headers.set('Mcp-Session-Id', session)
    }
    const hello = {
      protocolVersion: OLD,
      capabilities: {},
      clientInfo: { name: 'a', version: '1' },
    }
    await post('initialize', hello)
    await post('notifications/initialized', {}, {})
    await post('tools/list', { cursor: 5 })
    await post('tools/list', { cursor: 'none' })
    await post('tools/call', { name: 5 })
    await post('tools/call', { name: 'none' })
    await post('tools/call', { name: 'search', arguments: 5 })
    await post('resources/read', { uri: 'none' })
    await post('prompts/get', { name: 'none' })
    await post('logging/setLevel', { level: 'none' })
    await post('none', {})
    await post('initialize', hello)
    expect(worker.records().filter(({ outcome }) => outcome === 'failed')).toEqual([])
    expect(worker.records().map(({ outcome }) => outcome)).toContain('refused')
  },
)
