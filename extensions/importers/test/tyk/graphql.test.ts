// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { startOneWorker } from '#test/gateway/support/one-worker.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { sharedToken } from '#test/gateway/support/tokens.ts'
import { importFiles } from './import-files.ts'

const SCHEMA = `
  type Query { me: User, shop: Shop }
  type User { name: String, email: String, friend: User }
  type Shop { name: String, email: String }`

const QUERIES = {
  name: '{ me { name } }',
  email: '{ me { email } }',
  shop: '{ shop { email } }',
  deep: '{ me { friend { friend { name } } } }',
  schema: '{ __schema { types { name } } }',
  unknown: '{ internal }',
}

const rights = (more: object = {}) => ({
  access_rights: { graph: { api_id: 'graph', versions: ['Default'], ...more } },
})

const POLICIES = {
  open: { ...rights(), max_query_depth: -1 },
  shallow: { ...rights(), max_query_depth: 2 },
  private: rights({
    restricted_types: [{ name: 'User', fields: ['email', 'removed'] }],
    disable_introspection: true,
  }),
  shopless: rights({ restricted_types: [{ name: 'Shop', fields: ['*'] }] }),
  listed: rights({
    allowed_types: [
      { name: 'Query', fields: ['shop'] },
      { name: 'Shop', fields: ['*'] },
    ],
  }),
  field: rights({
    field_access_rights: [{ type_name: 'Query', field_name: 'me', limits: { max_query_depth: 1 } }],
  }),
}

const KEY_LOGIN = { api: { use_standard_auth: true }, authorization: 'the-key-of-the-test' }

/** Imports an API with one key, and returns the names of the queries that the caller may run. */
async function allowedFor(
  session: object,
  graphql: object = { schema: SCHEMA },
  { api, authorization }: { api: object; authorization: string } = KEY_LOGIN,
): Promise<string> {
  const target = await startTarget((_request, response) => response.end('{}'))
  onTestFinished(() => target.close())
  const definitions = importFiles(
    {
      'apps/graph.json': {
        api_id: 'graph',
        name: 'graph',
        ...api,
        auth: { auth_header_name: 'Authorization' },
        version_data: { not_versioned: true, versions: { Default: { name: 'Default' } } },
        proxy: { listen_path: '/graph/', target_url: target.url },
        graphql: { enabled: true, execution_mode: 'proxyOnly', ...graphql },
      },
      'policies/policies.json': POLICIES,
      'keys.json': { 'the-key-of-the-test': { alias: 'ada', ...rights(), ...session } },
    },
    { defaults: true },
  )
  const worker = await startOneWorker(...definitions)
  onTestFinished(() => worker.stop())
  const headers = { authorization, 'content-type': 'application/json' }
  const allowed: string[] = []
  for (const [name, query] of Object.entries(QUERIES)) {
    const { status } = await fetch(`${worker.url}/graph/`, {
      method: 'POST',
      headers,
      body: JSON.stringify({ query }),
    })
    expect([200, 400]).toContain(status)
    if (status === 200) allowed.push(name)
  }
  return allowed.join(' ')
}

test.each([
  [['open'], 'name email shop deep schema'],
  [['shallow'], 'name email shop schema'],
  [['private'], 'name shop deep'],
  [['listed'], 'shop schema'],
  [['field'], 'name email shop schema'],
  [['shallow', 'open'], 'name email shop deep schema'],
  [['shallow', 'private', 'shopless'], 'name'],
])('a key with the policies %j may run: %s', async (apply_policies, allowed) => {
  expect(await allowedFor({ apply_policies })).toBe(allowed)
})

const SECRET = 'a-secret-of-the-test-with-32-bytes'
const scopes = (...ids: string[]) => ({
  jwt_scope_to_policy_mapping: Object.fromEntries(ids.map((id) => [id, id])),
})

test.each([
  [scopes('shallow', 'private', 'shopless'), { scope: 'shallow private shopless' }, 'name'],
  [scopes('shallow', 'private', 'open'), { scope: 'shallow' }, 'name email shop schema'],
  [scopes('shallow', 'private', 'open'), { scope: 'open' }, 'name email shop deep schema'],
  [scopes('shallow', 'listed'), { scope: 'shallow listed' }, 'shop schema'],
  [{ jwt_default_policies: ['shallow', 'private'] }, {}, 'name shop'],
  [{ jwt_policy_field_name: 'pol' }, { pol: 'private' }, 'name shop deep'],
  [
    { jwt_policy_field_name: 'pol', ...scopes('private') },
    { pol: 'shallow', scope: 'private' },
    'name shop',
  ],
])('with %j, a token with %j may run: %s', async (settings, claims, allowed) => {
  const jwt = { enable_jwt: true, jwt_signing_method: 'hmac', jwt_source: btoa(SECRET) }
  const authorization = `Bearer ${sharedToken('HS256', SECRET, { sub: 'ada', ...claims })}`
  const login = { api: { ...jwt, ...settings }, authorization }
  expect(await allowedFor({ apply_policies: ['shallow'] }, undefined, login)).toBe(allowed)
})

test('a key without policies keeps its own depth limit and permissions', async () => {
  const own = rights({
    limit: { max_query_depth: 2 },
    restricted_types: [{ name: 'Query', fields: ['shop'] }],
  })
  expect(await allowedFor(own)).toBe('name email schema')
})

test('an API without introspection has none after the import', async () => {
  const graphql = { schema: SCHEMA, introspection: { disabled: true } }
  expect(await allowedFor({ apply_policies: ['open'] }, graphql)).toBe('name email shop deep')
})

test('without a schema, permissions become stricter', async () => {
  expect(await allowedFor({ apply_policies: ['private'] }, {})).toBe('name deep unknown')
  expect(await allowedFor({ apply_policies: ['listed'] }, {})).toBe('')
})
