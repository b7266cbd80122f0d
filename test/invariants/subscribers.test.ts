// Goal: a team gets no records, events or Secrets of others through a Sink or a Webhook.
// @module-tag slow
import { expect, test } from 'vitest'
import { startTeams } from '../nodes/team-cluster.ts'

const url = 'http://127.0.0.1:9'
const events = ['auth-failed']
const sink = (spec: object = {}) => ({
  kind: 'Sink',
  name: 'log',
  spec: { http: { url }, ...spec },
})
const hook = (spec: object = {}) => ({
  kind: 'Webhook',
  name: 'log',
  spec: { url, events, ...spec },
})

test('a team cannot subscribe to the APIs of others, or to events of the cluster', async () => {
  const { a, b } = await startTeams()
  await a.put(a.api('shop'))
  await b.put(b.api('payroll'))
  for (const [definition, path] of [
    [sink({ only: { apis: ['shop', 'payroll'] } }), 'spec.only.apis.1'],
    [hook({ apis: ['shop', 'payroll'] }), 'spec.apis.1'],
    [hook({ apis: ['later'] }), 'spec.apis.0'],
    [hook({ events: [...events, 'quota'] }), 'spec.events.1'],
  ] as const)
    expect((await a.write(definition)).body).toMatchObject({
      status: 422,
      issues: [{ path: `operations.0.${path}` }],
    })
})

test('a Sink or Webhook reaches only the groups with APIs of its team, and so does its Secret', async () => {
  const { a, b, put, received } = await startTeams()
  const authorization = { secret: 'token' }
  await a.put(
    a.api('shop'),
    { kind: 'Secret', name: 'token', spec: { value: 'v' } },
    sink({ http: { url, authorization } }),
    hook(),
  )
  await b.put(b.api('payroll'))
  await put({ ...sink(), name: 'all' })
  expect(await received('a')).toEqual([
    'Api/shop',
    'Secret/token',
    'Sink/all',
    'Sink/log',
    'Webhook/log',
  ])
  expect(await received('b')).toEqual(['Api/payroll', 'Sink/all'])
})

test("a Sink or Webhook does not follow the name of a deleted API to another team's", async () => {
  const { a, b, received } = await startTeams()
  await a.put(a.api('shop'), sink({ only: { apis: ['shop'] } }), hook({ apis: ['shop'] }))
  expect((await a.call('DELETE /v1/apis/shop')).status).toBe(200)
  await b.put(b.api('shop'))
  expect(await received('b')).toEqual(['Api/shop'])
})
