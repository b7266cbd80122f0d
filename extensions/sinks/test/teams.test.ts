// Goal: the Sink of a team gets only the records of that team's APIs. Method: a node, a gateway that serves two teams, and a receiver.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { ApiOwners } from '#gateway/config/api-owners.ts'
import { textOf } from '#test/gateway/support/openid-provider.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { ownedBy, team } from '#test/kit/team-definitions.ts'
import { until } from '#test/kit/until.ts'
import { startGroups } from '#test/nodes/group-cluster.ts'

async function start() {
  const groups = await startGroups()
  /** The paths of the records, by the path of the receiver. It refuses those for `/away`. */
  const taken: Record<string, string[]> = { '/a': [], '/all': [], '/away': [] }
  const receiver = await startTarget((request, response) => {
    void textOf(request).then((text) => {
      for (const line of text.split('\n').slice(0, -1))
        taken[request.url ?? '']?.push(JSON.parse(line).path)
      return response.writeHead(request.url === '/away' ? 503 : 204).end()
    })
  })
  onTestFinished(() => receiver.close())
  const api = (owner: string, name: string) =>
    ownedBy(
      owner,
      groups.api(name, ['default'], {
        hosts: ['127.0.0.1'],
        routes: [{ path: `/${owner}/${name}/` }],
      }),
    )
  const sink = (owner: string, name: string, path: string) => {
    const spec = { http: { url: receiver.url + path }, batch: { interval: '1s' } }
    return ownedBy(owner, { kind: 'Sink', name, spec })
  }
  const teams = ['a', 'b'].map((name) => team(name, { hosts: [`127.0.0.1/${name}/`] }))
  await groups.put(...teams, api('a', 'x'), api('a', 'y'), api('b', 'z'))
  const gateway = await groups.gateway('default')
  const send = async (...paths: readonly string[]) => {
    for (const path of paths) await gateway.get({}, path)
  }
  return { ...groups, api, sink, taken, send }
}

test('a Sink covers the APIs that its team has now, and that of the default team covers all', async () => {
  const { api, sink, put, send, taken } = await start()
  await put(sink('a', 'of-a', '/a'), sink('default', 'all', '/all'))
  await send('/b/z/1', '/none', '/a/y/1')
  await until('the records', () => taken['/all']?.length === 3 && taken['/a']?.includes('/a/y/1'))
  await send('/b/z/2')
  await put(api('b', 'y'), api('a', 'z'))
  await send('/b/y/2', '/a/z/3')
  await until('the records', () => taken['/all']?.length === 6 && taken['/a']?.includes('/a/z/3'))
  expect(taken['/a']).toEqual(['/a/y/1', '/a/z/3'])
})

test('a Sink that passes to another team loses its pending records', async () => {
  const { sink, put, send, taken } = await start()
  await put(sink('b', 'logs', '/away'))
  await send('/b/z/1')
  await until('an attempt', () => taken['/away']?.includes('/b/z/1'))
  await put(sink('a', 'logs', '/a'))
  await send('/a/x/1')
  await until('the record', () => taken['/a']?.includes('/a/x/1'))
  expect(taken['/a']).toEqual(['/a/x/1'])
})

test("only the default team may use the gateway's own AWS credentials", async () => {
  const { admin, put } = await startGroups()
  await put(team('a', { targets: ['*.amazonaws.com'] }))
  const spec = { s3: { bucket: 'logs', region: 'eu-central-1' } }
  expect((await admin('PUT /v1/sinks/s3', { team: 'a', spec })).body.issues).toMatchObject([
    { path: 'spec.s3.accessKeyId', message: expect.stringContaining('credentials of your own') },
  ])
  expect((await admin('PUT /v1/sinks/s3', { spec })).status).toBe(201)
})

test('a request that outlasts its API counts for the team that had it, and never for the next', () => {
  const owners = new ApiOwners()
  const put = (owner: string, atMs: number) =>
    owners.adopt([JSON.stringify({ kind: 'Api', name: 'x', team: owner, spec: {} })], [], atMs)
  const listCovering = (atMs: number) =>
    ['a', 'b', 'default'].filter((each) => owners.covers(each, 'x', atMs))
  put('a', 10)
  owners.adopt([], [{ kind: 'Api', name: 'x' }], 20)
  expect(listCovering(15)).toEqual(['a', 'default'])
  put('b', 30)
  put('b', 40)
  expect([listCovering(15), listCovering(35)]).toEqual([['default'], ['b', 'default']])
})
