import { expect, test } from 'vitest'
import { formatRequest, testPlugin } from 'raftway/testing'
import botDeny from './plugin.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { compileTable } from '#shared/routing/table.ts'
import { DecisionCache } from '#sdk/util/decision-cache.ts'

const DENY = { deny: ['BadBot', { regex: '(?i)^curl/[0-6]\\.' }], allow: ['GoodBadBot'] }

test.each([
  ['Mozilla/5.0', 200],
  ['x badbot/2', 403],
  ['x GoodBadBot/2', 200],
  ['curl/6.9', 403],
  ['CURL/6.9', 403],
  ['curl/7.0', 200],
  ['a curl/6.9', 200],
  ['', 200],
])('%j gets %i, also when repeated', async (agent, status) => {
  await using gateway = await testPlugin(botDeny, DENY)
  for (let time = 0; time < 2; time++) {
    const answer = await gateway.get(`User-Agent: ${agent}`)
    expect([answer.status, answer.code]).toEqual([status, status === 200 ? null : 'BOT_DENIED'])
  }
})

test('allowed requests reach the target unchanged', async () => {
  await using gateway = await testPlugin(botDeny, DENY)
  await gateway.get('User-Agent: good/1')
  expect(formatRequest(gateway.target.requests[0])).toContain(
    'Host: shop.example\nUser-Agent: good/1\nX-Forwarded-For',
  )
})

test('the options set the status, and what happens without a User-Agent', async () => {
  await using gateway = await testPlugin(botDeny, { deny: ['x'], missing: 'deny', status: 418 })
  const answer = await gateway.get()
  expect([answer.status, answer.code]).toEqual([418, 'BOT_DENIED'])
  expect((await gateway.get('User-Agent: X')).status).toBe(418)
  expect((await gateway.get('User-Agent: y')).status).toBe(200)
})

test('a User-Agent too long for the cache is still checked', async () => {
  await using gateway = await testPlugin(botDeny, DENY)
  expect((await gateway.get(`User-Agent: ${'a'.repeat(2_000)}badbot`)).status).toBe(403)
  expect((await gateway.get(`User-Agent: ${'a'.repeat(2_000)}`)).status).toBe(200)
})

test('more User-Agents than the cache holds are still checked', async () => {
  const asked: string[] = []
  const decisions = new DecisionCache((text) => asked.push(text) > 0)
  for (let at = 0; at < 1_001; at++) decisions.of(`a${at}`)
  expect(asked).toHaveLength(1_001)
  decisions.of('a1000')
  expect(asked).toHaveLength(1_001)
  decisions.of('a0')
  expect(asked).toHaveLength(1_002)
})

test('an invalid RE2 pattern is refused with the definition, and its path is named', () => {
  const definition: Definition = {
    kind: 'Api',
    name: 'a',
    revision: 1,
    createdRevision: 1,
    spec: {
      upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
      plugins: { 'bot-deny': { deny: ['x', { regex: '(?=x)' }] } },
      routes: [{ path: '/', plugins: { cors: { origins: [{ regex: '(' }] } } }],
    },
  }
  const result = compileTable([definition])
  expect(result.ok ? [] : result.issues.map(({ path }) => path)).toEqual([
    'spec.plugins.bot-deny.deny.1.regex',
    'spec.routes.0.plugins.cors.origins.0.regex',
  ])
})
