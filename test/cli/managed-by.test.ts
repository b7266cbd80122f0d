// Goal: a definition that another program manages survives every write that does not name it, and the tokens of teams cannot touch it.
// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startCluster, type Cluster } from '../nodes/cluster.ts'
import { addTeam, callAs } from '../nodes/tokens.ts'
import { raftway } from './terminal.ts'

const MANAGED = { 'raftway.dev/managed-by': 'robot' }

let cluster: Cluster
beforeEach(async () => {
  cluster = await startCluster(1, { auth: 'on' })
})
afterEach(() => cluster.close())

function call(line: string, json?: object, token = cluster.adminToken) {
  return callAs(token, cluster.url(0), line, json === undefined ? {} : { json })
}

function run(line: string, stdin = '') {
  const env = { RAFTWAY_CONTROL: cluster.url(0), RAFTWAY_TOKEN: cluster.adminToken }
  return raftway(line.split(' '), { env, stdin })
}

function api(name: string, version: number, labels: object = {}) {
  const spec = { routes: [{ path: `/${name}-${version}` }], upstream: 'http://127.0.0.1:1' }
  return { kind: 'Api', name, labels, spec }
}

/** Writes the definitions in one revision, and returns it. */
async function apply(...definitions: readonly object[]): Promise<number> {
  const stdin = definitions.map((each) => JSON.stringify(each)).join('\n---\n')
  const { exit, out, said } = await run('apply -f - -o json', stdin)
  expect({ exit, said }).toMatchObject({ exit: 0 })
  return (JSON.parse(out) as { revision: number }).revision
}

async function paths(options = ' --all'): Promise<readonly string[]> {
  return (await run(`get all${options}`)).out.match(/(?<=path: \/)\S+/g)?.toSorted() ?? []
}

test('pruning and replacing the config keep it, and `get all` omits it', async () => {
  await apply(api('managed', 1, MANAGED), api('old', 1))
  expect(await paths('')).toEqual(['old-1'])
  expect((await run('get all')).said).toContain('1 with the label raftway.dev/managed-by left out')
  await run('apply -f - --prune', JSON.stringify(api('new', 1)))
  expect(await paths()).toEqual(['managed-1', 'new-1'])
  await call('PUT /v1/config', { definitions: [] })
  expect(await paths()).toEqual(['managed-1'])
})

test.each(['', ' --access'])('rollback%s does not create, change or delete it', async (option) => {
  const names = ['changed', 'deleted', 'released']
  const first = await apply(
    ...names.map((name) => api(name, 1, MANAGED)),
    api('own', 1),
    api('taken', 1),
  )
  await apply(
    ...['changed', 'added', 'taken'].map((name) => api(name, 2, MANAGED)),
    api('own', 2),
    api('released', 2),
  )
  await run('delete api deleted')
  await run(`revert --to ${first}${option}`)
  expect(await paths()).toEqual(['added-2', 'changed-2', 'own-1', 'released-2', 'taken-2'])
})

test('a revert skips it, and reports that', async () => {
  await apply(api('changed', 1, MANAGED), api('own', 1))
  const second = await apply(api('changed', 2, MANAGED), api('added', 2, MANAGED), api('own', 2))
  const { said } = await run(`revert ${second}`)
  expect(said).toMatch(/managed by another program, and not reverted: .*Api\/changed/)
  expect(await paths()).toEqual(['added-2', 'changed-2', 'own-1'])
})

test('the token of its team cannot create, change or delete it', async () => {
  const token = await addTeam(cluster, 'a', { groups: ['a'] })
  const ofTeam = ({ spec, ...rest }: ReturnType<typeof api>) => ({
    ...rest,
    team: 'a',
    spec: { ...spec, groups: ['a'] },
  })
  await apply(ofTeam(api('managed', 1, MANAGED)))
  const put = (each: ReturnType<typeof api>) =>
    call(`PUT /v1/apis/${each.name}`, ofTeam(each), token)
  const refused = [
    await put(api('forged', 1, MANAGED)),
    await put(api('managed', 2)),
    await call('DELETE /v1/apis/managed', undefined, token),
  ]
  for (const reply of refused)
    expect(reply).toMatchObject({
      status: 403,
      text: expect.stringContaining('raftway.dev/managed-by'),
    })
  await put(api('own', 1))
  expect(await paths()).toEqual(['managed-1', 'own-1'])
})
