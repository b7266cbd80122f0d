import { expect, test } from 'vitest'
import { testPlugin } from 'raftway/testing'
import deprecation from './plugin.ts'

const PAST = '2020-01-01T00:00:00Z'
const FUTURE = '2999-01-01T00:00:00Z'

test('responses report when the API was deprecated, and its sunset date', async () => {
  const link = 'https://example.com/v2'
  await using gateway = await testPlugin(deprecation, { since: PAST, sunset: FUTURE, link })
  const { status, head } = await gateway.get()
  expect(status).toBe(200)
  expect(head).toContain('\r\nDeprecation: @1577836800\r\n')
  expect(head).toContain('\r\nSunset: Tue, 01 Jan 2999 00:00:00 GMT\r\n')
  expect(head).toContain('\r\nLink: <https://example.com/v2>; rel="deprecation"\r\n')
})

test('after its sunset date an API is served, or refused if the definition says so', async () => {
  await using served = await testPlugin(deprecation, { sunset: PAST })
  expect((await served.get()).status).toBe(200)
  await using refused = await testPlugin(deprecation, { sunset: PAST, refuse: true })
  const response = await refused.get()
  expect(response).toMatchObject({ status: 410, code: 'GONE' })
  expect(response.head).toContain('\r\nSunset: Wed, 01 Jan 2020 00:00:00 GMT\r\n')
  expect(refused.target.requests).toEqual([])
  await using notYet = await testPlugin(deprecation, { sunset: FUTURE, refuse: true })
  expect((await notYet.get()).status).toBe(200)
})
