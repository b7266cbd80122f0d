// Goal: no document in a definition stops a node, or delays other writes. Method: a test plugin whose compiler never ends.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { startGroups } from '#test/nodes/group-cluster.ts'
import { addToken } from '#test/nodes/tokens.ts'

const PATH = 'spec.plugins.test-document.text'

function specWith(is: string) {
  const text = JSON.stringify({ is })
  const upstream = 'http://127.0.0.1:9'
  return { routes: [{ path: '/' }], upstream, plugins: { 'test-document': { text } } }
}

test.for([
  ['loop', 'DOCUMENTS_STEP_MS_MAX'],
  ['buffers', 'DOCUMENTS_MIB_MAX'],
  ['slow rule', 'DOCUMENTS_RULES_MS_MAX'],
] as const)('a document is refused with its path and the limit: %s', async ([text, limit]) => {
  const { admin } = await startGroups()
  const { status, body } = await admin('PUT /v1/apis/a?dryRun=true', { spec: specWith(text) })
  expect([status, body.issues]).toEqual([
    422,
    [{ path: PATH, message: expect.stringContaining(`(${limit}): remove`) }],
  ])
  expect((await admin('PUT /v1/apis/a', { spec: specWith('fine') })).status).toBe(201)
})

test('every call that accepts definitions has the guard', async () => {
  const { admin } = await startGroups()
  await admin('PUT /v1/apis/a', { spec: specWith('fine') })
  const definition = { kind: 'Api', name: 'a', spec: specWith('slow rule') }
  const operations = [{ op: 'put', ...definition }]
  for (const [line, json, at] of [
    ['PATCH /v1/apis/a', { spec: { plugins: definition.spec.plugins } }, ''],
    ['POST /v1/transactions', { operations }, 'operations.0.'],
    ['POST /v1/rollouts', { operations }, 'operations.0.'],
    ['PUT /v1/config', { definitions: [definition] }, 'definitions.0.'],
  ] as const) {
    const { body } = await admin(line, json)
    expect(body.issues).toContainEqual({
      path: at + PATH,
      message: expect.stringContaining('DOCUMENTS_RULES_MS_MAX'),
    })
  }
})

test("a revocation waits for no document, and another caller's document for only one", async () => {
  const { admin, as, cluster } = await startGroups()
  const editor = as(await addToken(cluster, 'thief', { role: 'editor' }))
  const order: string[] = []
  const slow = [1, 2, 3].map(async () => {
    const { status } = await editor('PUT /v1/apis/a?dryRun=true', { spec: specWith('loop') })
    order.push(`loop ${status}`)
  })
  await Promise.race(slow)
  order.push(`revoked ${(await admin('DELETE /v1/tokens/thief')).status}`)
  order.push(`other ${(await admin('PUT /v1/apis/b', { spec: specWith('fine') })).status}`)
  await Promise.all(slow)
  expect(order).toEqual(['loop 422', 'revoked 200', 'loop 422', 'other 201', 'loop 422'])
})
