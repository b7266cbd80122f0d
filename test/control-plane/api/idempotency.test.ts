// Goal: an Idempotency-Key belongs to its caller, whichever node receives the request.
// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Reply } from '../../conformance/api-client.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { addToken, callAs } from '../../nodes/tokens.ts'
import { tryPut } from '../../kit/put.ts'

let running: Cluster
beforeEach(async () => {
  running = await startCluster(2, { auth: 'on' })
})
afterEach(() => running.close())

const HEADERS = { 'idempotency-key': 'deploy-1' }

function createKey(token: string, at: number, consumer: string): Promise<Reply> {
  const line = `POST /v1/consumers/${consumer}/keys`
  return callAs(token, running.url(at), line, { headers: HEADERS, json: {} })
}

test('two callers may use the same key, and each gets its own result through another node', async () => {
  const alice = await addToken(running, 'alice', { role: 'editor' })
  const bob = await addToken(running, 'bob', { role: 'editor' })
  const first = await tryPut(running.url(0), 'consumers/a', {}, { token: alice, headers: HEADERS })
  const second = await tryPut(running.url(1), 'consumers/b', {}, { token: bob, headers: HEADERS })
  expect([first.status, second.status]).toEqual([201, 201])
  const { revision } = running.node(0).state
  expect(
    (await tryPut(running.url(1), 'consumers/a', {}, { token: alice, headers: HEADERS })).body,
  ).toEqual(first.body)
  expect(
    (await tryPut(running.url(0), 'consumers/b', {}, { token: bob, headers: HEADERS })).body,
  ).toEqual(second.body)
  expect(running.node(0).state.revision).toBe(revision)
  expect(
    (await tryPut(running.url(1), 'consumers/b', {}, { token: alice, headers: HEADERS })).body,
  ).toMatchObject({
    code: 'IDEMPOTENCY_KEY_REUSED',
    detail: expect.stringContaining('"deploy-1"') as string,
  })
})

test('a caller that repeats the exact request of another caller gets a key of its own', async () => {
  const alice = await addToken(running, 'alice', { role: 'editor' })
  const bob = await addToken(running, 'bob', { role: 'editor' })
  await callAs(alice, running.url(0), 'PUT /v1/consumers/c', { json: { spec: {} } })
  const first = await createKey(alice, 0, 'c')
  const second = await createKey(bob, 1, 'c')
  expect([first.status, second.status]).toEqual([201, 201])
  expect(second.body.secret).not.toBe(first.body.secret)
  expect((await createKey(alice, 1, 'c')).body.code).toBe('SECRET_SHOWN_ONCE')
})
