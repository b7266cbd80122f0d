// Goal: only an admin introduces an issuer, its private keys stay with its groups, and they change without a failed call.
// @module-tag processes
import * as fc from 'fast-check'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createKeySet, maintainKeys } from '../key-sets.ts'
import { DefinitionsDirectory } from '#gateway/config/sources/definitions-dir.ts'
import { SILENT } from '#shared/base/logger.ts'
import { raftway } from '#test/cli/terminal.ts'
import { call as callNode } from '#test/conformance/api-client.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { operationsOf, startGroups } from '#test/nodes/group-cluster.ts'
import { addToken } from '#test/nodes/tokens.ts'
import { CLIENT, decode, server, startIssuer } from './issuer.ts'
import { confirming } from '#test/kit/put.ts'

const ISSUER = 'https://auth.example/oauth'
const DAY_MS = 86_400_000

function writeDefinition(definition: object): string {
  const file = join(temporaryFolder(), 'auth.json')
  writeFileSync(file, JSON.stringify(definition))
  return file
}

test('a rotation signs with a key that was published before, and keeps old tokens valid', async () => {
  const { admin, call, cluster, fetchToken, issuer, write } = await startIssuer()
  const [old, cached] = [await fetchToken(), await (await fetch(`${issuer}/jwks`)).text()]
  const env = { RAFTWAY_CONTROL: cluster.url(0), RAFTWAY_TOKEN: cluster.adminToken }
  const rotate = (...flags: string[]) =>
    raftway(['cluster', 'rotate', 'issuer', 'auth', '--wait', ...flags], { env })
  expect(await rotate()).toMatchObject({ exit: 0 })
  const fresh = await fetchToken()
  expect(decode(fresh, 0)['kid']).not.toBe(decode(old, 0)['kid'])
  expect(cached).toContain(decode(fresh, 0)['kid'])
  expect([await call(old), await call(fresh)]).toEqual([CLIENT, CLIENT])
  expect((await rotate()).said).toContain('The next key is too new')

  const { revision } = (await admin('GET /v1/tokenissuers/auth')).body
  expect(await rotate('--revoke')).toMatchObject({ exit: 0 })
  const last = await fetchToken()
  await write('POST /v1/rollback', { revision, access: true })
  expect([await call(old), await call(fresh), await call(last)]).toEqual([401, 401, CLIENT])
})

test('keys rotate monthly, retire after a week, and are replaced in a restored cluster', () => {
  const at = (days: number, clusterId = 'a') => ({
    nowMs: days * DAY_MS,
    clusterId,
    seal: () => '',
  })
  const first = createKeySet({ issuer: ISSUER, groups: [] }, at(0))
  expect(maintainKeys(first, at(29))).toBe(first)
  const second = maintainKeys(first, at(30))
  expect(second.signingKey).toBe(first.keys[0]?.jwk['kid'])
  expect(Object.keys(second.privateKeys)).not.toContain(first.signingKey)
  expect([36, 37].map((days) => maintainKeys(second, at(days)).keys.length)).toEqual([3, 2])
  expect(JSON.stringify(maintainKeys(first, at(1, 'b')))).not.toContain(first.signingKey)
})

test('the leader makes the changes that are due, and gateways get them', async () => {
  const { call, cluster, fetchToken } = await startIssuer()
  const token = await fetchToken()
  const stored = cluster.node(0).state.get('SigningKeySet', 'auth')
  if (stored?.kind !== 'SigningKeySet') throw new Error('there are no keys')
  const definition = { kind: stored.kind, name: 'auth', spec: { ...stored.spec, createdAtMs: 0 } }
  const action = {
    type: 'operations',
    operations: [{ op: 'put', definition, ifRevision: null }],
  } as const
  await cluster.node(0).plane.node.write({
    action,
    author: 'test',
    message: null,
    key: null,
    ifConfigRevision: null,
    dryRun: false,
  })
  await expect
    .poll(async () => decode(await fetchToken(), 0)['kid'], { timeout: 30_000 })
    .not.toBe(decode(token, 0)['kid'])
  expect([await call(token), await call(await fetchToken())]).toEqual([CLIENT, CLIENT])
})

test('only an admin introduces, moves or removes an issuer, and it belongs to one API', async () => {
  const { admin, as, cluster } = await startGroups()
  const editor = as(await addToken(cluster, 'team', { role: 'editor' }))
  const write = async (by: typeof admin, api: ReturnType<typeof server>) =>
    (await by('POST /v1/transactions', { operations: operationsOf([api]) })).status
  const rollout = await admin('POST /v1/rollouts', {
    operations: operationsOf([server(ISSUER)]),
    steps: [50],
  })
  expect(rollout.text).toContain('cannot be rolled out')
  expect([
    await write(editor, server(ISSUER)),
    await write(admin, server(ISSUER)),
    await write(editor, server(ISSUER, { hosts: ['auth.example'] })),
    await write(editor, server(`${ISSUER}2`)),
    await write(editor, server(ISSUER, { groups: ['default', 'edge'] })),
    await write(admin, server(ISSUER, { hosts: ['other.example'] }, 'other')),
    await write(editor, server(ISSUER, { plugins: { reply: { status: 200 } } })),
    (await editor('DELETE /v1/apis/auth')).status,
    (await admin('DELETE /v1/apis/auth')).status,
    await write(editor, server(ISSUER)),
  ]).toEqual([403, 200, 200, 403, 403, 422, 403, 403, 200, 403])
  expect((await admin('GET /v1/signingkeysets')).body.items).toEqual([])
})

test('a reference to an issuer never fetches keys, whatever becomes of the issuer', async () => {
  const { admin, call, put, trusting } = await startIssuer()
  const { privateKey, publicKey } = await generateKeyPair('ES256')
  const keys = [await exportJWK(publicKey)]
  const forger = await startTarget(({ url = '' }, response) => {
    const issuer = `${forger.url}/${url.split('/')[1]}`
    response.end(JSON.stringify({ issuer, jwks_uri: `${issuer}/jwks`, keys }))
  })
  onTestFinished(() => forger.close())
  let runs = 0
  const STEPS = [
    'delete',
    'rename',
    'move',
    'add',
    'refer',
    'forget',
    'rollback',
    'revert',
    'stage',
  ] as const
  const steps = fc.array(fc.tuple(fc.constantFrom(...STEPS), fc.nat()), {
    minLength: 1,
    maxLength: 6,
  })
  const property = fc.asyncProperty(steps, fc.boolean(), async (all, hasKeys) => {
    const issuer = `${forger.url}/run${runs++}`
    const orders = trusting(
      'orders',
      {},
      { issuers: [issuer], ...(hasKeys && { keys: [{ jwks: `${issuer}/jwks` }] }) },
    )
    const other = (...given: string[]) =>
      server(
        issuer,
        {
          hosts: ['other.example'],
          ...(given.length > 0 && { plugins: { reply: { status: 200 } } }),
        },
        'other',
      )
    const revisions: number[] = [(await put(server(issuer), other('without'), orders)).revision]
    const forged = await new SignJWT({ iss: issuer })
      .setProtectedHeader({ alg: 'ES256' })
      .setExpirationTime('1h')
      .sign(privateKey)
    for (const [step, pick] of all) {
      const revision = revisions[pick % revisions.length]
      const writes = {
        delete: ['transactions', { operations: [{ op: 'delete', kind: 'Api', name: 'auth' }] }],
        rename: ['transactions', { operations: operationsOf([server(`${issuer}-2`)]) }],
        move: ['transactions', { operations: operationsOf([server(`${issuer}-2`), other()]) }],
        add: ['transactions', { operations: operationsOf([server(issuer), other('without')]) }],
        refer: ['transactions', { operations: operationsOf([orders]) }],
        forget: ['transactions', { operations: [{ op: 'delete', kind: 'Api', name: 'orders' }] }],
        stage: [
          'rollouts',
          { operations: [{ op: 'delete', kind: 'Api', name: 'auth' }], steps: [50] },
        ],
        rollback: ['rollback', { revision }],
        revert: ['revert', { revision }],
      } as const
      const { status, body } = await confirming(
        `POST /v1/${writes[step][0]}?wait=applied`,
        (line) => admin(line, writes[step][1]),
      )
      if (status === 200) revisions.push(body.revision)
      expect(await call(forged)).toBeOneOf([401, 404, 503])
    }
  })
  await fc.assert(property, { numRuns: 25 })
  expect(forger.requests).toEqual([])
})

test('private keys reach only the groups of the API, are never shown, and outlive a replaced config', async () => {
  const { admin, api, cluster, gateway, put } = await startGroups()
  const stored = () =>
    JSON.stringify([...cluster.node(0).state.view('SigningKeySet')].map(({ spec }) => spec))
  const definitions = [
    server(ISSUER, { groups: ['a', 'b'] }),
    api('orders', ['c'], { plugins: { jwt: { issuers: [ISSUER] } } }),
  ]
  const { revision } = await put(...definitions)
  const first = stored()
  expect(first).toMatch(/"sealed"/)
  expect(first).not.toContain('PRIVATE KEY')
  for (const path of ['signingkeysets', 'config', 'history', `diff?from=0&to=${revision}`]) {
    const { status, text } = await admin(`GET /v1/${path}`)
    expect([path, status, /"sealed"|PRIVATE KEY/.test(text)]).toEqual([path, 200, false])
  }
  const received = async (group: string) => {
    const { dataDir, stop } = await gateway(group)
    await stop()
    const files = readdirSync(dataDir, { recursive: true, withFileTypes: true }).filter((each) =>
      each.isFile(),
    )
    const text = files.map(({ parentPath, name }) => readFileSync(join(parentPath, name))).join()
    expect(text).not.toContain('PRIVATE KEY')
    return ['SigningKeySet', 'TokenIssuer'].filter((kind) => text.includes(kind))
  }
  expect([await received('a'), await received('c')]).toEqual([
    ['SigningKeySet', 'TokenIssuer'],
    ['TokenIssuer'],
  ])
  expect((await admin('PUT /v1/config', { definitions: definitions.slice(0, 1) })).status).toBe(200)
  expect(stored()).toBe(first)
  await put(server(ISSUER, { groups: ['a'] }))
  expect(stored()).not.toContain(JSON.parse(first)[0].signingKey)
})

test.each([
  [{ internal: true }, 'remove `internal`'],
  [{ routes: [{ path: '/oauth/token', match: 'exact' }] }, 'needs a route with `match: prefix`'],
  [
    {
      routes: [
        { path: '/a/' },
        {
          path: '/b/',
          plugins: { 'oauth-server': { issuer: 'https://b.example', audiences: ['b'] } },
        },
      ],
    },
    'only one issuer',
  ],
])('an API with %j is invalid', async (spec, message) => {
  const { said } = await raftway(['validate', '-f', writeDefinition(server(ISSUER, spec))])
  expect(said).toContain(message)
})

test('a node without a seal key refuses an issuer', async () => {
  const cluster = await startCluster(1, { sealKeys: [] })
  onTestFinished(() => cluster.close())
  const json = { spec: server(ISSUER).spec }
  expect((await callNode(cluster.url(0), 'PUT /v1/apis/auth', { json })).text).toContain(
    '--seal-key',
  )
})

test('a gateway without nodes refuses an issuer', async () => {
  const file = writeDefinition(server(ISSUER))
  await expect(new DefinitionsDirectory(file, SILENT, () => {}).start()).rejects.toThrow(
    'only a cluster can create',
  )
  const { said } = await raftway([
    'apply',
    '--prune',
    '-f',
    file,
    '--to',
    'redis://127.0.0.1:9/raftway',
  ])
  expect(said).toContain('only a cluster can create')
})
