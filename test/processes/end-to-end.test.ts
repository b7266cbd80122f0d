// Goal: a definition written to any node reaches every gateway, and losing the leader loses no acknowledged write.
// Method: real processes, real disks, SIGKILL.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { eventually } from '../kit/until.ts'
import { call, definitionFiles, Fleet, Load, type Json, type Process } from './processes.ts'

let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})

afterEach(async () => {
  await fleet.close()
})

function api(path: string, target: string): Json {
  return { spec: { routes: [{ path }], upstream: { targets: [{ url: target }] } } }
}

async function followerOf(leader: Process): Promise<Process> {
  const follower = fleet.nodes.find((node) => node !== leader && node.isRunning)
  if (follower === undefined) throw new Error('no follower')
  return follower
}

test('a definition written to a follower is served by every gateway, and stored on every node', async () => {
  await fleet.form(3)
  const target = await fleet.target('one')
  const gateways = [await fleet.gateway(), await fleet.gateway()]
  const follower = await followerOf(await fleet.leader())
  expect((await call(`${follower.url}/v1/apis/first`, 'PUT', api('/first', target))).status).toBe(
    201,
  )
  await Promise.all(gateways.map((gateway) => gateway.ready()))
  await fleet.connected(2)

  // Without waiting, the gateways get it too. test/bench/propagation.ts measures how soon.
  expect((await call(`${follower.url}/v1/apis/next`, 'PUT', api('/next', target))).status).toBe(201)
  for (const gateway of gateways) {
    await eventually('the route', async () =>
      (await call(`${gateway.traffic}/next`)).status === 200 ? true : null,
    )
  }

  // With `wait=applied`: the write returns once all gateways have it, and reports that.
  const waited = await call(
    `${follower.url}/v1/apis/waited?wait=applied`,
    'PUT',
    api('/waited', target),
  )
  expect(waited.body['rollout']).toMatchObject({ gateways: 2, applied: 2, behind: [] })
  for (const gateway of gateways) {
    expect((await call(`${gateway.traffic}/waited`)).body).toEqual({
      target: 'one',
      method: 'GET',
      path: '/waited',
    })
  }

  // All three nodes have identical files.
  const { revision } = waited.body
  const trees = await Promise.all(
    fleet.nodes.map((node) => eventually('the files', () => definitionFiles(node, revision))),
  )
  expect([...(trees[0]?.keys() ?? [])].length).toBe(5)
  expect(trees[1]).toEqual(trees[0])
  expect(trees[2]).toEqual(trees[0])
})

test('killing the leader under load loses no acknowledged write and fails no request', async () => {
  await fleet.form(3)
  const target = await fleet.target('steady')
  const gateways = [await fleet.gateway(), await fleet.gateway()]
  const leader = await fleet.leader()
  const follower = await followerOf(leader)
  await call(`${follower.url}/v1/apis/steady`, 'PUT', api('/steady', target))
  await Promise.all(gateways.map((gateway) => gateway.ready()))
  for (const gateway of gateways) {
    await eventually('the route', async () =>
      (await call(`${gateway.traffic}/steady`)).status === 200 ? true : null,
    )
  }

  const load = new Load(gateways.map((gateway) => `${gateway.traffic}/steady`))
  const acknowledged = new Map<string, number>()
  const refused: string[] = []
  const stop = new AbortController()
  const writer = (async () => {
    for (let i = 0; !stop.signal.aborted; i++) {
      const { status, body } = await call(
        `${follower.url}/v1/apis/w-${i}`,
        'PUT',
        api(`/w-${i}`, target),
      )
      if (status === 201) acknowledged.set(`w-${i}`, Number(body['revision']))
      else refused.push(`${status} ${JSON.stringify(body)}`)
    }
  })()

  await eventually('writes', () => (acknowledged.size >= 20 ? true : null))
  await leader.kill('SIGKILL')
  const atKill = acknowledged.size
  await eventually('writes after the kill', () => (acknowledged.size > atKill + 1 ? true : null))
  await eventually('more writes', () => (acknowledged.size >= atKill + 20 ? true : null))
  stop.abort()
  await writer
  await load.stop()

  expect(refused).toEqual([])
  expect(load.failures).toEqual([])
  expect(load.answers).toBeGreaterThan(50)

  // The killed node returns and catches up. Every node has each acknowledged write at its revision.
  leader.start()
  await leader.ready()
  for (const node of fleet.nodes) {
    const { body } = await call(`${node.url}/v1/config`)
    const found = new Map(
      (body['definitions'] as Json[]).map((one) => [String(one['name']), Number(one['revision'])]),
    )
    for (const [name, revision] of acknowledged)
      expect([node.name, name, found.get(name)]).toEqual([node.name, name, revision])
  }
  // Revisions are unique.
  expect(new Set(acknowledged.values()).size).toBe(acknowledged.size)
})
