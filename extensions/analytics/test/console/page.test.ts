// Goal: drill down from a chart to the one request that failed. Method: records as gateways send them, a real node and a real browser.
// @module-tag browser
import { request } from 'undici'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { encodeRecords } from '#shared/records/codec.ts'
import { put } from '#test/kit/put.ts'
import { Fleet } from '#test/processes/processes.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { needs } from '#test/skips/needs.ts'
import {
  errorsOf,
  expectAccessible,
  expectFits,
  NARROW,
  shoot,
  useBrowser,
} from '#extensions/console/test/web/support/browser.ts'
import { putRecordedDefinitions } from '../recorded-definitions.ts'

const browser = useBrowser()
let fleet: Fleet
let node = ''

beforeAll(async () => {
  fleet = new Fleet()
  await fleet.form(1, ['--analytics', 'on'])
  node = fleet.nodes[0]!.url
  const now = Date.now()
  await putRecordedDefinitions(node, { apis: ['shop', 'news'], consumers: ['billing'] })
  const records = Array.from({ length: 600 }, (_, at) =>
    accessRecord({
      time: now - at * 5_000,
      api: at % 3 === 0 ? 'shop' : 'news',
      consumer: at % 2 === 0 ? 'billing' : null,
      credential: null,
      client: `10.0.0.${at % 12}`,
      path: at === 7 ? '/pay' : '/items',
      status: at === 7 ? 502 : 200,
      code: at === 7 ? 'UPSTREAM_UNREACHABLE' : null,
      wouldRefuse: at === 9 ? 'OVER_QUOTA' : null,
      reason: at === 7 ? 'the connection was refused' : null,
      durationMs: 5 + (at % 50),
      requestId: `request-${at}`,
      ...(at === 7 && { model: 'small', cost: 0.25 }),
    }),
  )
  const { statusCode, body } = await request(`${node}/v1/gateways/gw1/records`, {
    method: 'POST',
    headers: { 'content-type': 'application/octet-stream', 'raftway-batch': 'one' },
    body: Buffer.from(encodeRecords(records)),
  })
  await body.dump()
  if (statusCode !== 204) throw new Error(`the node refused the records: ${statusCode}`)
})

afterAll(async () => {
  await fleet.close()
})

describe('Analytics', needs('chromium'), () => {
  test('drills down from all requests to the failed one, and the link preserves the view', async () => {
    const page = await browser.open(`${node}/console/#/analytics`)
    const errors = errorsOf(page)
    await page.getByText('600 requests').waitFor()
    await page.getByRole('button', { name: 'news', exact: true }).waitFor()
    await page.locator('.u-over').first().waitFor()
    expect(await page.getByRole('main').locator('span.bad').count()).toBe(0)
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'analytics')
    await page.getByLabel('Group by').selectOption('Error code')
    await page.getByRole('button', { name: 'UPSTREAM_UNREACHABLE', exact: true }).click()
    await page.getByText(/^1 request$/).waitFor()
    const copy = await browser.open(page.url())
    await copy.getByText(/^1 request$/).waitFor()
    await copy.getByRole('link', { name: 'Show these requests' }).click()
    await copy.getByRole('link', { name: 'GET /pay' }).click()
    const record = copy.getByRole('main')
    await record.getByText('request-7', { exact: true }).waitFor()
    await record.getByText('the connection was refused').waitFor()
    await expectAccessible(copy)
    await shoot(copy, 'record')
    await record.getByRole('link', { name: 'Requests', exact: true }).click()
    await copy.getByText('would refuse: OVER_QUOTA').waitFor()
    await copy.setViewportSize(NARROW)
    await copy.getByText('the connection was refused').waitFor()
    await expectFits(copy)
    await page.getByRole('button', { name: /^Remove the filter/ }).click()
    await page.getByText('600 requests').waitFor()
    expect(errors).toEqual([])
  })

  test('draws a series for each group, with a tooltip, and the rest as one series', async () => {
    const page = await browser.open(`${node}/console/#/analytics`)
    const chart = page.getByRole('figure', { name: 'Requests per minute by API' })
    const legend = chart.getByRole('button', { name: /^Show only/ })
    await expect.poll(() => legend.allInnerTexts()).toEqual(['news', 'shop'])
    await chart.locator('.u-over').hover()
    const tooltip = () => chart.getByRole('tooltip').innerText()
    await expect.poll(tooltip).toMatch(/news\s+8\/min\s+shop\s+4\/min\s+Total\s+12\/min/)
    await legend.last().click()
    await chart.locator('.u-over').hover()
    await expect.poll(tooltip).toMatch(/:\d\d\s+shop\s+4\/min$/)
    await page.getByLabel('Group by').selectOption('Address')
    const addresses = page.getByRole('figure', { name: 'Requests per minute by address' })
    await addresses.locator('.u-over').hover()
    expect(await addresses.getByRole('tooltip').innerText()).toMatch(/Total\s+12\/min/)
    expect(await addresses.getByRole('button', { name: /^Show only/ }).count()).toBe(9)
    await addresses.getByRole('img', { name: /\(other\): latest \S+ highest [1-9]/ }).waitFor()
  })

  test('hides columns that most rows lack, and shows costs with their currency', async () => {
    const page = await browser.open(`${node}/console/#/analytics?by=client`)
    await page.getByRole('columnheader', { name: 'Errors' }).waitFor()
    const show = page.getByRole('button', { name: 'Show mostly empty columns' })
    await show.waitFor()
    expect(await page.getByRole('columnheader', { name: 'Cost' }).count()).toBe(0)
    await show.click()
    await page.getByRole('cell', { name: '0.25 USD' }).waitFor()
    await put(node, 'defaults/default', { currency: 'EUR' })
    const record = await browser.open(`${node}/console/#/requests/request-7`)
    await record.getByText('0.25 EUR').waitFor()
  })

  test('marks only the changes that concern a chart, below its data', async () => {
    const upstream = { targets: [{ url: 'http://127.0.0.1:1' }] }
    await put(node, 'upstreams/feeds', upstream)
    await put(node, 'upstreams/unused', upstream)
    await put(node, 'apis/news', { routes: [{ path: '/news' }], upstream: 'feeds' })
    await put(node, 'apis/idle', { routes: [{ path: '/idle' }], upstream: 'unused' })
    const page = await browser.open(`${node}/console/#/apis/news`)
    const chart = page.getByRole('figure', { name: 'Latency' })
    const strip = chart.getByRole('list', { name: 'Changes' })
    await expect.poll(() => strip.textContent()).toMatch(/Changed API news.*Added Upstream feeds/)
    expect(await strip.textContent()).not.toMatch(/unused|idle|shop|billing/)
    const [plot, marks] = [await chart.getByRole('img').boundingBox(), await strip.boundingBox()]
    expect(marks!.y).toBeGreaterThanOrEqual(plot!.y + plot!.height)
    await strip.getByRole('button').last().focus()
    await strip.getByRole('link', { name: /Changed API news/ }).click()
    expect(page.url()).toMatch(/#\/history\/\d+$/)
  })

  test('the review dialog shows the impact of a change, and keys show their last use', async () => {
    const spec = {
      routes: [{ path: '/items' }],
      upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
    }
    const send = async (method: 'PUT' | 'POST', path: string, json: object): Promise<void> => {
      const headers = { 'content-type': 'application/json' }
      const { body } = await request(node + path, { method, headers, body: JSON.stringify(json) })
      await body.dump()
    }
    await send('PUT', '/v1/apis/shop', { spec })
    await send('PUT', '/v1/consumers/billing', { spec: {} })
    await send('POST', '/v1/consumers/billing/keys', { name: 'spare' })
    const page = await browser.open(`${node}/console/#/apis/shop`)
    await page.getByRole('button', { name: 'Require a key' }).click()
    const impact = await page.getByRole('list', { name: 'Impact' }).innerText()
    expect(impact).toContain('would get 401')
    await expectAccessible(page)
    await shoot(page, 'impact')
    const keys = await browser.open(`${node}/console/#/consumers/billing`)
    await keys.getByRole('row', { name: 'spare' }).getByText('no record').waitFor()
  })

  test('an error in a filter is reported, and a time range can be selected', async () => {
    const page = await browser.open(`${node}/console/#/analytics`)
    await page.getByLabel('Value of the filter').fill('many')
    await page.getByRole('button', { name: 'Filter' }).click()
    await page.getByRole('alert').first().waitFor()
    await page.getByRole('button', { name: /^Remove the filter/ }).click()
    await page.getByLabel('Time').selectOption('From … to …')
    await page.getByLabel('From', { exact: true }).waitFor()
    expect(page.url()).toMatch(/from=\d{4}/)
    await page.getByRole('heading', { name: 'Requests' }).waitFor()
  })
})
