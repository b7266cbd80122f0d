// Goal: a node that joins or restarts has every acknowledged write. Method: real processes, real disks, SIGKILL.
// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import { eventually } from '../kit/until.ts'
import { call, Fleet, type Json } from './processes.ts'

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

test('a fourth node with the same options joins, catches up and votes', async () => {
  await fleet.form(3)
  const target = await fleet.target('four')
  const [first] = fleet.nodes
  await call(`${first?.url}/v1/apis/early`, 'PUT', api('/early', target))
  const fourth = await fleet.another()
  await fourth.ready()
  await eventually('a fourth voter', async () => {
    const { body } = await call(`${first?.url}/v1/cluster`)
    const members = body['members'] as Json[]
    return members.length === 4 && members.every(({ role }) => role === 'voter') ? true : null
  })
  const { body } = await call(`${fourth.url}/v1/apis/early?consistency=stale`)
  expect(body).toMatchObject({ kind: 'Api', name: 'early' })
  // It accepts writes like the others.
  expect((await call(`${fourth.url}/v1/apis/late`, 'PUT', api('/late', target))).status).toBe(201)
})

test('a node killed at any moment restarts with everything that it acknowledged', async () => {
  await fleet.form(1)
  const target = await fleet.target('alone')
  const [node] = fleet.nodes
  if (node === undefined) throw new Error('no node')
  const acknowledged: string[] = []
  for (let round = 0; round < 3; round++) {
    const killed = new AbortController()
    const before = acknowledged.length
    const writers = Array.from({ length: 4 }, async (_, at) => {
      for (let i = 0; !killed.signal.aborted; i++) {
        const name = `r${round}-${at}-${i}`
        const answer = await call(
          `${node.url}/v1/apis/${name}`,
          'PUT',
          api(`/${name}`, target),
        ).catch(() => null)
        if (answer?.status === 201) acknowledged.push(name)
      }
    })
    await eventually('some writes', () => (acknowledged.length >= before + 10 ? true : null))
    await node.kill('SIGKILL')
    killed.abort()
    await Promise.all(writers)
    node.start()
    await node.ready()
    const { body } = await call(`${node.url}/v1/config`)
    const names = new Set((body['definitions'] as Json[]).map((one) => one['name']))
    expect(acknowledged.filter((name) => !names.has(name))).toEqual([])
  }
})
