// Goal: self-service revisions, such as sign-ups, neither displace nor block the changes of operators. Method: real nodes that keep five
// revisions, and writes with that role.
// @module-tag slow
import { expect, test, type TestContext } from 'vitest'
import type { Server } from '#control-plane/main.ts'
import { SELF_SERVICE_ROLE } from '#shared/definitions/changes.ts'
import { MANAGED_BY_LABEL } from '#shared/definitions/managed-by.ts'
import { raftway } from '../../cli/terminal.ts'
import { call } from '../../conformance/api-client.ts'
import { ready, type TestNode } from '../../nodes/node.ts'
import { clusterForTest } from '../../nodes/support.ts'

const KEPT = { historyRevisions: 5, historyMs: 0, historyCheckMs: 10 }
const labels = { [MANAGED_BY_LABEL]: 'forms' }

async function signUp(
  { plane }: Pick<Server, 'plane'>,
  name: string,
  description = '',
): Promise<number> {
  const definition = { kind: 'Consumer', name, labels, spec: { description } } as const
  const { revision } = await plane.node.write({
    key: null,
    author: 'forms',
    origin: { caller: 'forms', role: SELF_SERVICE_ROLE, address: '192.0.2.1' },
    message: 'sign-up',
    action: { type: 'operations', operations: [{ op: 'put', definition, ifRevision: null }] },
    ifConfigRevision: null,
    dryRun: false,
  })
  return revision
}

async function flood(node: TestNode): Promise<void> {
  const { revision } = node.state
  await Promise.all(Array.from({ length: 30 }, (_, at) => signUp(node, `dev-${revision}-${at}`)))
}

function write({ url }: TestNode, operation: object, ifConfigRevision?: number) {
  const json = { operations: [{ op: 'put', ...operation }], ifConfigRevision }
  return call(url, 'POST /v1/transactions', { json })
}

const plan = (description: string) => ({ kind: 'Plan', name: 'gold', spec: { description } })

async function listed({ url }: TestNode, query = ''): Promise<number[]> {
  const { items } = (await call(url, `GET /v1/history?limit=1000${query}`)).body
  return items.map(({ revision }: { revision: number }) => revision)
}

async function oneNode(context: TestContext, options = {}): Promise<TestNode> {
  const cluster = clusterForTest(context)
  await cluster.found(1, options)
  return cluster.node(0)
}

test('the revisions of operators outlast sign-ups, a restart and a snapshot, and can be restored', async (context) => {
  const cluster = clusterForTest(context)
  const retention = { ...KEPT, logEntries: 4, logEntriesForMembers: 4, logCheckMs: 10 }
  await cluster.found(3, { retention })
  const [leader, restarted, behind] = [cluster.node(0), cluster.node(1), cluster.node(2)]
  await behind.stop()
  for (const description of ['one', 'two', 'three']) {
    await write(leader, plan(description))
    await flood(leader)
  }
  const expected = [93, 92, 91, 90, 89, 63, 32, 1]
  for (const node of [leader, restarted])
    await expect.poll(() => listed(node, '&selfService=true')).toEqual(expected)
  await restarted.stop()
  for (const node of [restarted, behind]) await node.start({ retention: { historyRevisions: 5 } })
  for (const node of [restarted, behind]) {
    await ready(node)
    await expect.poll(() => listed(node, '&selfService=true')).toEqual(expected)
    expect(await listed(node)).toEqual([63, 32, 1])
  }

  await cluster.lead(2)
  const { url } = behind
  const results = [{ kind: 'Plan', name: 'gold' }]
  expect((await call(url, 'GET /v1/diff?from=31&to=32')).body.changes).toMatchObject(results)
  const revert = await call(url, 'POST /v1/revert?dryRun=true', { json: { revision: 63 } })
  expect(revert.body).toMatchObject({ results })
  const json = { revision: 1, access: true, ifConfigRevision: 63 }
  for (const query of ['?dryRun=true', '']) {
    const { body } = await call(url, `POST /v1/rollback${query}`, { json })
    expect(body).toMatchObject({ results, access: [], shutOut: [] })
  }
  expect(behind.state.get('Plan', 'gold')?.spec).toEqual({ description: 'one' })
  expect(behind.state.view('Consumer').count).toBe(90)
})

test('only the revisions of operators displace each other', async (context) => {
  const node = await oneNode(context, { retention: KEPT })
  for (let at = 0; at < 7; at++) {
    await write(node, plan(String(at)))
    await flood(node)
  }
  await expect.poll(() => listed(node)).toEqual([187, 156, 125, 94, 63])
  const rollBack = (revision: number) => call(node.url, 'POST /v1/rollback', { json: { revision } })
  expect((await rollBack(31)).body).toMatchObject({ code: 'REVISION_COMPACTED' })
  expect((await rollBack(32)).status).toBe(200)
  expect(node.state.get('Plan', 'gold')?.spec).toEqual({ description: '1' })
})

test('an old revision shows what the operator wrote, not what the developer changed later', async (context) => {
  const node = await oneNode(context, { retention: KEPT })
  await signUp(node, 'ann', 'first')
  await write(node, { kind: 'Consumer', name: 'ann', labels, spec: { description: 'edited' } })
  await signUp(node, 'ann', 'later')
  await flood(node)
  await expect.poll(() => listed(node, '&selfService=true')).toEqual([33, 32, 31, 30, 29, 2])
  expect((await call(node.url, 'GET /v1/diff?from=1&to=2')).body.changes).toMatchObject([
    { before: { spec: { description: 'first' } }, after: { spec: { description: 'edited' } } },
  ])
})

test('the history lists sign-ups only on request', async (context) => {
  const node = await oneNode(context)
  await write(node, plan('one'))
  await signUp(node, 'ann')
  const history = async (...words: string[]) => {
    const { out } = await raftway(['history', ...words, '--control', node.url])
    return out.match(/(?<=^ *)\d+/gm)
  }
  expect(await history()).toEqual(['1'])
  expect(await history('--self-service')).toEqual(['2', '1'])
  expect(await history('consumer', 'ann')).toEqual(['2'])
  expect(await history('--author', 'forms')).toEqual(['2'])
})

test('a guard on the config revision ignores sign-ups, and nothing else', async (context) => {
  const node = await oneNode(context)
  await write(node, plan('one'))
  await signUp(node, 'ann')
  await node.stop()
  await ready(await node.start())
  await expect.poll(() => node.plane.isLeader).toBe(true)
  const statusOf = async (operation: object, guard: number) =>
    (await write(node, operation, guard)).status
  expect(await statusOf(plan('two'), 0)).toBe(412)
  expect(await statusOf(plan('two'), 3)).toBe(412)
  expect(await statusOf({ kind: 'Consumer', name: 'ann', spec: {} }, 1)).toBe(412)
  const racing = ['two', 'three', 'four'].map((each) => statusOf(plan(each), 1))
  await flood(node)
  expect((await Promise.all(racing)).sort((a, b) => a - b)).toEqual([200, 412, 412])
})

test('apply --prune --if-revision and a rollout succeed while sign-ups arrive, and leave them alone', async (context) => {
  const node = await oneNode(context)
  await write(node, plan('one'))
  await write(node, { kind: 'Consumer', name: 'surplus', spec: {} })
  const stop = new AbortController()
  let count = 0
  const arriving = (async () => {
    for (; !stop.signal.aborted; count++) await signUp(node, `dev-${count}`)
  })()
  const apply = (description: string, ...words: string[]) =>
    raftway(
      ['apply', '-f', '-', '--prune', '--kinds', 'Plan,Consumer', ...words, '--control', node.url],
      {
        stdin: JSON.stringify(plan(description)),
      },
    )
  try {
    expect(await apply('two', '--if-revision', '2')).toMatchObject({ exit: 0 })
    const [revision] = await listed(node)
    await expect.poll(() => node.state.revision).toBeGreaterThan(revision ?? 0)
    expect(await apply('two', '--if-revision', String(revision))).toMatchObject({ exit: 0 })
    expect(await apply('two', '--if-revision', '2')).toMatchObject({ exit: 4 })
    expect(await apply('three', '--rollout', '50', '--detach')).toMatchObject({ exit: 0 })
    const during = count
    await expect.poll(() => count).toBeGreaterThan(during + 1)
    expect(await raftway(['rollout', 'promote', '--control', node.url])).toMatchObject({ exit: 0 })
  } finally {
    stop.abort()
    await arriving
  }
  expect(node.state.get('Plan', 'gold')?.spec).toEqual({ description: 'three' })
  expect(node.state.view('Consumer').count).toBe(count)
})
