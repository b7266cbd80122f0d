// A cluster with an `oauth-server` at /oauth/, and an API at /orders that trusts it.
import { expect, onTestFinished } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { freePort } from '#test/free-port.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { startGroups, type Input } from '#test/nodes/group-cluster.ts'

export const CLIENT = 'my-app.1'
export const SECRET = 'a-long-secret_of+the/client%41='
export const AUDIENCES = ['https://orders.example', 'https://billing.example']

/** Returns the Consumer CLIENT, with SECRET as its key. */
export function client(spec: object = {}, key: object = {}): Input {
  const keys = [{ name: 'main', hash: hashApiKey(SECRET), ...key }]
  return {
    kind: 'Consumer',
    name: CLIENT,
    spec: { plans: ['partner'], credentials: { keys }, ...spec },
  }
}

/** Returns a Plan that allows tokens, and these APIs. */
export function tokenPlan(name: string, apis: readonly string[], spec: object = {}): Input {
  return {
    kind: 'Plan',
    name,
    spec: { access: ['auth', ...apis].map((api) => ({ api })), ...spec },
  }
}

/** Returns an API with `oauth-server`. */
export function server(issuer: string, spec: object = {}, name = 'auth'): Input {
  const routes = [{ path: '/oauth/' }, { path: '/.well-known/oauth-authorization-server/oauth' }]
  const plugins = { 'oauth-server': { issuer, audiences: AUDIENCES } }
  return { kind: 'Api', name, spec: { routes, plugins, ...spec } }
}

/** Returns the header (0) or the claims (1) of a token. */
export function decode(token: string, part: 0 | 1): Record<string, unknown> {
  return JSON.parse(Buffer.from(token.split('.')[part] ?? '', 'base64url').toString())
}

/** Starts it with one gateway in the default group. The target responds with the caller, and never ends a response for /stream. */
export async function startIssuer() {
  const groups = await startGroups()
  const target = await startTarget(({ url = '', headers }, response) => {
    const caller = [headers['x-consumer-name'], headers['x-consumer-roles'] ?? []].flat().join(' ')
    if (url.endsWith('/stream'))
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n')
    else response.end(caller)
  })
  onTestFinished(() => target.close())
  const port = await freePort()
  const gateway = await groups.gateway('default', { port })
  const url = `http://127.0.0.1:${port}`
  const issuer = `${url}/oauth`
  const trusting = (
    name: string,
    spec: object = {},
    jwt: object = { issuers: [issuer] },
  ): Input => ({
    kind: 'Api',
    name,
    spec: { routes: [{ path: `/${name}` }], upstream: target.url, plugins: { jwt }, ...spec },
  })
  const request = async (
    form: Record<string, string> | string = {},
    headers: Record<string, string> = {},
  ) => {
    const usual = { grant_type: 'client_credentials', client_id: CLIENT, client_secret: SECRET }
    const body = new URLSearchParams(typeof form === 'string' ? form : { ...usual, ...form })
    const response = await fetch(`${issuer}/token`, { method: 'POST', body, headers })
    const json = (await response.json()) as Record<string, unknown>
    return { status: response.status, headers: response.headers, json }
  }
  const fetchToken = async (form: Record<string, string> = {}): Promise<string> => {
    const { status, json } = await request(form)
    expect({ status, json }).toMatchObject({ status: 200 })
    return String(json['access_token'])
  }
  await groups.put(
    server(issuer),
    trusting('orders'),
    tokenPlan('partner', ['orders', 'billing']),
    client(),
  )
  return {
    ...groups,
    startGateway: groups.gateway,
    gateway,
    port,
    url,
    issuer,
    trusting,
    request,
    fetchToken,
    /** Returns the caller that the target sees, or the status of the refusal. */
    call: (token: string, path = '/orders', through = gateway) =>
      through.get({ authorization: `Bearer ${token}` }, path),
    /** Makes an admin call, and waits for the gateways. */
    write: async (line: string, json?: object) => {
      const { status, text } = await groups.admin(`${line}?wait=applied`, json)
      expect({ status, text }).toMatchObject({ status: 200 })
    },
  }
}

export type Issuer = Awaited<ReturnType<typeof startIssuer>>
