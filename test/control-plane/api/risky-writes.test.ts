// Goal: the leader asks before an accident and bounds the config, but never holds up ordinary work, a revocation or an undo.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { expect, onTestFinished, test } from 'vitest'
import { raftway } from '#test/cli/terminal.ts'
import { call, type Reply } from '#test/conformance/api-client.ts'
import { apiAt, certificate, manyApis, replying } from '#test/nodes/accidents.ts'
import { startCluster, type FounderOptions } from '#test/nodes/cluster.ts'
import { ada, operationsOf, sending, type Input } from '#test/nodes/group-cluster.ts'
import { startTeams } from '#test/nodes/team-cluster.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { openWatch } from '#test/nodes/watches.ts'

async function start(nodes = 1, options: Exclude<FounderOptions, Function> = {}) {
  const cluster = await startCluster(nodes, { sealKeys: SEAL_KEYS, ...options })
  onTestFinished(() => cluster.close())
  const send = (line: string, json?: object) =>
    call(cluster.url(nodes - 1), line, json ? { json } : {})
  const write = (...all: Input[]) =>
    send('POST /v1/transactions', { operations: operationsOf(all) })
  return {
    cluster,
    send,
    write,
    put: async (...all: Input[]) => revisionOf(await write(...all)),
    replace: (definitions: Input[], query = '') => send(`PUT /v1/config${query}`, { definitions }),
    stage: (all: Input[], query = '') =>
      send(`POST /v1/rollouts${query}`, { operations: operationsOf(all), steps: [50] }),
  }
}

function revisionOf({ body }: Reply): number {
  expect([body.detail, body.issues]).toEqual([undefined, undefined])
  return body.revision
}

/** The codes of the risks, or else that of the error. */
function outcome({ body }: Reply): string {
  return body.risks?.map(({ code }: { code: string }) => code).join() ?? body.code ?? 'ok'
}

const secret = (name: string, value: string): Input => ({
  kind: 'Secret',
  name,
  spec: { value, hosts: ['http://127.0.0.1:1'] },
})

test('one digest confirms all risks of exactly these changes, on any leader, and the history records it', async () => {
  const { cluster, put, replace, send } = await start(2)
  await put(...manyApis('a', 8), await certificate('valid'))
  const wanted = [await certificate('expired'), secret('key', 'one'), apiAt('a-0')]
  const asked = await replace(wanted, '?dryRun=true')
  expect([asked.status, outcome(asked)]).toEqual([409, 'MASS_DELETION,CERTIFICATE_INVALID'])
  expect(asked.body.risks[0].definitions).toHaveLength(7)
  const query = `?confirm=${asked.body.confirm}`
  expect((await replace(wanted.with(1, secret('key', 'two')), query)).status).toBe(409)
  await put({ kind: 'Team', name: 'unrelated', spec: {} })
  await cluster.lead(1)
  expect(outcome(await replace(wanted.toReversed(), query))).toBe('ok')
  expect((await send('GET /v1/history')).body.items[0].message).toContain(
    'confirmed MASS_DELETION, CERTIFICATE_INVALID',
  )
})

const edge = manyApis('edge', 6, { groups: ['edge'] })
const consumers = manyApis('c', 6).map(({ name }) => ({ kind: 'Consumer', name, spec: {} }))
const renamed = (all: Input[]) => all.map((each) => ({ ...each, name: `new-${each.name}` }))

test.for<[string, string, Input[], Input[]]>([
  ['five APIs', 'ok', manyApis('a', 5), []],
  ['half of the APIs', 'ok', manyApis('a', 12), manyApis('a', 6)],
  ['what is renamed', 'ok', [...edge, ...consumers], renamed([...edge, ...consumers])],
  ['the APIs of a small group', 'MASS_DELETION', [...edge, ...manyApis('a', 9)], manyApis('a', 9)],
  ['all APIs while adding others', 'MASS_DELETION', manyApis('a', 6), manyApis('b', 6)],
  ['all Consumers', 'MASS_DELETION', consumers, []],
])('deleting %s is %s', async ([, expected, before, after]) => {
  const { put, replace } = await start()
  await put(...before)
  expect(outcome(await replace(after))).toBe(expected)
})

test('what was withdrawn needs a confirmation, also from another leader and after a restart', async () => {
  const { cluster, put, write, send, stage } = await start(2)
  const first = await put(apiAt('deleted'))
  await put(...manyApis('rolled-back', 9))
  revisionOf(await send('POST /v1/rollback', { revision: first }))
  for (const api of manyApis('reverted', 4))
    await send('POST /v1/revert', { revision: await put(api) })
  await send('POST /v1/revert', { revision: revisionOf(await send('DELETE /v1/apis/deleted')) })
  await send(`POST /v1/rollouts/${(await stage([apiAt('aborted')])).body.id}/abort`)
  const repeat = async () => {
    const puts = ['rolled-back-0', 'reverted-0', 'aborted'].map((name) => write(apiAt(name)))
    const replies = await Promise.all([...puts, send('DELETE /v1/apis/deleted')])
    expect(replies.map(outcome)).toEqual(Array(4).fill('WITHDRAWN_BEFORE'))
  }
  await repeat()
  await cluster.lead(1)
  await repeat()
  await cluster.node(1).stop()
  await cluster.node(1).start()
  await cluster.lead(1)
  await repeat()
  await put(apiAt('reverted-0', { hosts: ['corrected.test'] }))
})

test('a confirmation lasts until the change is withdrawn again', async () => {
  const { put, send, stage } = await start()
  const shop = apiAt('shop')
  await send('POST /v1/revert', { revision: await put(shop) })
  const query = `?confirm=${(await stage([shop])).body.confirm}`
  await send(`POST /v1/rollouts/${revisionOf(await stage([shop], query))}/abort`)
  const again = await stage([shop], query)
  expect(outcome(again)).toBe('WITHDRAWN_BEFORE')
  const id = revisionOf(await stage([shop], `?confirm=${again.body.confirm}`))
  revisionOf(await send(`POST /v1/rollouts/${id}/promote`))
  await put(apiAt('shop', { hosts: ['shop.test'] }))
  await put(shop)
})

test('a revocation that was rolled back is repeated without a question', async () => {
  const { put, send } = await start()
  const revision = await put(ada())
  for (let round = 0; round < 2; round++) {
    await put(ada({ enabled: false }))
    revisionOf(await send('POST /v1/rollback', { revision, access: true }))
    expect(outcome(await send('DELETE /v1/consumers/ada'))).toBe('ok')
    revisionOf(await send('POST /v1/rollback', { revision, access: true }))
  }
})

test.for(['shop', 'renamed'])('an undo keeps the valid Certificate %s', async (name) => {
  const { put, send, replace } = await start()
  const first = await put(await certificate('expired'))
  const revision = revisionOf(await replace([await certificate('valid', name), apiAt('shop')]))
  const expected = {
    kept: expect.arrayContaining([`Certificate/${name}`]),
    results: [{ kind: 'Api' }],
  }
  expect((await send('POST /v1/revert?dryRun=true', { revision })).body).toMatchObject(expected)
  expect((await send('POST /v1/rollback', { revision: first })).body).toMatchObject(expected)
  expect(outcome(await replace([await certificate('future')]))).toBe('CERTIFICATE_INVALID')
})

test('a rollout asks only if it stages something, and changes a Secret in use', async () => {
  const { put, stage } = await start()
  await put(secret('used', 'old'), secret('unused', 'old'), apiAt('shop', sending('used')))
  const tried = async (...all: Input[]) => outcome(await stage(all, '?dryRun=true'))
  expect(await tried(apiAt('blog'), secret('used', 'new'))).toBe('NOT_STAGED')
  expect(await tried(apiAt('blog'), secret('used', 'old'), secret('unused', 'new'))).toBe('ok')
  expect(await tried(secret('used', 'new'))).toBe('ok')
})

test('a plugin is missing only in the groups whose gateways lack it, and a team does not learn their names', async () => {
  const { cluster, as, a, b, admin, tokenOf } = await startTeams()
  const token = await tokenOf('a')
  await (await openWatch(cluster.url(0), token, 'gateway=outdated&group=a')).until('snapshot-end')
  const report = { revision: 0, hash: '0'.repeat(64), version: '0.1.0', quarantined: [] }
  expect((await as(token)('POST /v1/gateways/outdated/report', report)).status).toBeLessThan(300)
  await b.put(replying('blog', 'hello', { groups: ['b'] }))
  const own = await a.write(replying('shop', 'hello', { groups: ['a'] }))
  expect([outcome(own), own.text.includes('outdated')]).toEqual(['PLUGIN_MISSING', false])
  const all = await admin.write({
    kind: 'Defaults',
    name: 'default',
    spec: { plugins: { 'test-key': {} } },
  })
  expect([outcome(all), all.text.includes('outdated')]).toEqual(['PLUGIN_MISSING', true])
})

test('the size of a group includes concurrent writes, references and staged changes', async () => {
  const { put, write, send, stage } = await start(1, { groupBytesMax: 10_000 })
  const large = (name: string, group: string) =>
    replying(name, 'x'.repeat(6_000), { groups: [group] })
  const replies = await Promise.all(['a', 'b', 'c'].map((name) => write(large(name, 'one'))))
  expect(replies.map(({ status }) => status).toSorted((x, y) => x - y)).toEqual([200, 422, 422])
  expect(outcome(await write(large('everywhere', '*')))).toBe('CONFIG_TOO_LARGE')
  await put(secret('long', 'x'.repeat(4_000)))
  expect(outcome(await write(apiAt('small', { groups: ['one'], ...sending('long') })))).toBe(
    'CONFIG_TOO_LARGE',
  )
  const id = revisionOf(await stage([large('staged', 'two')]))
  expect(outcome(await write(large('next', 'two')))).toBe('CONFIG_TOO_LARGE')
  await send(`POST /v1/rollouts/${id}/abort`)
  await put(large('next', 'two'))
})

test('a config above its limit accepts only revocations, an undo, and what shrinks it', async () => {
  const { cluster, put, write, send } = await start()
  await put(ada(), replying('shop', 'x'.repeat(3_000)))
  await cluster.node(0).stop()
  await cluster.node(0).start({ configBytesMax: 2_000 })
  await cluster.lead(0)
  expect(outcome(await write(...consumers))).toBe('CONFIG_TOO_LARGE')
  expect(outcome(await write(ada({ enabled: false }), apiAt('blog')))).toBe('CONFIG_TOO_LARGE')
  await put(ada({ enabled: false }))
  revisionOf(
    await send('POST /v1/revert', { revision: await put(replying('shop', 'x'.repeat(2_900))) }),
  )
  await send('DELETE /v1/apis/shop')
  await put(...consumers)
})

test('a command asks its user, or prints the digest and exits with 4', async () => {
  const { cluster, put } = await start()
  const prune = (more: string[], typed: string[] = []) =>
    raftway(['apply', '--prune', '-f', '-', '--control', cluster.url(0), ...more], {
      stdin: JSON.stringify(apiAt('a-0')),
      typed,
    })
  await put(...manyApis('a', 8))
  const { exit, out, said } = await prune(['-o', 'json'])
  const { confirm } = JSON.parse(out)
  expect([exit, said]).toEqual([4, expect.stringContaining(`--confirm ${confirm}`)])
  expect((await prune([], [''])).exit).toBe(4)
  expect((await prune(['--confirm', confirm])).exit).toBe(0)
  await put(...manyApis('a', 8))
  expect((await prune(['--confirm', confirm])).exit).toBe(4)
  expect((await prune([], ['y'])).exit).toBe(0)
})
