import { expect, test } from 'vitest'
import { pluginBench } from '../../gateway/support/plugin-bench.ts'

const PAST = '2020-01-01T00:00:00Z'
const FUTURE = '2999-01-01T00:00:00Z'

test('responses report when the API was deprecated, and its sunset date', async () => {
  const link = 'https://example.com/v2'
  const bench = await pluginBench({ deprecation: { since: PAST, sunset: FUTURE, link } })
  const { status, head } = await bench.get()
  expect(status).toBe(200)
  expect(head).toContain('\r\nDeprecation: @1577836800\r\n')
  expect(head).toContain('\r\nSunset: Tue, 01 Jan 2999 00:00:00 GMT\r\n')
  expect(head).toContain('\r\nLink: <https://example.com/v2>; rel="deprecation"\r\n')
})

test('after its sunset date an API is served, or refused if the definition says so', async () => {
  const served = await pluginBench({ deprecation: { sunset: PAST } })
  expect((await served.get()).status).toBe(200)
  const refused = await pluginBench({ deprecation: { sunset: PAST, refuse: true } })
  const response = await refused.get()
  expect(response).toMatchObject({ status: 410, code: 'GONE' })
  expect(response.head).toContain('\r\nSunset: Wed, 01 Jan 2020 00:00:00 GMT\r\n')
  expect(refused.reached).toEqual([])
  const notYet = await pluginBench({ deprecation: { sunset: FUTURE, refuse: true } })
  expect((await notYet.get()).status).toBe(200)
})
