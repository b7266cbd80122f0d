// Goal: a team with thousands of APIs finds and scrolls them as if they were ten. Method: 5,000 real ones, and the processor time that
// the page needs.
// @module-tag browser
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { call, Fleet } from '#test/processes/processes.ts'
import { normalizedMs } from '#test/processor-time.ts'
import { needs } from '#test/skips/needs.ts'
import { errorsOf, expectAccessible, shoot, useBrowser } from './support/browser.ts'

const COUNT = 5_000
const BATCH = 1_000
/** Less than one frame at 60 Hz. */
const STEP_MS_MAX = 16

const browser = useBrowser()
let fleet: Fleet
let api = ''

beforeAll(async () => {
  fleet = new Fleet()
  await fleet.form(1)
  api = fleet.nodes[0]!.url
  for (let from = 0; from < COUNT; from += BATCH) {
    const operations = Array.from({ length: BATCH }, (_, at) => {
      const name = `api-${String(from + at).padStart(4, '0')}`
      const upstream = { targets: [{ url: `http://10.0.0.${at % 250}:9000` }] }
      const labels = { team: `team-${at % 7}` }
      return {
        op: 'put',
        kind: 'Api',
        name,
        labels,
        spec: { routes: [{ path: `/${name}/` }], upstream },
      }
    })
    await call(`${api}/v1/transactions`, 'POST', { operations })
  }
})

afterAll(async () => {
  await fleet.close()
})

describe('5,000 APIs', needs('chromium'), () => {
  test('scroll smoothly, and search keeps up with typing', async () => {
    const page = await browser.open(`${api}/console/#/apis`)
    const errors = errorsOf(page)
    await page.getByText('5,000 APIs').waitFor()
    const session = await page.context().newCDPSession(page)
    await session.send('Performance.enable', { timeDomain: 'threadTicks' })
    const busyMs = async (): Promise<number> => {
      const { metrics } = await session.send('Performance.getMetrics')
      return 1_000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? Infinity)
    }
    const table = page.getByRole('region', { name: 'APIs' })
    const before = await busyMs()
    const steps = await table.evaluate(async (element) => {
      let count = 0
      for (; element.scrollTop + element.clientHeight < element.scrollHeight - 1; count++) {
        element.scrollTop += 1_000
        await new Promise(requestAnimationFrame)
      }
      return count
    })
    expect(steps).toBeGreaterThan(100)
    expect(normalizedMs((await busyMs()) - before)).toBeLessThan(steps * STEP_MS_MAX)
    await table.getByText('api-4999', { exact: true }).waitFor()
    expect(await table.getByRole('row').count()).toBeLessThan(100)
    await page.getByLabel('Search APIs').fill('team:team-3 4242')
    await page.getByText('0 of 5,000').waitFor()
    await page.getByLabel('Search APIs').fill('/api-4242/')
    await page.getByText('1 of 5,000').waitFor()
    await page.getByRole('button', { name: 'Target' }).click()
    await page.getByLabel('Search APIs').fill('')
    await table.getByText('api-0000', { exact: true }).waitFor()
    await expectAccessible(page)
    await shoot(page, 'apis-many')
    expect(errors).toEqual([])
  })

  test('let Shift+Tab reach every row after a jump', async () => {
    const page = await browser.open(`${api}/console/#/apis`)
    await page.getByText('5,000 APIs').waitFor()
    const table = page.getByRole('region', { name: 'APIs' })
    await table.evaluate((element) => (element.scrollTop = 36_000))
    await table.getByRole('link', { name: 'api-1001' }).focus()
    for (let row = 1_000; row > 975; row--) {
      await page.keyboard.press('Shift+Tab')
      const focused = await page.evaluate(async () => {
        await new Promise(requestAnimationFrame)
        return document.activeElement?.textContent
      })
      expect(focused).toBe(`api-${String(row).padStart(4, '0')}`)
    }
  })

  test('show a new API immediately', async () => {
    const page = await browser.open(`${api}/console/#/apis?q=brand-new`)
    await page.getByText('0 of 5,000').waitFor()
    const spec = { routes: [{ path: '/brand-new/' }], upstream: 'http://10.0.0.1:9000' }
    await call(`${api}/v1/apis/brand-new`, 'PUT', { spec })
    await page.getByRole('link', { name: 'brand-new' }).waitFor()
    expect(await page.getByText('1 of 5,001').count()).toBe(1)
  })
})
