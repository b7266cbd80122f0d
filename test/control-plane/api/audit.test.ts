// Goal: no caller avoids the audit log, neither by closing the connection early nor by pretending to be a node.
// @module-tag slow
import { connect } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { encodeCaller, type Caller } from '#control-plane/access/caller.ts'
import { SILENT, type Logger } from '#shared/base/logger.ts'
import { apiSpec, call, TestWatch } from '../../conformance/api-client.ts'
import { startRelayed, type RelayedCluster } from '../../nodes/network.ts'
import { until } from '../../kit/until.ts'

let running: RelayedCluster
let lines: Record<string, unknown>[]
async function start(auth: 'on' | 'off'): Promise<void> {
  lines = []
  const note = (fields: object): void => {
    if ('audit' in fields) lines.push({ ...fields })
  }
  const logger: Logger = { ...SILENT, info: note, warn: note }
  running = await startRelayed(2, { auth, logger })
  lines.length = 0
}
afterEach(() => running.close())

const ROOT: Caller = { via: 'token', name: 'root', role: 'admin', kinds: null, address: '10.9.9.9' }

/** Without TLS, any local user can send the headers of a node. */
const FORGED = { 'raftway-caller': encodeCaller(ROOT), 'raftway-forwarded': 'n7' }

const BY_N7 = { caller: 'token:root', vouchedBy: 'n7', vouchedFrom: '127.0.0.1' }

test('a read that another node forwarded is in the audit log', async () => {
  await start('off')
  const line = 'GET /v1/config'
  const reply = await call(running.url(0), line, { headers: FORGED })
  expect(reply.status).toBe(200)
  expect(lines).toMatchObject([{ ...BY_N7, action: line }])
})

test('a forwarded watch is in the audit log when it begins', async () => {
  await start('off')
  const watch = await TestWatch.open(running.url(0), '', FORGED)
  await watch.nextOf('snapshot-end')
  expect(lines).toMatchObject([{ ...BY_N7, action: 'GET /v1/watch' }])
  watch.close()
})

test('a forwarded request for a missing definition is in the audit log, so the first attempt of an attacker is visible', async () => {
  await start('off')
  const line = 'DELETE /v1/apis/never-there'
  const reply = await call(running.url(0), line, { headers: FORGED })
  expect(reply.status).toBe(404)
  await until(() => lines.length > 0)
  expect(lines).toMatchObject([{ ...BY_N7, status: 404 }])
})

test('a write whose client disconnects before the response is in the audit log', async () => {
  await start('on')
  // Without its only follower, the leader cannot commit.
  await running.network.hold(1)
  const { log } = running.node(0).server.store
  const before = log.lastIndex()
  const { hostname, port } = new URL(running.url(0))
  const socket = connect(Number(port), hostname)
  const body = JSON.stringify({ definitions: [{ kind: 'Api', name: 'a', spec: apiSpec('a') }] })
  const head = [
    'PUT /v1/config HTTP/1.1',
    'Host: n1',
    `Authorization: Bearer ${running.adminToken}`,
    'Content-Type: application/json',
    `Content-Length: ${Buffer.byteLength(body)}`,
  ]
  socket.write(`${head.join('\r\n')}\r\n\r\n${body}`)
  await until(() => log.lastIndex() > before)
  socket.destroy()
  await new Promise((resolve) => socket.once('close', resolve))
  // When the node has answered another request, it has seen the end of that connection.
  await call(running.url(0), 'GET /healthz')
  expect(lines).toEqual([])
  running.network.release(1)
  await until(() => lines.length > 0)
  expect(lines).toMatchObject([
    { action: 'PUT /v1/config', caller: 'token:bootstrap', status: 200, definitions: ['Api/a'] },
  ])
})
