// Goal: members join, move and leave when users start and stop processes. Method: real processes on loopback.
// @module-tag processes
import { rm } from 'node:fs/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { makeFoundingToken } from '#control-plane/cluster/founding-token.ts'
import { formatToken, parseToken } from '#shared/callers/token-text.ts'
import { freePort } from '../free-port.ts'
import { eventually } from '../kit/until.ts'
import { tryPut } from '../kit/put.ts'
import { call, Fleet, Process, type Json } from './processes.ts'

let fleet: Fleet
let moved: Process[] = []

beforeEach(() => {
  fleet = new Fleet()
})

afterEach(async () => {
  await Promise.all(moved.map((node) => node.kill('SIGKILL')))
  moved = []
  await fleet.close()
})

async function membersOf(node: Process): Promise<readonly Json[]> {
  return (await call(`${node.url}/v1/cluster`)).body['members'] as Json[]
}

function putApi(node: Process, name: string) {
  const upstream = { targets: [{ url: 'http://127.0.0.1:9' }] }
  return tryPut(node.url, `apis/${name}`, { routes: [{ path: `/${name}` }], upstream })
}

async function exitCode(node: Process): Promise<number | null> {
  await eventually(`${node.name} ends`, () => (node.isRunning ? null : true))
  return node.kill('SIGTERM')
}

/** Restarts a node with other ports, and with a join list that has the new ones. */
async function elsewhere(node: Process, peer: string, join: readonly string[]): Promise<Process> {
  const api = await freePort()
  const url = `http://127.0.0.1:${api}`
  const args = ['server', 'start', '--name', node.name, '--data-dir', node.dataDir]
  args.push('--api', `127.0.0.1:${api}`, '--peer', peer, '--join', join.join())
  const again = new Process(node.name, url, node.dataDir, args)
  moved.push(again)
  again.start()
  return again
}

test('a removed node exits with its own code and the reason, even after a restart, and can join again with an empty disk', async () => {
  await fleet.form(3)
  const leader = await fleet.leader()
  const node = fleet.nodes.find((one) => one !== leader)
  if (node === undefined) throw new Error('no follower')
  // Sent to the node itself, which responds before it exits.
  expect((await call(`${node.url}/v1/cluster/members/${node.name}`, 'DELETE', {})).status).toBe(200)
  expect(await exitCode(node)).toBe(7)
  expect(node.output).toContain(`${node.name} was removed from cluster`)

  node.output = ''
  node.start()
  expect(await exitCode(node)).toBe(7)
  expect(node.output).toMatch(/MEMBER_REMOVED: .*empty data directory/)

  await rm(node.dataDir, { recursive: true })
  node.start()
  await eventually('it votes again', async () => {
    const members = await membersOf(leader)
    return members.some(({ name, role }) => name === node.name && role === 'voter') ? true : null
  })
})

test('with --rejoin, a node that was removed while it was down joins again, and one that runs still exits', async () => {
  await fleet.form(3)
  const leader = await fleet.leader()
  const node = fleet.nodes.find((one) => one !== leader)
  if (node === undefined) throw new Error('no follower')
  const remove = () =>
    eventually('the removal', async () => {
      const { status } = await call(`${leader.url}/v1/cluster/members/${node.name}`, 'DELETE', {})
      return status === 200 ? true : null
    })
  await node.kill('SIGTERM')
  await remove()
  node.start(['--rejoin'])
  await eventually('it votes again', async () => {
    const members = await membersOf(leader)
    return members.some(({ name, role }) => name === node.name && role === 'voter') ? true : null
  })

  await remove()
  expect(await exitCode(node)).toBe(7)
  expect(await membersOf(leader)).toHaveLength(2)
})

test('all members change ports at once, and find each other through the new join lists', async () => {
  await fleet.form(3)
  expect((await putApi(await fleet.leader(), 'before')).status).toBe(201)
  const codes = await Promise.all(fleet.nodes.map((node) => node.kill('SIGTERM')))
  expect(codes).toEqual([0, 0, 0])
  const peers: string[] = []
  for (const _node of fleet.nodes) peers.push(`127.0.0.1:${await freePort()}`)
  const nodes = await Promise.all(
    fleet.nodes.map((node, at) => elsewhere(node, peers[at] ?? '', peers)),
  )
  await Promise.all(nodes.map((node) => node.ready()))
  const [first] = nodes
  if (first === undefined) throw new Error('no node')
  await eventually('everybody is known at the new address', async () => {
    const known = (await membersOf(first)).map(({ peer }) => String(peer)).toSorted()
    return known.join() === peers.toSorted().join() ? true : null
  })
  expect((await putApi(first, 'after')).body['revision']).toBe(2)
})

test('a node with a join token that reaches no member keeps trying', async () => {
  const nobody = `127.0.0.1:${await freePort()}`
  const token = formatToken({
    ...parseToken(await makeFoundingToken())!,
    letter: 'j',
    name: 'join',
  })
  const options = ['--tls', 'on', '--auth', 'on', '--join', nobody, '--join-token', token]
  const node = fleet.addNode({
    apiPort: await freePort(),
    peer: `127.0.0.1:${await freePort()}`,
    options,
  })
  node.start()
  const attempts = () => node.output.split('no member has issued a certificate yet').length - 1
  await eventually('a third attempt, or the end', () =>
    attempts() >= 3 || !node.isRunning ? true : null,
  )
  expect(node).toMatchObject({ isRunning: true })
})
