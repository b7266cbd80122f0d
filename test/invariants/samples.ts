// Options and credentials with which every plugin lets a request pass. A plugin without a sample runs with the example of its declaration.
import { argon2Sync, createHmac, X509Certificate } from 'node:crypto'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startOpenIdProvider,
  type OpenIdProvider,
} from '../gateway/support/openid-provider.ts'
import { startTarget } from '../gateway/support/target.ts'
import { TestAuthority, type Pair as KeyPair } from '../gateway/support/test-authority.ts'
import { sharedToken } from '../gateway/support/tokens.ts'

/** Both are Consumers with the role `user`, and with a credential for every authentication plugin. */
export const CALLERS = ['ada', 'bob'] as const
export type Caller = (typeof CALLERS)[number]

export const ISSUER = 'https://login.example.com'
/** The token that `upstream-auth` sends to targets, in X-Target-Token. */
export const TARGET_TOKEN = 'the-token-for-targets'
const JWT_SECRET = 'the secret that signs the tokens of both callers'

/** The parts of a request that a credential may cover. */
export type Signed = { readonly caller: Caller; readonly method: string; readonly path: string }

export type Samples = {
  readonly options: PluginSet
  readonly definitions: readonly DefinitionInput[]
  readonly provider: OpenIdProvider
  /** The authority of the gateway's certificate, as PEM. */
  readonly trust: string
  readonly clientCertificates: Readonly<Record<Caller, KeyPair>>
  /** Has the name of bob. The handshake trusts its authority, and `mtls` does not. */
  readonly foreignCertificate: KeyPair
}

/** These plugins refuse a request without a caller. */
export const NEED_CALLER: readonly string[] = [
  'acl',
  'authentication',
  'oauth-resource',
  'quota',
  'roles',
  'usage',
]

/** These plugins respond instead of the target. */
export const RESPOND: readonly string[] = ['oauth-server', 'portal', 'reply', 'usage']

/** Request headers that a plugin requires. `mtls` and `oidc` get theirs from the connection and from a login. */
export const HEADERS: Partial<Record<string, (request: Signed) => Record<string, string>>> = {
  'referer-allow': () => ({ referer: 'https://www.example.com/' }),
  'bot-deny': () => ({ 'user-agent': 'test' }),
  'key-auth': ({ caller }) => ({ 'x-api-key': `key-of-${caller}` }),
  'basic-auth': ({ caller }) => ({ authorization: `Basic ${btoa(`${caller}:password`)}` }),
  hmac: signature,
  jwt: ({ caller }) => ({ 'x-jwt': tokenOf(caller) }),
  'oauth2-introspection': ({ caller }) => ({ 'x-token': `token-of-${caller}` }),
  'forward-auth': ({ caller }) => ({ 'x-pass': `pass-of-${caller}` }),
}

/** Starts the servers that plugins call, and stops them when the test ends. */
export async function startSamples(): Promise<Samples> {
  const provider = await startOpenIdProvider()
  const introspection = await startTarget((request, response) => {
    void text(request).then((form) => {
      if (request.url === '/token')
        return response.end(JSON.stringify({ access_token: TARGET_TOKEN }))
      // More claims may follow as JSON: `token-of-ada {…}`.
      const [token, more = '{}'] = (new URLSearchParams(form).get('token') ?? '').split(' ')
      const sub = CALLERS.find((caller) => token === `token-of-${caller}`)
      response.setHeader('content-type', 'application/json')
      return response.end(JSON.stringify({ active: sub !== undefined, sub, ...JSON.parse(more) }))
    })
  })
  const gate = await startTarget(({ headers }, response) => {
    const user = CALLERS.find((caller) => headers['x-pass'] === `pass-of-${caller}`)
    if (user === undefined) response.writeHead(401).end()
    else response.writeHead(202, { 'X-Gate-User': user }).end()
  })
  onTestFinished(async () => {
    await Promise.all([provider.target, introspection, gate].map((each) => each.close()))
  })
  const authority = await TestAuthority.make('pairs')
  const clientCertificates = {
    ada: await authority.issue(['ada.clients.test']),
    bob: await authority.issue(['bob.clients.test']),
  }
  const foreign = await TestAuthority.make('another team')
  const foreignCertificate = await foreign.issue(['bob.clients.test'])
  const clients = { mode: 'ask', authorities: authority.pem + foreign.pem } as const
  const definitions: DefinitionInput[] = [
    {
      kind: 'Certificate',
      name: 'pairs',
      spec: { ...(await authority.issue(['*.pairs.test'])), clients },
    },
    { kind: 'Secret', name: 'jwt', spec: { value: JWT_SECRET } },
    { kind: 'Secret', name: 'client', spec: { value: CLIENT_SECRET } },
    {
      kind: 'Secret',
      name: 'session',
      spec: { value: 'the secret that seals the sessions of both callers' },
    },
    ...CALLERS.map((caller) => consumerOf(caller, clientCertificates[caller])),
  ]
  const urls = { issuer: provider.issuer, introspectionUrl: introspection.url, gateUrl: gate.url }
  const options = optionsFor(urls, authority.pem)
  return {
    options,
    definitions,
    provider,
    trust: authority.pem,
    clientCertificates,
    foreignCertificate,
  }
}

function optionsFor(
  { issuer, introspectionUrl, gateUrl }: Record<'issuer' | 'introspectionUrl' | 'gateUrl', string>,
  authorities: string,
): PluginSet {
  // The default timeouts could expire on a busy machine.
  const timeout = '30s'
  const client = {
    clientId: CLIENT_ID,
    clientSecret: { secret: 'client' },
    consumer: {},
    timeout,
  }
  return {
    brownout: { periods: [{ from: '2020-01-01T08:00:00Z', until: '2020-01-01T10:00:00Z' }] },
    'ip-allow': { networks: ['127.0.0.0/8'] },
    'upstream-auth': {
      oauth: {
        clientId: CLIENT_ID,
        clientSecret: client.clientSecret,
        tokenUrl: `${introspectionUrl}/token`,
        header: 'X-Target-Token',
        timeout,
      },
    },
    authentication: { attempts: false },
    hmac: {},
    mtls: { authorities, rules: [{ field: 'dns', value: 'bob.clients.test', consumer: 'bob' }] },
    jwt: { header: 'X-Jwt', keys: [{ secret: 'jwt' }], issuers: [ISSUER], consumer: {} },
    'oauth2-introspection': { ...client, header: 'X-Token', url: introspectionUrl },
    oidc: { ...client, issuer, sessionSecret: { secret: 'session' }, callbackPath: '/callback' },
    'forward-auth': {
      url: gateUrl,
      copyHeaders: ['X-Gate-User', 'X-Gate-Groups'],
      identityHeader: 'X-Gate-User',
      consumer: {},
      cacheTtl: '1m',
      timeout,
    },
    roles: { any: ['user'] },
    validate: { headers: { type: 'object' } },
    'mcp-tools': { allow: [{ tools: ['search'] }] },
    reply: { status: 200, body: 'fixed' },
    model: {},
    graphql: { deniedFields: ['Query.secret'] },
    files: { root: 'site', fallthrough: true },
    transform: { response: { template: '{{json .}}' } },
    headers: { request: { set: { 'X-Added': '{{header.x-given}}' } } },
    deprecation: { since: '2020-01-01T00:00:00Z' },
    script: { source: "function requestHead(request) { request.headers.set('X-Script', 'ran') }" },
  }
}

function consumerOf(name: Caller, { certificate }: KeyPair): DefinitionInput {
  const fingerprint = new X509Certificate(certificate).fingerprint256
    .replaceAll(':', '')
    .toLowerCase()
  const credentials = {
    keys: [{ name: 'main', hash: hashApiKey(`key-of-${name}`) }],
    basic: [{ username: name, hash: passwordHash('password') }],
    hmac: [{ keyId: name, secret: `the signing secret of ${name}` }],
    certificates: [{ fingerprint }],
    subjects: [{ subject: name }],
  }
  return {
    kind: 'Consumer',
    name,
    labels: { team: 'orders' },
    spec: { roles: ['user'], credentials },
  }
}

function passwordHash(message: string): string {
  const nonce = Buffer.from('0123456789abcdef')
  const tag = argon2Sync('argon2id', {
    message,
    nonce,
    parallelism: 1,
    tagLength: 32,
    memory: 64,
    passes: 1,
  })
  const parts = [nonce, tag].map((bytes) => bytes.toString('base64').replaceAll('=', ''))
  return `$argon2id$v=19$m=64,t=1,p=1$${parts.join('$')}`
}

/** A token for the plugin `jwt`. */
export function tokenOf(sub: Caller, claims: object = {}): string {
  return sharedToken('HS256', JWT_SECRET, { iss: ISSUER, sub, exp: 4_000_000_000, ...claims })
}

/** RFC 9421. */
function signature({ caller, method, path: target }: Signed): Record<string, string> {
  const [path, query = ''] = target.split('?')
  const input = `("@method" "@path" "@query");created=${Math.floor(Date.now() / 1_000)};keyid="${caller}"`
  const base = `"@method": ${method}\n"@path": ${path}\n"@query": ?${query}\n"@signature-params": ${input}`
  const mac = createHmac('sha256', `the signing secret of ${caller}`).update(base).digest('base64')
  return { 'signature-input': `sig1=${input}`, signature: `sig1=:${mac}:` }
}
