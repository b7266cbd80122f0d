// Goal: Webhooks receive fleet events, at least once, with the same id from every leader. Method: three complete nodes, a real HTTP
// server that refuses calls when it should, and a gateway that watches and disappears.
// @module-tag slow
import { expect, test } from 'vitest'
import type { Server } from '#control-plane/main.ts'
import { call, TestWatch } from '#test/conformance/api-client.ts'
import { ready } from '#test/nodes/node.ts'
import { clusterForTest, putUpstream } from '#test/nodes/support.ts'
import { until } from '#test/kit/until.ts'
import { receiver, subscribe } from './fleet-receiver.ts'

async function leaderOf(servers: readonly Server[]): Promise<Server> {
  const { body } = await call(servers[0]!.apiUrl, 'GET /v1/cluster')
  return servers.find(({ name }) => name === body.leader)!
}

test.concurrent('an event that the last leader could not deliver comes from the next one, with the same id', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(3)
  const nodes = [...cluster.nodes]
  const hook = await receiver(context)
  const leader = await leaderOf(servers)
  const [second, third] = servers.filter((server) => server !== leader)
  if (!second || !third) throw new Error('no node')
  hook.state.isDown = true
  await subscribe(leader, hook.url)
  await putUpstream(second.apiUrl, 'pets', 1)
  await third.stop()
  const refused = (event: string) => hook.refused.find((each) => each.event === event)
  await until(() => refused('member-lost') !== undefined)
  await until(() => refused('definition-changed') !== undefined)
  // Two of three are needed for a leader.
  await ready(await nodes.find(({ name }) => name === third.name)!.start())
  await leader.stop()
  hook.state.isDown = false
  const taken = (event: string) => hook.taken.filter((each) => each.event === event)
  await until(() => taken('leader-changed').length > 0)
  await until(() => taken('member-back').length > 0)
  for (const event of ['member-lost', 'definition-changed']) {
    expect(taken(event)[0]).toEqual(refused(event))
  }
  expect(taken('member-lost')[0]).toMatchObject({ member: third.name })
  expect(taken('definition-changed')[0]).toMatchObject({
    revision: 2,
    author: expect.any(String),
    changes: [{ op: 'put', kind: 'Upstream', name: 'pets' }],
    count: 1,
  })
  expect(taken('leader-changed')[0]).toMatchObject({
    previous: leader.name,
    members: nodes.map(({ name, peer, url }) => ({
      name,
      role: 'voter',
      api: url,
      peer,
      healthy: name !== leader.name,
    })),
  })
  // What was received is not sent again.
  await until(() => taken('member-lost').some(({ member }) => member === leader.name))
  const ids = hook.taken.map(({ id }) => id)
  expect(new Set(ids).size).toBe(ids.length)
})

test.concurrent('a gateway that disappears is reported, but a graceful stop is not', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(1)
  const [server] = servers
  if (!server) throw new Error('no node')
  const hook = await receiver(context)
  await subscribe(server, hook.url)
  const begin = async (name: string) => {
    const watch = await TestWatch.open(server.apiUrl, `?gateway=${name}`)
    const { revision, hash } = await watch.nextOf('snapshot-end')
    const report = async (status: 'serving' | 'stopped') => {
      const json = { revision, hash, version: '1', status, quarantined: [] }
      await call(server.apiUrl, `POST /v1/gateways/${name}/report`, { json })
    }
    await report('serving')
    return { watch, report }
  }
  const [lost, stopped] = await Promise.all([begin('lost'), begin('stopped')])
  await stopped.report('stopped')
  stopped.watch.close()
  lost.watch.close()
  const taken = (event: string) => hook.taken.filter((each) => each.event === event)
  await until(() => taken('gateway-gone').length > 0)
  const again = await begin('lost')
  await until(() => taken('gateway-back').length > 0)
  again.watch.close()
  expect(taken('gateway-gone').map(({ gateway }) => gateway)).toEqual(['lost'])
  expect(taken('gateway-back')).toMatchObject([{ gateway: 'lost', was: 'gone' }])
})
