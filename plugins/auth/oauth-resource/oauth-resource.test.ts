/**
 * Goal: MCP clients discover the authorization server from a 401 alone, and gain access with its tokens. Method: the TypeScript SDK's
 * own discovery functions, and a server of the SDK.
 */
import {
  discoverOAuthProtectedResourceMetadata,
  extractWWWAuthenticateParams,
} from '@modelcontextprotocol/client'
import { text } from 'node:stream/consumers'
import { afterEach, expect, test } from 'vitest'
import { api, targets, testGateway, type TestGateway } from 'raftway/testing'
import type { PluginSet } from '#shared/registry/schema.ts'
import { mcpClient, startNewMcpServer } from '#plugins/mcp/test/real-mcp.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { newSigner, token } from '#test/gateway/support/tokens.ts'
import { PETS, toolBench } from '#plugins/mcp/test/openapi/support.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

const LOGIN = 'https://login.example'
const SIGNER = newSigner('ES256', 'login')
const PEM: string = SIGNER.publicKey.export({ format: 'pem', type: 'spki' })
const RESOURCE = { authorizationServers: [LOGIN], scopes: ['tools', 'files'], path: '/mcp' }

async function gateway(plugins: PluginSet): Promise<TestGateway> {
  const server = await startNewMcpServer('s')
  closing.push(() => server.close())
  const routes = [{ path: '/mcp' }, { path: '/.well-known/oauth-protected-resource' }]
  const spec = { routes, upstream: { ...targets(server.url), mcp: true }, plugins }
  const worker = await testGateway({
    definitions: [{ kind: 'Api', name: 'tools', spec }],
    clock: Date.now,
  })
  closing.push(() => worker.stop())
  return worker
}

test('a client discovers the authorization server, and gains access with a token', async () => {
  const jwt = { keys: [{ pem: PEM }] }
  const { url } = await gateway({ 'oauth-resource': RESOURCE, jwt })
  const refused = await fetch(`${url}/mcp`, { method: 'POST', body: '{"method":"ping"}' })
  expect(refused.status).toBe(401)
  const { resourceMetadataUrl, scope } = extractWWWAuthenticateParams(refused)
  expect(resourceMetadataUrl?.href).toBe(`${url}/.well-known/oauth-protected-resource/mcp`)
  expect(scope).toBe('tools files')
  for (const asked of [resourceMetadataUrl, `${url}/.well-known/oauth-protected-resource`]) {
    const found = await discoverOAuthProtectedResourceMetadata(`${url}/mcp`, {
      resourceMetadataUrl: asked ?? '',
    })
    expect(found).toMatchObject({
      resource: `${url}/mcp`,
      authorization_servers: [LOGIN],
      scopes_supported: ['tools', 'files'],
    })
  }
  const exp = Math.floor(Date.now() / 1_000) + 600
  const Authorization = `Bearer ${token(SIGNER, { sub: 'ada', exp })}`
  const client = await mcpClient(`${url}/mcp`, 'auto', { Authorization })
  expect((await client.listTools()).tools).toHaveLength(3)
  await client.close()
})

test('other challenges of the gateway are kept, after the token challenge', async () => {
  const { url } = await gateway({ 'oauth-resource': RESOURCE, 'key-auth': {} })
  const refused = await fetch(`${url}/mcp`)
  expect(refused.headers.get('www-authenticate')).toBe(
    `Bearer resource_metadata="${url}/.well-known/oauth-protected-resource/mcp", scope="tools files", ApiKey`,
  )
})

const METADATA = '/.well-known/oauth-protected-resource'

async function resourceAt(url: string): Promise<unknown> {
  return ((await (await fetch(url)).json()) as { resource: unknown }).resource
}

test.each(['jwt', 'key of jwt', 'oauth2-introspection'])(
  '%s accepts a token for every advertised resource, and only there',
  async (checker) => {
    // It also introspects: a token is its own audience.
    const target = await startTarget((request, response) => {
      void text(request).then((form) => {
        const aud = Buffer.from(
          new URLSearchParams(form).get('token') ?? '',
          'base64url',
        ).toString()
        return response
          .writeHead(200, { 'Content-Type': 'application/json' })
          .end(JSON.stringify({ active: true, sub: 'ada', aud }))
      })
    })
    const worker = await testGateway({
      definitions: [
        {
          kind: 'Secret',
          name: 'client',
          spec: { value: 'secret', hosts: [target.url] },
        },
      ],
      clock: Date.now,
    })
    closing.push(
      () => target.close(),
      () => worker.stop(),
    )
    const { url } = worker
    const audiences = [`${url}/mcp`]
    const isJwt = checker !== 'oauth2-introspection'
    const checks: PluginSet = isJwt
      ? {
          jwt:
            checker === 'jwt'
              ? { keys: [{ pem: PEM }], audiences }
              : { keys: [{ pem: PEM, audiences }] },
        }
      : {
          'oauth2-introspection': {
            url: target.url,
            clientId: 'a',
            clientSecret: { secret: 'client' },
            audiences,
          },
        }
    worker.apply(
      api('a', '/', targets(target.url), { plugins: { 'oauth-resource': RESOURCE, ...checks } }),
    )
    const statusAt = async (path: string, aud: unknown): Promise<number> => {
      const bearer = isJwt
        ? token(SIGNER, { sub: 'ada', exp: 4_102_444_800, aud })
        : Buffer.from(String(aud)).toString('base64url')
      return (await fetch(url + path, { headers: { Authorization: `Bearer ${bearer}` } })).status
    }
    for (const path of ['/mcp/', '/mcp?toolset=a', '/mcp/a']) {
      const { resourceMetadataUrl } = extractWWWAuthenticateParams(await fetch(url + path))
      expect(await resourceAt(String(resourceMetadataUrl))).toBe(`${url}/mcp`)
      expect(await resourceAt(url + METADATA + path)).toBe(url + path)
      expect([await statusAt(path, `${url}/mcp`), await statusAt(path, url + path)]).toEqual([
        200, 200,
      ])
      expect(await statusAt('/mcp?toolset=b', url + path)).toBe(401)
    }
    expect(await resourceAt(`${url}${METADATA}/mcp-2`)).toBe(`${url}/mcp`)
    expect(await statusAt('/mcp-2', `${url}/mcp-2`)).toBe(401)
    // An authorization server may let another team register any name below its own path.
    for (const path of ['/team/../mcp', '/team/%2E%2e/mcp', '/team\\..\\mcp', '/team/.\t./mcp'])
      expect([path, await statusAt('/mcp', url + path)]).toEqual([path, 401])
  },
)

test('a key cannot widen its token with the audience of another key', async () => {
  const { worker } = await toolBench()
  const { url } = worker
  const target = await startTarget((_request, response) => response.end())
  closing.push(() => target.close())
  const other = newSigner('ES256', 'other').publicKey.export({ format: 'pem', type: 'spki' })
  const keys = [
    { pem: PEM, audiences: [`${url}/a`] },
    { pem: other, audiences: [`${url}/b`] },
  ]
  worker.apply(
    api('both', '/', targets(target.url), {
      plugins: { 'oauth-resource': RESOURCE, jwt: { keys } },
    }),
  )
  const statusAt = async (path: string, paths: readonly string[]): Promise<number> => {
    const aud = paths.map((each) => url + each)
    const bearer = token(SIGNER, { sub: 'ada', exp: 4_102_444_800, aud })
    return (await fetch(url + path, { headers: { Authorization: `Bearer ${bearer}` } })).status
  }
  expect(await statusAt('/a/x', ['/a/x', '/b'])).toBe(200)
  expect(await statusAt('/a/y', ['/a/x', '/b'])).toBe(401)
  expect(await statusAt('/b/y', ['/a/x', '/b/y'])).toBe(401)
})

test('a token for the URL that the client called is valid in its tool calls and in internal APIs', async () => {
  const { worker, call } = await toolBench()
  const { url } = worker
  const target = await startTarget((request, response) => response.end(request.url))
  closing.push(() => target.close())
  const plugins = {
    'oauth-resource': RESOURCE,
    jwt: { keys: [{ pem: PEM }], audiences: [`${url}/mcp`, `${url}/front`] },
  }
  const tools = { 'mcp-from-openapi': { openapi: JSON.stringify(PETS), tools: ['getPet'] } }
  const routes = [{ path: '/' }, { path: '/mcp', plugins: tools }]
  worker.apply(
    api('pets', '/', targets(target.url), { plugins, routes }),
    api('inner', '/', targets(target.url), { plugins, internal: true }),
    api(
      'front',
      '/',
      { api: 'inner' },
      { routes: [{ path: '/front', rewrite: { prefix: '/mcp' } }] },
    ),
  )
  const withTokenFor = (path: string) => ({
    headers: {
      Authorization: `Bearer ${token(SIGNER, { sub: 'ada', exp: 4_102_444_800, aud: url + path })}`,
    },
  })
  const query = '?toolset=a'
  const forTools = withTokenFor(`/mcp${query}`)
  expect(await call('getPet', { id: 1 }, { ...forTools, query })).toBe('/pets/1')
  expect((await fetch(`${url}/pets/1`, forTools)).status).toBe(401)
  expect((await fetch(`${url}/front/a`, withTokenFor('/front/a'))).status).toBe(200)
  expect((await fetch(`${url}/front/a`, withTokenFor('/mcp/a'))).status).toBe(401)
})

test('the metadata is that of the API which serves the path', async () => {
  const worker = await gateway({ 'oauth-resource': RESOURCE })
  const plugins = { 'oauth-resource': { authorizationServers: ['https://other.example'] } }
  worker.apply(
    api('other', '/other', targets(worker.url), { plugins }),
    api('open', '/open', targets(worker.url)),
  )
  expect(await (await fetch(`${worker.url}${METADATA}/other`)).json()).toEqual({
    resource: `${worker.url}/other`,
    authorization_servers: ['https://other.example'],
    bearer_methods_supported: ['header'],
  })
  expect((await fetch(`${worker.url}${METADATA}/open`)).status).toBe(404)
})

test.each([
  ['Bearer resource_metadata="http://own/a"', ''],
  ['Bearer resource_metadata="http://own/a", error="invalid_token"', ', error="invalid_token"'],
  ['Bearer error="invalid_token", resource_metadata="http://own/a"', ', error="invalid_token"'],
])('the address in the challenge %s of a target is replaced', async (challenge, rest) => {
  const target = await startTarget((_request, response) =>
    response.writeHead(401, { 'WWW-Authenticate': challenge }).end(),
  )
  const plugins = { 'oauth-resource': { authorizationServers: [LOGIN] } }
  const worker = await testGateway({
    definitions: [api('a', '/', targets(target.url), { plugins })],
    clock: Date.now,
  })
  closing.push(
    () => target.close(),
    () => worker.stop(),
  )
  expect((await fetch(`${worker.url}/a`)).headers.get('www-authenticate')).toBe(
    `Bearer resource_metadata="${worker.url}${METADATA}/a"${rest}`,
  )
})
