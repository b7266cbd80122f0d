// Goal: two hundred misbehaving connections neither unseat the leader nor fail the writes of other clients. Method: three nodes with
// TLS and tokens, one process with all the misbehaving clients, and a writer.
// @module-tag processes
import { spawn } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { constants, setPriority } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { makeFoundingToken } from '#control-plane/cluster/founding-token.ts'
import { call, type Answer } from '../control-plane/tls/client.ts'
import { freePort } from '../free-port.ts'
import { eventually } from '../kit/until.ts'
import { Fleet, Process } from './processes.ts'

const WRITES = 40
/**
 * Longer than usual, because other tests and the clients need the processors too. A single one of these connections
 * could once block a node for 20 s.
 */
const ELECTION_MS = 3_000
const TOKEN = /bootstrap admin token: (rwt_bootstrap\.\S+)/

let fleet: Fleet
const nodes: Process[] = []

beforeEach(() => {
  fleet = new Fleet()
})

afterEach(async () => {
  await Promise.all(nodes.splice(0).map((node) => node.kill('SIGKILL')))
  await fleet.close()
})

/** Forms a cluster of three nodes. Returns a function that calls the first one as admin. */
async function form(): Promise<{
  readonly admin: string
  readonly ask: (at: Process, line: string, body?: unknown) => Promise<Answer>
}> {
  const founding = await makeFoundingToken()
  const ports = await Promise.all(Array.from({ length: 6 }, freePort))
  const peers = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`)
  for (const [at, peer] of peers.entries()) {
    const name = `n${at + 1}`
    const api = `127.0.0.1:${ports[at + 3]}`
    const dataDir = join(fleet.dir, name)
    const args = ['server', 'start', '--name', name, '--data-dir', dataDir, '--api', api]
    args.push('--peer', peer, '--join', peers.join(), '--expect', '3', '--join-token', founding)
    args.push('--election', `${ELECTION_MS}ms`)
    const node = new Process(name, `https://${api}`, dataDir, args)
    nodes.push(node)
    node.start()
  }
  const admin = await eventually(
    'the first admin’s token',
    () => nodes.flatMap(({ output }) => TOKEN.exec(output)?.[1] ?? [])[0],
  )
  const ca = await readFile(join(nodes[0]?.dataDir ?? '', 'tls/authority.crt'), 'utf8')
  const ask = (at: Process, line: string, body?: unknown): Promise<Answer> => {
    const [method = '', path = ''] = line.split(' ')
    return call(`${at.url}${path}`, { ca, method, body, token: admin })
  }
  return { admin, ask }
}

test('two hundred hostile connections neither unseat the leader nor fail the writes of others', async () => {
  const { admin, ask } = await form()
  const [first] = nodes
  if (first === undefined) throw new Error('there are nodes')
  const cluster = async (): Promise<Record<string, unknown>> =>
    (await ask(first, 'GET /v1/cluster')).body
  const before = await eventually('three voters and a leader', async () => {
    const body = await cluster()
    const voters = (body['members'] as { role: string }[]).filter(({ role }) => role === 'voter')
    return voters.length === 3 && body['leader'] !== null ? body : null
  })
  const leader = nodes.find(({ name }) => name === before['leader'])
  const other = nodes.find(({ name }) => name !== before['leader'])
  if (leader === undefined || other === undefined) throw new Error('one leads, and others do not')

  const program = fileURLToPath(new URL('./hostile-crowd.ts', import.meta.url))
  const crowd = spawn(process.execPath, [program, new URL(leader.url).host, admin])
  // The clients get a lower priority, because their own processor time is not the effect under test.
  setPriority(crowd.pid ?? 0, constants.priority.PRIORITY_BELOW_NORMAL)
  try {
    let said = '{}'
    crowd.stdout.on('data', (text) => {
      said = String(text)
    })
    const haveAllBegun = () => (Object.keys(JSON.parse(said) as object).length === 4 ? true : null)
    await eventually('each way was tried', haveAllBegun)
    const statuses: number[] = []
    for (let at = 0; at < WRITES; at++) {
      const spec = {
        routes: [{ path: `/${at}` }],
        upstream: { targets: [{ url: 'http://127.0.0.1:9' }] },
      }
      const answer = await ask(at % 2 === 0 ? leader : other, `PUT /v1/apis/a-${at}`, { spec })
      statuses.push(answer.status)
    }
    expect(statuses).toEqual(statuses.map(() => 201))
  } finally {
    crowd.kill('SIGKILL')
  }
  const { leader: name, term } = await cluster()
  expect({ name, term }).toEqual({ name: before['leader'], term: before['term'] })
})
