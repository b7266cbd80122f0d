/**
 * Goal: MCP clients discover the authorization server from a 401 alone, and gain access with its tokens. Method: the TypeScript SDK's
 * own discovery functions, and a server of the SDK.
 */
import {
  discoverOAuthProtectedResourceMetadata,
  extractWWWAuthenticateParams,
} from '@modelcontextprotocol/client'
import { afterEach, expect, test } from 'vitest'
import type { PluginSet } from '../../../shared/plugins/schema.ts'
import { targets } from '../../gateway/support/definitions.ts'
import { startOneWorker, type OneWorker } from '../../gateway/support/one-worker.ts'
import { mcpClient, startNewMcpServer } from '../../gateway/support/real-mcp.ts'
import { newSigner, token } from '../../gateway/support/tokens.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

const LOGIN = 'https://login.example'
const SIGNER = newSigner('ES256', 'login')
const PEM: string = SIGNER.publicKey.export({ format: 'pem', type: 'spki' })
const RESOURCE = { authorizationServers: [LOGIN], scopes: ['tools', 'files'], path: '/mcp' }

async function gateway(plugins: PluginSet): Promise<OneWorker> {
  const server = await startNewMcpServer('s')
  closing.push(() => server.close())
  const routes = [{ path: '/mcp' }, { path: '/.well-known/oauth-protected-resource' }]
  const spec = { routes, upstream: { ...targets(server.url), mcp: true }, plugins }
  const worker = await startOneWorker({ kind: 'Api', name: 'tools', spec })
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
