// Goal: a gateway reports on the connection of its watch, under its own name only. Method: real APIs of nodes without
// consensus, and a raw connection.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { once } from 'node:events'
import { connect } from 'node:net'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { LINK_LINE_BYTES_MAX } from '#shared/base/bounds.ts'
import { LINK_PROTOCOL } from '#shared/protocols/link-protocol.ts'
import { apiSpec, type Line } from '#test/conformance/api-client.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { AUTHENTICATING_API } from '#test/shared/routing/group-indexes.ts'
import { until } from '#test/kit/until.ts'

const WAIT_MS = 20_000

let running: Cluster
let token: string

beforeEach(async () => {
  running = await startCluster(2, { auth: 'on' })
  token = await addToken(running, 'edge', { role: 'gateway', names: ['edge-*'] })
})

afterEach(() => running.close())

/** Requests an upgrade from the follower. */
async function openLink(query: string, { protocol = LINK_PROTOCOL, bearer = token } = {}) {
  const port = Number(new URL(running.url(1)).port)
  const socket = connect({ port, host: '127.0.0.1' }).on('error', () => {})
  onTestFinished(() => void socket.destroy())
  let text = ''
  socket.on('data', (data) => (text += data.toString()))
  socket.write(
    `GET /v1/watch${query} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer ${bearer}\r\n` +
      `Connection: Upgrade\r\nUpgrade: ${protocol}\r\n\r\n`,
  )
  await until(() => text.includes('\r\n\r\n'))
  const lines = (): Line[] =>
    text
      .split('\n')
      .slice(0, -1)
      .filter((line) => line.startsWith('{'))
      .map((line) => JSON.parse(line))
  return {
    socket,
    status: Number(text.slice(9, 12)),
    lines,
    send: (line: object) => socket.write(`${JSON.stringify(line)}\n`),
    async line(isWanted: (line: Line) => boolean): Promise<Line> {
      await until(() => lines().some(isWanted))
      return lines().find(isWanted)
    },
  }
}

function reportOf({ revision, hash }: Line): object {
  return { revision, hash, version: '7', routes: 0, http: '0.0.0.0:80', quarantined: [] }
}

async function listed(at: number): Promise<readonly Line[]> {
  return (await callAs(running.adminToken, running.url(at), 'GET /v1/gateways')).body.items
}

test('one short line without a response ends the wait of a write on another node', async () => {
  const link = await openLink('?gateway=edge-1')
  expect(link.status).toBe(101)
  const snapshot = await link.line(({ type }) => type === 'snapshot-end')
  link.send({ link: 'report', id: 1, body: reportOf(snapshot) })
  const response = await link.line(({ id }) => id === 1)
  expect(response).toMatchObject({ status: 200, body: { gateways: expect.any(Number) } })
  const put = `PUT /v1/apis/pets?wait=applied&timeoutMs=${WAIT_MS}`
  const written = callAs(running.adminToken, running.url(0), put, {
    json: { spec: apiSpec('pets') },
  })
  const { revision, hash } = await link.line(({ type }) => type === 'change')
  link.send({ link: 'applied', body: { revision, hash, routes: 1 } })
  expect((await written).body.rollout).toEqual({ revision, gateways: 1, applied: 1, behind: [] })
  const item = { name: 'edge-1', revision, routes: 1, version: '7', http: '127.0.0.1:80' }
  for (const at of [0, 1]) expect(await listed(at)).toMatchObject([item])
  expect(link.lines().filter((line) => 'link' in line)).toEqual([response])
})

test('a link needs the rights of a watch under that name', async () => {
  const viewer = await addToken(running, 'viewer', { role: 'viewer' })
  expect((await openLink('?gateway=core-1')).status).toBe(403)
  expect((await openLink('?gateway=edge-1', { bearer: viewer })).status).toBe(403)
  expect((await openLink('?gateway=edge-1', { bearer: 'none' })).status).toBe(401)
  expect((await openLink('?gateway=edge-1&from=soon')).status).toBe(400)
  expect(await listed(1)).toEqual([])
})

test('other upgrades, and watches without a gateway, get a plain watch', async () => {
  expect((await openLink('?gateway=edge-1', { protocol: 'h2c' })).status).toBe(200)
  expect((await openLink('?from=0')).status).toBe(200)
})

test('messages from a gateway whose token is gone are ignored', async () => {
  const link = await openLink('?gateway=edge-1')
  const snapshot = await link.line(({ type }) => type === 'snapshot-end')
  link.socket.allowHalfOpen = true
  await callAs(running.adminToken, running.url(0), 'DELETE /v1/tokens/edge')
  expect(await link.line(({ type }) => type === 'closed')).toMatchObject({
    code: 'UNAUTHENTICATED',
  })
  link.send({ link: 'report', id: 1, body: reportOf(snapshot) })
  link.socket.end()
  await once(link.socket, 'close')
  await until(async () => (await listed(1))[0].connected === false)
  expect(await listed(1)).toMatchObject([{ name: 'edge-1', revision: null }])
})

test('an invalid call is rejected with its path, unknown lines are skipped, and the watch continues', async () => {
  const link = await openLink('?gateway=edge-1')
  const snapshot = await link.line(({ type }) => type === 'snapshot-end')
  link.send({ link: 'report', id: 1, body: { ...reportOf(snapshot), name: 'edge-2' } })
  link.send({ link: 'of-a-later-release', body: {} })
  link.send({ link: 'counts', body: { counts: [[1]] } })
  link.send({ link: 'of-a-later-release', id: 2, body: {} })
  link.send({ link: 'report', id: 3, body: reportOf(snapshot) })
  const [bad, unknown, good] = await Promise.all(
    [1, 2, 3].map((wanted) => link.line(({ id }) => id === wanted)),
  )
  expect(bad).toMatchObject({ status: 400, body: { issues: [{ path: 'name' }] } })
  expect([unknown.status, good.status]).toEqual([404, 200])
})

test.each([
  ['no JSON', 'hello\n', 'MALFORMED_BODY'],
  ['bad progress', '{"link":"applied","body":{}}\n', 'INVALID_REQUEST'],
  [
    'progress before any report',
    `{"link":"applied","body":{"revision":1,"hash":"${'a'.repeat(64)}"}}\n`,
    'INVALID_REQUEST',
  ],
  ['too many bytes', ' '.repeat(LINK_LINE_BYTES_MAX + 1), 'BODY_TOO_LARGE'],
])('a line with %s ends the watch with the reason', async (_, text, code) => {
  const link = await openLink('?gateway=edge-1')
  link.socket.write(text)
  expect(await link.line(({ type }) => type === 'closed')).toMatchObject({ code })
})

test('a link that sends thousands of lines at once does not hold up another link', async () => {
  const [busy, other] = [await openLink('?gateway=edge-1'), await openLink('?gateway=edge-1')]
  const report = reportOf(await busy.line(({ type }) => type === 'snapshot-end'))
  // All of it fits into one read of the node.
  const bad = '{"link":"report","id":1}\n'.repeat(2_400)
  const last = JSON.stringify({ link: 'report', id: 2, body: { ...report, version: 'last' } })
  busy.socket.write(`${bad}${last}\n`)
  await once(busy.socket, 'data')
  other.send({ link: 'report', id: 2, body: { ...report, version: 'between' } })
  for (const link of [other, busy]) await link.line(({ id }) => id === 2)
  expect(await listed(1)).toMatchObject([{ version: 'last' }])
  expect(busy.lines().filter(({ id }) => id === 1)).toHaveLength(2_400)
})

test('usage on the link of a follower is counted by the leader, once', async () => {
  await callAs(running.adminToken, running.url(0), 'PUT /v1/consumers/eve', {
    json: { spec: { quotas: [{ name: 'calls', limit: 9, period: 'forever' }] } },
  })
  await callAs(running.adminToken, running.url(0), 'PUT /v1/apis/shop', {
    json: { spec: { ...AUTHENTICATING_API.spec, upstream: 'http://127.0.0.1:9' } },
  })
  await running.settled()
  const link = await openLink('?gateway=edge-1')
  const counts = [
    { consumer: 'eve', quota: 'calls', used: 3, startMs: 0, periodMs: Number.MAX_SAFE_INTEGER },
  ]
  for (const id of [1, 2]) {
    link.send({ link: 'usage', id, body: { source: 'process-1', sequence: 1, counts } })
    const { body } = await link.line((line) => line.id === id)
    expect(body).toEqual({ totals: [{ consumer: 'eve', quota: 'calls', startMs: 0, used: 3 }] })
  }
})
