// Goal: a secret can be written but never read. Its redacted form can be written back. The rule does not know that
// failing rows print their input.
// @module-tag slow
/* oxlint-disable vitest/valid-expect */
import '../../kit/test-plugins.ts'
import { randomBytes } from 'node:crypto'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import {
  openSecret,
  readSealKeys,
  sealSecret,
  type SealKey,
} from '#shared/definitions/secrets/seal.ts'
import { call, TestWatch } from '../../conformance/api-client.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { ready } from '../../nodes/node.ts'
import { putApi } from '../../nodes/support.ts'
import { tryPut } from '../../kit/put.ts'

const SECRET = 'hunter2-is-the-secret'
const OLD_KEY = freshKey()
const NEW_KEY = freshKey()

function freshKey(): SealKey {
  const read = readSealKeys(randomBytes(32).toString('hex'))
  const [key] = read.ok ? read.keys : []
  if (key === undefined) throw new Error('no key')
  return key
}

let running: Cluster
beforeEach(async () => {
  running = await startCluster(2, { sealKeys: [OLD_KEY] })
})
afterEach(() => running.close())

/** The sealed text in the state of a node. */
function sealedOf(name = 'db', at = 0): string {
  const definition = running.node(at).state.get('Secret', name)
  const value = definition?.kind === 'Secret' ? definition.spec.value : null
  if (value === null || typeof value !== 'object' || !('sealed' in value)) {
    throw new Error(`not sealed: ${JSON.stringify(value)}`)
  }
  return value.sealed
}

function place(name = 'db'): { kind: string; name: string; path: string } {
  return { kind: 'Secret', name, path: 'spec.value' }
}

function operation(value: unknown, more: object = {}): object {
  return { op: 'put', kind: 'Secret', name: 'db', spec: { value }, ...more }
}

describe('a secret', () => {
  test('an API whose target may not get the Secret of its headers is refused, with the entry for `hosts`', async () => {
    const hosts = ['10.0.0.7']
    const secret = { json: { spec: { value: SECRET, hosts } } }
    expect((await call(running.url(0), 'PUT /v1/secrets/db', secret)).status).toBe(201)
    const headers = { request: { set: { 'X-Key': '{{secret.db}}' } } }
    const spec = {
      routes: [{ path: '/' }],
      upstream: 'http://10.0.0.7:9000',
      plugins: { 'test-headers': headers },
    }
    const refused = await call(running.url(1), 'PUT /v1/apis/shop', { json: { spec } })
    expect(refused.status).toBe(403)
    expect(refused.text).toContain('add \\"http://10.0.0.7:9000\\" to `hosts` of the Secret')
    const inner = { internal: true, routes: [{ path: '/' }], upstream: 'http://10.0.0.7:9000' }
    await call(running.url(0), 'PUT /v1/apis/inner', { json: { spec: inner } })
    const calling = { json: { spec: { ...spec, upstream: { api: 'inner' } } } }
    const onTheWay = await call(running.url(0), 'PUT /v1/apis/shop', calling)
    expect(onTheWay.text).toContain('reference it in `headers` of the internal API')
  })

  test('a secret is sealed before it is proposed, and redacted in every response', async () => {
    const watch = await TestWatch.open(running.url(1))
    const created = await tryPut(running.url(1), 'secrets/db', { value: SECRET })
    expect(created.status, created.text).toBe(201)
    const { redacted } = created.body.spec.value
    expect(redacted).toMatch(/^[0-9a-f]{32}$/)
    expect(running.node(0).raftLogText()).toContain(sealedOf())
    expect(running.node(0).raftLogText()).not.toContain(SECRET)
    expect(openSecret([OLD_KEY], place(), sealedOf())).toEqual({ ok: true, value: SECRET })
    const change = await watch.nextOf('change')
    expect(change.changes[0].definition).toEqual(created.body)
    const shown: string[] = [created.text, JSON.stringify(change)]
    for (const line of [
      'GET /v1/secrets/db',
      'GET /v1/secrets',
      'GET /v1/config',
      'GET /v1/diff?from=0',
      'GET /v1/history',
      'GET /v1/explain?url=/',
    ]) {
      const reply = await call(running.url(0), line)
      expect(reply.status, line).toBe(200)
      shown.push(reply.text)
    }
    const fresh = await TestWatch.open(running.url(0))
    shown.push(JSON.stringify(await fresh.nextOf('definition')))
    const replayed = await TestWatch.open(running.url(0), '?from=0')
    shown.push(JSON.stringify(await replayed.nextOf('change')))
    for (const text of shown) {
      expect(text).not.toContain(SECRET)
      expect(text).not.toContain(sealedOf())
    }
    expect(shown.filter((text) => text.includes(redacted)).length).toBeGreaterThanOrEqual(7)
    for (const each of [watch, fresh, replayed]) each.close()
  })

  test('gateways receive the sealed secret, and the value under the key of their watch', async () => {
    const live = await TestWatch.open(running.url(1), '?gateway=gw1')
    await live.nextOf('snapshot-end')
    await tryPut(running.url(1), 'secrets/db', { value: SECRET })
    const plugins = { 'test-headers': { request: { set: { 'x-db': '{{secret.db}}' } } } }
    await putApi(running.url(1), 'shop', 'http://127.0.0.1:9', { plugins })
    const late = await TestWatch.open(running.url(1), '?gateway=gw2')
    const lines = [await live.nextOf('change'), await late.nextOf('snapshot-end')]
    expect(lines[0].hash).toBe(running.node(1).state.hash)
    expect(lines[1].hash).toBe(running.node(1).state.hash)
    for (const watch of [live, late]) {
      expect(JSON.stringify(watch.lines)).toContain(
        `"value":{"sealed":"${sealedOf()}","resealed":"`,
      )
      expect(JSON.stringify(watch.lines)).not.toContain(SECRET)
      watch.close()
    }
  })

  test('writing the same secret again stores the same bytes', async () => {
    await tryPut(running.url(1), 'secrets/db', { value: SECRET })
    const first = sealedOf()
    await tryPut(running.url(1), 'secrets/db', { value: SECRET })
    expect(sealedOf()).toBe(first)
    const headers = { 'idempotency-key': 'same' }
    const json = { operations: [operation(SECRET)] }
    const one = await call(running.url(0), 'POST /v1/transactions', { json, headers })
    const two = await call(running.url(1), 'POST /v1/transactions', { json, headers })
    expect(two.body).toEqual(one.body)
  })

  test('an unchanged secret with `ifChanged` is skipped, and a retry is not a conflict', async () => {
    await tryPut(running.url(1), 'secrets/db', { value: SECRET })
    const { revision } = running.node(0).state
    const json = { operations: [operation(SECRET, { ifChanged: true })] }
    const same = await call(running.url(1), 'POST /v1/transactions', { json })
    expect(same.body).toMatchObject({ revision, results: [], unchanged: true })
    const headers = { 'idempotency-key': 'changes' }
    const other = { operations: [operation('another', { ifChanged: true })] }
    const first = await call(running.url(0), 'POST /v1/transactions', { json: other, headers })
    expect(first.body.results).toHaveLength(1)
    const repeat = await call(running.url(1), 'POST /v1/transactions', { json: other, headers })
    expect(repeat.body).toEqual(first.body)
  })

  test('an exported secret can be written back, and an outdated export is refused with the path', async () => {
    await tryPut(running.url(1), 'secrets/db', { value: SECRET })
    const exported = await call(running.url(1), 'GET /v1/config')
    const before = sealedOf()
    const back = await call(running.url(1), 'PUT /v1/config', {
      json: { definitions: exported.body.definitions },
    })
    expect(back.body.unchanged).toBe(true)
    const single = await tryPut(running.url(1), 'secrets/db', {
      value: exported.body.definitions[0].spec.value,
    })
    expect(single.status, single.text).toBe(200)
    expect(sealedOf()).toBe(before)
    await tryPut(running.url(1), 'secrets/db', { value: 'another value' })
    for (const [line, json, path] of [
      ['PUT /v1/secrets/db', { spec: exported.body.definitions[0].spec }, 'spec.value'],
      [
        'POST /v1/transactions',
        { operations: [operation(exported.body.definitions[0].spec.value)] },
        'operations.0.spec.value',
      ],
      ['PUT /v1/config', { definitions: exported.body.definitions }, 'definitions.0.spec.value'],
    ] as const) {
      const stale = await call(running.url(1), line, { json })
      expect(stale.body, stale.text).toMatchObject({ code: 'INVALID_DEFINITION' })
      expect(stale.body.issues[0].path).toBe(path)
    }
    const elsewhere = await tryPut(running.url(1), 'secrets/copy', {
      value: exported.body.definitions[0].spec.value,
    })
    expect(elsewhere.body.code).toBe('INVALID_DEFINITION')
  })

  test('a sealed secret is accepted only at its original path', async () => {
    const own = sealSecret(OLD_KEY, place(), SECRET)
    expect((await tryPut(running.url(1), 'secrets/db', { value: { sealed: own } })).status).toBe(
      201,
    )
    expect(sealedOf()).toBe(own)
    const moved = await tryPut(running.url(1), 'secrets/thief', { value: { sealed: own } })
    expect(moved.body).toMatchObject({ code: 'INVALID_DEFINITION' })
    expect(moved.body.issues[0].path).toBe('spec.value')
    const foreign = await tryPut(running.url(1), 'secrets/db', {
      value: { sealed: sealSecret(NEW_KEY, place(), SECRET) },
    })
    expect(foreign.body).toMatchObject({ status: 422, code: 'SEAL_KEY_MISSING' })
    expect(foreign.body.detail).toContain(NEW_KEY.id)
  })

  test('an invalid body is not echoed in the response', async () => {
    const bodies: readonly [string, string][] = [
      ['application/json', `{"spec":{"value":"${SECRET}"`],
      ['application/json', `{"spec":{"value":{"${SECRET}":1}}}`],
      ['application/json', `{"spec":{"value":"${SECRET}","value2":1}}`],
      ['application/json', `{"spec":{"value":["${SECRET}"]}}`],
      ['application/yaml', `spec:\n  value: |${SECRET}\n`],
      ['application/yaml', `spec:\n  value: *${SECRET}\n`],
      ['application/yaml', `spec:\n    value: x\n   ${SECRET}\n`],
      ['application/yaml', `spec:\n  value: "\\u12${SECRET}"\n`],
    ]
    for (const [type, text] of bodies) {
      const headers = { 'content-type': type }
      const reply = await call(running.url(0), 'PUT /v1/secrets/db', { text, headers })
      expect([400, 422], text).toContain(reply.status)
      expect(reply.text).not.toContain(SECRET.slice(0, 4))
    }
    for (const wrong of [{ [SECRET]: 1 }, [SECRET], { sealed: SECRET }, { redacted: SECRET }]) {
      for (const [line, spec] of [
        ['PUT /v1/secrets/db', { value: wrong }],
        ['PUT /v1/certificates/c', { certificate: 'x', key: wrong }],
        ['PUT /v1/consumers/c', { credentials: { hmac: [{ keyId: 'k', secret: wrong }] } }],
      ] as const) {
        const reply = await call(running.url(0), line, { json: { spec } })
        expect(reply.status, reply.text).toBe(422)
        expect(reply.text).not.toContain(SECRET.slice(0, 4))
      }
    }
  })
})

describe('without a key', () => {
  test('without a seal key, definitions with secrets are refused with the reason, and others are accepted', async () => {
    const bare = await startCluster(1)
    const reply = await call(bare.url(0), 'PUT /v1/secrets/db', { json: { spec: { value: 'x' } } })
    expect(reply.body).toMatchObject({
      status: 422,
      code: 'SEAL_KEY_MISSING',
      issues: [{ path: 'spec.value', message: expect.stringContaining('--seal-key') as string }],
    })
    expect((await call(bare.url(0), 'POST /v1/reseal')).body.code).toBe('SEAL_KEY_MISSING')
    const json = { spec: { targets: [{ url: 'http://127.0.0.1:9001' }] } }
    expect((await call(bare.url(0), 'PUT /v1/upstreams/u', { json })).status).toBe(201)
    await bare.close()
  })
})

describe('a new key', () => {
  test('resealing writes all secrets in one revision, and the old key is not needed afterwards', async () => {
    await running.close()
    running = await startCluster(2, { sealKeys: [NEW_KEY, OLD_KEY] })
    for (const name of ['a', 'b']) {
      await tryPut(running.url(0), `secrets/${name}`, {
        value: { sealed: sealSecret(OLD_KEY, place(name), `value of ${name}`) },
      })
    }
    await tryPut(running.url(0), 'secrets/c', { value: 'new already' })
    const untouched = sealedOf('c')
    const dry = await call(running.url(1), 'POST /v1/reseal?dryRun=true')
    expect(dry.body.results).toHaveLength(2)
    const done = await call(running.url(1), 'POST /v1/reseal')
    expect(done.body).toMatchObject({ keyId: NEW_KEY.id, unchanged: false })
    expect(done.body.results).toHaveLength(2)
    for (const name of ['a', 'b']) {
      const opened = openSecret([NEW_KEY], place(name), sealedOf(name))
      expect(opened).toEqual({ ok: true, value: `value of ${name}` })
    }
    expect(sealedOf('c')).toBe(untouched)
    const again = await call(running.url(0), 'POST /v1/reseal')
    expect(again.body).toMatchObject({ unchanged: true, results: [] })
    const { body } = await call(running.url(0), 'GET /v1/history?limit=1')
    expect(body.items[0].message).toContain(NEW_KEY.id)
  })

  test('resealing without the old key changes nothing, and names the missing key', async () => {
    await running.close()
    running = await startCluster(1, { sealKeys: [OLD_KEY] })
    await tryPut(running.url(0), 'secrets/db', { value: SECRET })
    await running.node(0).stop()
    await ready(await running.node(0).start({ sealKeys: [NEW_KEY] }))
    const reply = await call(running.url(0), 'POST /v1/reseal')
    expect(reply.body).toMatchObject({ code: 'SEAL_KEY_MISSING' })
    expect(reply.body.detail).toContain(OLD_KEY.id)
  })
})
