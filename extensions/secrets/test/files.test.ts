// Goal: Secrets and Certificates follow their files, within the operator's rules. Method: nodes with tokens, and real gateways.
import { rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { raftway } from '#test/cli/terminal.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { openStores } from './support.ts'

const STORES = {
  folder: 'mounted',
  allow: [
    { files: ['*'], env: ['PATH'] },
    { team: 'shop', files: ['shop/*'] },
    { team: 'edge', files: ['edge'] },
  ],
}

test('a rotation reaches gateways without an apply, and the last value outlasts its file', async (context) => {
  const { cluster, write, admin, failure, becomes } = await openStores(context, STORES, {
    'mounted/token': 'first-value\n',
  })
  const target = await startTarget((request, response) => response.end(request.headers['x-token']))
  onTestFinished(() => target.close())
  const start = async (source: object) => {
    const options = {
      dataDir: temporaryFolder(),
      workers: 1,
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      drainMs: 0,
    }
    const gateway = await startGateway({ name: 'gw', ...options, ...source }, SILENT)
    onTestFinished(() => gateway.stop())
    return (value: string) =>
      until(
        value,
        async () => (await (await fetch(`http://127.0.0.1:${gateway.httpPort}/`)).text()) === value,
      )
  }
  const sends = await start({
    controlUrls: [cluster.url(0)],
    token: await addToken(cluster, 'gw', { role: 'gateway' }),
  })
  const plugins = { headers: { request: { set: { 'X-Token': '{{secret.token}}' } } } }
  const definitions = [
    { kind: 'Secret', name: 'token', spec: { from: { file: 'token' } } },
    { kind: 'Api', name: 'shop', spec: { routes: [{ path: '/' }], upstream: target.url, plugins } },
  ]
  const env = { RAFTWAY_CONTROL: cluster.url(0), RAFTWAY_TOKEN: cluster.adminToken }
  const run = (line: string) =>
    raftway(line.split(' '), {
      env,
      stdin: definitions.map((each) => JSON.stringify(each)).join('\n---\n'),
    })
  expect(await run('apply -f - --wait')).toMatchObject({ exit: 0 })
  const first = cluster.node(0).state.revision
  await sends('first-value')
  await write('mounted/token', 'second-value')
  await sends('second-value')

  await rm(join(cluster.dir, 'mounted/token'))
  expect(await failure('token')).toContain('cannot read the file token')
  const { revision } = cluster.node(0).state
  for (const line of ['apply -f -', 'diff -f -', `revert --to ${first}`])
    expect(await run(line)).toMatchObject({ exit: 0 })
  await admin('POST /v1/rollback', { revision: first, access: true })
  expect(cluster.node(0).state.revision).toBe(revision)
  expect((await run('get secrets')).out).toMatch(/token +file +stale[^]*token: cannot read/)
  expect((await admin('GET /metrics')).text).toContain(
    'raftway_secret_source_failing{kind="Secret",name="token"} 1',
  )
  expect((await admin('GET /v1/secrets/token')).body.spec).toEqual({ from: { file: 'token' } })
  expect(cluster.node(0).raftLogText()).not.toMatch(/first-value|second-value/)

  await write('mounted/token', 'third-value')
  await becomes('token', 'third-value')
  const offline = await start({
    definitionSource: join(cluster.node(0).dataDir, 'definitions'),
    sealKeys: SEAL_KEYS,
  })
  await offline('third-value')
})

test('a team may refer only to what a rule allows it, whoever writes the Secret', async (context) => {
  const files = { 'mounted/shop/a': 'a', 'mounted/bank': 'b', 'mounted/edge': 'e', outside: 'o' }
  const { cluster, admin, stored, write, becomes } = await openStores(context, STORES, files)
  for (const name of ['shop', 'other', 'edge', 'bank'])
    await admin(`PUT /v1/teams/${name}`, { spec: {} })
  await symlink(join(cluster.dir, 'outside'), join(cluster.dir, 'mounted/shop/link'))
  const tokens = {
    admin: cluster.adminToken,
    shop: await addToken(cluster, 'shop', { role: 'editor', team: 'shop' }),
    other: await addToken(cluster, 'other', { role: 'editor', team: 'other' }),
    edge: await addToken(cluster, 'edge', { role: 'editor', team: 'edge' }),
  }
  const cases = [
    ['shop', { file: 'shop/a' }, 201],
    ['shop', { file: 'bank' }, 403],
    ['shop', { file: 'shop/../bank' }, 422],
    ['shop', { file: 'shop/link' }, 422],
    ['shop', { file: 'shop/missing' }, 422],
    ['shop', { env: 'PATH' }, 403],
    ['other', { file: 'shop/a' }, 403],
    ['edge', { file: 'edge' }, 201],
    ['edge', { file: 'bank' }, 403],
    ['admin', { env: 'HOME' }, 403],
    ['admin', { vault: { store: 'main', path: 'a', field: 'b' } }, 403],
    ['admin', { env: 'PATH' }, 201],
  ] as const
  const seen = []
  for (const [at, [who, from]] of cases.entries()) {
    const json = { sharedWith: ['other'], spec: { from, hosts: [] } }
    seen.push([
      who,
      from,
      (await callAs(tokens[who], cluster.url(0), `PUT /v1/secrets/s${at}`, { json })).status,
    ])
  }
  expect(seen).toEqual(cases)
  const { text } = await callAs(tokens.shop, cluster.url(0), 'GET /metrics')
  expect(text).toContain('name="s0"')
  const bank = await addToken(cluster, 'bank', {
    role: 'viewer',
    team: 'bank',
  })
  expect((await callAs(bank, cluster.url(0), 'GET /metrics')).text).not.toContain('name="s0"')
  expect(stored('s11').value).toBe(process.env['PATH'])

  const moved = { team: 'edge', spec: { from: { file: 'shop/a' } } }
  expect((await admin('PUT /v1/secrets/s0', moved)).status).toBe(403)
  await write('mounted/shop/a', 'rotated')
  await becomes('s0', 'rotated')
  expect((await admin('GET /v1/secrets/s0')).body).toMatchObject({
    team: 'shop',
    sharedWith: ['other'],
  })
})

test('a Certificate follows only matching pairs, and a rollback does not bring back an old one', async (context) => {
  const authority = await TestAuthority.make('ca')
  const [first, second] = [await authority.issue(['a.test']), await authority.issue(['a.test'])]
  const files = { 'mounted/tls/tls.crt': first.certificate, 'mounted/tls/tls.key': first.key }
  const { write, admin, stored, failure } = await openStores(context, STORES, files)
  const { body } = await admin('PUT /v1/certificates/a', {
    spec: { hosts: ['a.test'], from: { file: 'tls' } },
  })
  const pem = () => stored('a', 'Certificate').certificate?.trim()
  await write('mounted/tls/tls.crt', second.certificate)
  expect(await failure('a', 'Certificate')).toContain('must be the private key of the certificate')
  expect(pem()).toBe(first.certificate.trim())
  await write('mounted/tls/tls.key', second.key)
  await until('the second pair', () => pem() === second.certificate.trim())
  expect((await admin('POST /v1/rollback', { revision: body.revision })).body).toMatchObject({
    unchanged: true,
  })

  const expired = await authority.issue(['a.test'], -1, undefined, { fromDays: -2 })
  await write('mounted/tls/tls.key', expired.key)
  await write('mounted/tls/tls.crt', expired.certificate)
  await until('the expiry', () =>
    stored('a', 'Certificate').status?.error?.message.includes('expired'),
  )
  expect(pem()).toBe(second.certificate.trim())

  const other = await authority.issue(['other.test'])
  await Promise.all([
    write('mounted/tls/tls.key', other.key),
    write('mounted/tls/tls.crt', other.certificate),
  ])
  await until('the wrong host', () =>
    stored('a', 'Certificate').status?.error?.message.includes('does not cover a.test'),
  )
  await admin('DELETE /v1/certificates/a')
  await admin('POST /v1/rollback', { revision: body.revision })
  await failure('a', 'Certificate')
  expect(pem()).toBeUndefined()
})
