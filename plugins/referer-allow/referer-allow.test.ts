import { expect, test } from 'vitest'
import { consumer, formatRequest, testGateway, testPlugin, withKey } from 'raftway/testing'
import refererAllow from './plugin.ts'

const REFERERS = ['https://*.example.com/*', 'https://shop.example/cart']

test.each([
  ['Referer: https://app.example.com/a?b', 200],
  ['Referer: https://APP.example.com/', 200],
  ['Referer: https://shop.example/cart', 200],
  ['Referer: https://shop.example/cart/2', 403],
  ['Referer: https://example.com/', 403],
  ['Referer: http://app.example.com/', 403],
  ['Referer: https://evil.example/https://app.example.com/', 403],
  ['Origin: https://app.example.com', 200],
  ['Origin: https://shop.example', 200],
  ['Origin: https://evil.example', 403],
  ['Referer: ', 403],
  ['X-None: 1', 403],
])('%s gives %i', async (field, status) => {
  await using gateway = await testPlugin(refererAllow, { referers: REFERERS })
  const answer = await gateway.get(field)
  expect([answer.status, answer.code]).toEqual([status, status === 200 ? null : 'ACCESS_DENIED'])
})

test('a foreign page with the allowed text in its query does not pass', async () => {
  const referers = ['*.example.com/*']
  await using route = await testPlugin(refererAllow, { referers })
  const ada = consumer('ada', { ...withKey('k-ada'), allow: { referers } })
  await using caller = await testGateway({ plugins: { 'key-auth': {} }, definitions: [ada] })
  for (const gateway of [route, caller]) {
    const statuses: number[] = []
    for (const page of ['https://app.example.com/', 'https://evil.test/?.example.com/']) {
      statuses.push((await gateway.get(`Referer: ${page}`, 'X-Api-Key: k-ada')).status)
    }
    expect(statuses).toEqual([200, 403])
  }
})

test('a matching Origin makes up for a Referer that does not match', async () => {
  await using gateway = await testPlugin(refererAllow, { referers: REFERERS })
  const fields = ['Referer: https://evil.example/', 'Origin: https://app.example.com']
  expect((await gateway.get(...fields)).status).toBe(200)
  expect(formatRequest(gateway.target.requests[0])).toContain(`${fields.join('\n')}\n`)
})

test('requests without Referer and Origin can be allowed', async () => {
  await using gateway = await testPlugin(refererAllow, { referers: REFERERS, missing: 'allow' })
  expect((await gateway.get()).status).toBe(200)
  expect((await gateway.get('Referer: https://evil.example/')).status).toBe(403)
  expect((await gateway.get('Origin: null')).status).toBe(403)
})
