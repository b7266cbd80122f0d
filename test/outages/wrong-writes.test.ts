// Goal: everyday mistakes are questioned or refused before a gateway sees them.
// @module-tag outages
import '../kit/test-plugins.ts'
import { once } from 'node:events'
import { connect } from 'node:tls'
import { expect, test } from 'vitest'
import { raftway } from '../cli/terminal.ts'
import { apiAt, certificate, manyApis, replying } from '../nodes/accidents.ts'
import { ada } from '../nodes/group-cluster.ts'
import { start } from '../nodes/rollout-cluster.ts'
import { startTeams } from '../nodes/team-cluster.ts'
import { SEAL_KEYS } from '../nodes/watched-node.ts'

const asked = (code: string) => ({ exit: 4, said: expect.stringContaining(code) })
const megabyte = (name: string, version: number) =>
  replying(name, String(version).padEnd(1_000_000, 'x'), { groups: ['a'] })

async function servedCertificate(port: number): Promise<unknown> {
  const socket = connect({
    host: '127.0.0.1',
    port,
    servername: 'shop.test',
    rejectUnauthorized: false,
  })
  await once(socket, 'secureConnect')
  const { subject } = socket.getPeerCertificate()
  socket.destroy()
  return subject.CN
}

test('an expired certificate returns from an old file, or with an earlier revision', async () => {
  const { cluster, put, run, gateway } = await start()
  const { httpsPort } = await gateway('gw')
  const expired = await certificate('expired')
  await put(expired)
  const { revision } = cluster.node(0).plane.state
  await put(await certificate('valid'))
  expect(await run('apply -f - --wait', [expired])).toMatchObject(asked('CERTIFICATE_INVALID'))
  for (const line of [`revert --to ${revision} --wait`, `revert ${revision + 1} --wait`])
    expect(await run(line)).toMatchObject({
      exit: 0,
      said: expect.stringMatching(/kept.*Certificate\/shop/),
    })
  expect(await servedCertificate(httpsPort)).toBe('valid')
})

test('a pipeline applies the file that was just reverted', async () => {
  const { cluster, api, put, run, gateway } = await start()
  const served = await gateway('gw')
  await put(api('good'))
  await put(api('bad'))
  await run(`revert ${cluster.node(0).plane.state.revision} --wait`)
  expect(await run('apply -f - --wait', [api('bad')])).toMatchObject(asked('WITHDRAWN_BEFORE'))
  expect(await served.get()).toBe('/good/')
})

test('a pipeline prunes with one of 500 files, with the files of another pipeline, or with none', async () => {
  const { cluster, admin, put, run } = await start()
  await put(...manyApis('a', 500))
  for (const files of [manyApis('a', 1), manyApis('b', 500)])
    expect(await run('apply --prune -f -', files)).toMatchObject(asked('MASS_DELETION'))
  expect((await admin('PUT /v1/config', { definitions: [] })).status).toBe(409)
  expect(cluster.node(0).plane.state.countOf('Api')).toBe(500)
})

test('a prune is so large that no single transaction deletes half', async () => {
  const { cluster, put, run } = await start()
  const { state } = cluster.node(0).plane
  for (const prefix of ['a', 'b'])
    await put(...manyApis(prefix, 10_001).map(({ name }) => ({ kind: 'Consumer', name, spec: {} })))
  const refused = await run('apply --prune --kinds Consumer -f - -o json', [ada()])
  expect([refused, state.countOf('Consumer')]).toMatchObject([asked('MASS_DELETION'), 20_002])
  const { exit } = await run(
    `apply --prune --kinds Consumer -f - --confirm ${JSON.parse(refused.out).confirm}`,
    [ada()],
  )
  expect([exit, state.countOf('Consumer')]).toEqual([0, 1])
})

test('a team adds large APIs until its gateways would run out of memory', async () => {
  const { a, b } = await startTeams()
  for (let at = 0; at < 33; at++) await a.put(megabyte(`large-${at}`, 0))
  expect((await a.write(megabyte('last', 0))).body).toMatchObject({
    status: 422,
    code: 'CONFIG_TOO_LARGE',
  })
  await b.put(b.api('blog'))
  expect((await a.call('DELETE /v1/apis/large-0')).status).toBe(200)
})

test('a team rewrites a large API until the history of all would be gone', async () => {
  const { cluster, a, b, admin } = await startTeams()
  const { revision } = await admin.put(apiAt('typo'))
  const plan = { kind: 'Plan', name: 'gold', spec: {} }
  await a.put(ada(), { ...plan, sharedWith: ['b'] })
  let reply = await a.write(megabyte('large', 0))
  for (let at = 1; at < 40 && reply.status === 200; at++)
    reply = await a.write(megabyte('large', at))
  expect(reply.body).toMatchObject({ status: 429, code: 'TOO_MANY_WRITES' })
  expect(Number(reply.headers['retry-after'])).toBe(reply.body.retryAfterSeconds)
  expect(
    (await a.call('POST /v1/revert', { revision: cluster.node(0).plane.state.revision })).status,
  ).toBe(200)
  const env = { RAFTWAY_CONTROL: cluster.url(0), RAFTWAY_TOKEN: a.token }
  const { said } = await raftway(['apply', '-f', '-'], {
    env,
    stdin: JSON.stringify(a.api('small')),
  })
  expect(said).toMatch(/TOO_MANY_WRITES.*Retry in \d+ s/)
  expect((await a.call('POST /v1/cache/purge', { api: 'large' })).status).toBe(429)
  await a.put(ada({ enabled: false }))
  await a.put(plan)
  await a.put(a.api('large'))
  await b.put(b.api('blog'))
  expect((await admin.call('POST /v1/revert', { revision })).status).toBe(200)
})

test('a team reverts its own reverts in a loop', async () => {
  const { a, admin } = await startTeams()
  await a.put(megabyte('large', 0))
  let reply = await a.write(megabyte('large', 1))
  let revision = 0
  for (let round = 0; round < 12 && reply.status === 200; round++) {
    revision = reply.body.revision
    reply = await a.call('POST /v1/revert', { revision })
  }
  expect(reply.body.code).toBe('TOO_MANY_WRITES')
  expect((await admin.call('POST /v1/revert', { revision })).status).toBe(200)
})

test('a team rewrites a large API in rollouts, which the history stores twice', async () => {
  const { a } = await startTeams()
  let reply = await a.stage(megabyte('large', 0))
  for (let at = 1; at < 20 && reply.status < 300; at++) {
    await a.call(`POST /v1/rollouts/${reply.body.id}/promote`)
    reply = await a.stage(megabyte('large', at))
  }
  expect(reply.body.code).toBe('TOO_MANY_WRITES')
})

test('a team deletes an API, uses the room, and reverts the deletion', async () => {
  const { cluster, a, admin } = await startTeams()
  await cluster.node(0).stop()
  await cluster.node(0).start({ sealKeys: SEAL_KEYS, auth: 'on', groupBytesMax: 1_500_000 })
  await cluster.lead(0)
  await a.put(megabyte('first', 0))
  const { revision } = (await a.call('DELETE /v1/apis/first')).body
  await a.put(megabyte('second', 0))
  expect((await a.call('POST /v1/revert', { revision })).body.code).toBe('CONFIG_TOO_LARGE')
  expect((await admin.call('POST /v1/revert', { revision })).status).toBe(200)
})
