// Goal: the leader follows a real Vault with each kind of login, and through outages.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test, type TestContext } from 'vitest'
import { Vault } from '../vault.ts'
import { generateKeyPair, SignJWT } from 'jose'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { until } from '#test/kit/until.ts'
import { openStores } from './support.ts'

const server = sharedServer('vault')

async function open(context: TestContext) {
  const { url = '', token = '' } = server.of(context)
  const vault = async (path: string, body?: object) => {
    const response = await fetch(`${url}/v1/${path}`, {
      method: body ? 'POST' : 'GET',
      headers: { 'x-vault-token': token },
      body: body ? JSON.stringify(body) : null,
    })
    // oxlint-disable-next-line typescript/no-explicit-any -- each path has its own shape
    return (await response.json().catch(() => ({}))) as any
  }
  await vault('sys/policies/acl/nodes', {
    policy: 'path "secret/data/shop/*" { capabilities = ["read"] }',
  })
  const store = (login: object, files: Record<string, string>, count = 1) =>
    openStores(
      context,
      { vault: { main: { url: `${url}/`, login } }, allow: [{ vault: ['main/*'] }] },
      files,
      count,
    )
  return {
    url,
    token,
    vault,
    store,
    put: (path: string, data: object) => vault(`secret/data/${path}`, { data }),
  }
}

const from = (path: string, field?: string) => ({ from: { vault: { store: 'main', path, field } } })

test('a rotation survives an outage of Vault and a new leader', async (context) => {
  const { token, put, store } = await open(context)
  await put('shop/db', { password: 'one' })
  const { cluster, admin, becomes, failure, stored } = await store(
    { tokenFile: 'token' },
    { token },
    3,
  )
  await admin('PUT /v1/secrets/db', { spec: from('shop/db', 'password') })
  expect(stored('db').value).toBe('one')
  await server.stop()
  expect(await failure('db')).toContain('cannot reach Vault main')
  await cluster.lead(1)
  expect(
    (
      await admin('PUT /v1/secrets/db', {
        spec: { ...from('shop/db', 'password'), description: 'new' },
      })
    ).status,
  ).toBe(200)
  expect(stored('db').value).toBe('one')
  await server.start()
  await put('shop/db', { password: 'two' })
  await becomes('db', 'two')
})

test('mistakes are refused with a remedy, and a pair is read from two fields', async (context) => {
  const { vault, put, store } = await open(context)
  const pair = await (await TestAuthority.make('ca')).issue(['a.test'])
  await Promise.all([put('shop/app', { number: 1, ...pair }), put('bank/app', { a: 'b' })])
  const { auth } = await vault('auth/token/create', { policies: ['nodes'] })
  const { admin, stored } = await store({ tokenFile: 'token' }, { token: auth.client_token })
  for (const [path, field, message] of [
    ['shop/none', 'a', 'has no secret at secret/data/shop/none'],
    ['shop/app', 'none', 'is missing'],
    ['shop/app', 'number', 'not a string'],
    ['bank/app', 'a', 'allow "read" on it'],
  ] as const) {
    const { body } = await admin('PUT /v1/secrets/a', { spec: from(path, field) })
    expect(body.issues).toEqual([{ path: 'spec.from', message: expect.stringContaining(message) }])
  }
  await admin('PUT /v1/certificates/a', { spec: { hosts: ['a.test'], ...from('shop/app') } })
  expect(stored('a', 'Certificate').certificate?.trim()).toBe(pair.certificate.trim())
})

test('AppRole renews its token, logs in again, and never locks the role', async (context) => {
  const { url, vault, put, store } = await open(context)
  await vault('sys/auth/approle', { type: 'approle' })
  await vault('auth/approle/role/nodes', {
    token_policies: ['nodes'],
    token_ttl: 2,
    token_max_ttl: 600,
  })
  const roleId = (await vault('auth/approle/role/nodes/role-id')).data.role_id
  const secretId = async () =>
    String((await vault('auth/approle/role/nodes/secret-id', {})).data.secret_id)
  await put('shop/role', { a: 'one' })
  const { admin, write, becomes, failure, cluster } = await store(
    { appRole: { roleId, secretIdFile: 'id' } },
    { id: await secretId() },
  )
  await admin('PUT /v1/secrets/a', { spec: from('shop/role', 'a') })
  const leases = async () =>
    (await vault('sys/leases/lookup/auth/approle/login?list=true')).data.keys
  const [lease] = await leases()
  await until(
    'a renewal',
    async () =>
      (await vault('sys/leases/lookup', { lease_id: `auth/approle/login/${lease}` })).data
        .last_renewal,
  )
  expect(await leases()).toEqual([lease])
  await vault('sys/leases/revoke-prefix/auth/approle/login', {})
  await put('shop/role', { a: 'two' })
  await becomes('a', 'two')

  await write('id', 'stale')
  expect(await failure('a')).toContain('400 to the login')
  const login = { appRole: { roleId, secretIdFile: `${cluster.dir}/id`, mount: 'approle' } }
  const second = new Vault('main', { url, mount: 'secret', login }, Date.now)
  for (let n = 0; n < 10; n++)
    await expect(second.read('shop/role')).rejects.toThrow('400 to the login')
  await write('id', await secretId())
  await becomes('a', 'two')
})

test('Kubernetes login sends the token of the service account', async (context) => {
  const { vault, put, store } = await open(context)
  // Vault asks an API server for a TokenReview.
  const user = { username: 'system:serviceaccount:gateway:raftway', uid: '1' }
  const reviews = createServer((_request, response) =>
    response.end(JSON.stringify({ status: { authenticated: true, user } })),
  )
  await once(reviews.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void reviews.close())
  await vault('sys/auth/kubernetes', { type: 'kubernetes' })
  const { certificate } = await (await TestAuthority.make('ca')).issue(['a.test'])
  await vault('auth/kubernetes/config', {
    kubernetes_host: `http://127.0.0.1:${(reviews.address() as AddressInfo).port}`,
    kubernetes_ca_cert: certificate,
    disable_local_ca_jwt: true,
  })
  await vault('auth/kubernetes/role/nodes', {
    bound_service_account_names: 'raftway',
    bound_service_account_namespaces: 'gateway',
    token_policies: ['nodes'],
  })
  const claims = {
    'kubernetes.io': { namespace: 'gateway', serviceaccount: { name: 'raftway', uid: '1' } },
  }
  const jwt = await new SignJWT(claims)
    .setProtectedHeader({ alg: 'ES256' })
    .setIssuedAt()
    .setNotBefore('0s')
    .setExpirationTime('1h')
    .sign((await generateKeyPair('ES256')).privateKey)
  await put('shop/pod', { a: 'one' })
  const { admin, stored } = await store(
    { kubernetes: { role: 'nodes', tokenFile: 'jwt' } },
    { jwt },
  )
  expect((await admin('PUT /v1/secrets/a', { spec: from('shop/pod', 'a') })).body).toMatchObject({
    name: 'a',
  })
  expect(stored('a').value).toBe('one')
})
