// Goal: operators can manage callers without a command line. Method: a real cluster with a gateway, and a real browser.
// @module-tag browser
import { request } from 'undici'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Fleet } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'
import { put } from '#test/kit/put.ts'
import { errorsOf, expectAccessible, expectFits, shoot, useBrowser } from './support/browser.ts'

const browser = useBrowser()
let fleet: Fleet
let node = ''
let traffic = ''

beforeAll(async () => {
  fleet = new Fleet()
  await fleet.form(1)
  node = fleet.nodes[0]!.url
  ;({ traffic } = await fleet.gateway())
  await fleet.connected(1)
  await put(node, 'plans/gold?wait=applied', {
    limits: [{ name: 'burst', limit: 100, window: '1m' }],
    quotas: [{ name: 'monthly', limit: 10, period: 'month' }],
  })
  await put(node, 'apis/shop?wait=applied', {
    routes: [{ path: '/shop/' }],
    plugins: { 'key-auth': {}, reply: { status: 200, body: 'welcome' } },
  })
})

afterAll(async () => {
  await fleet.close()
})

describe('Consumers', needs('chromium'), () => {
  test('a new Consumer gets a key immediately, which works until it is revoked', async () => {
    const page = await browser.open(`${node}/console/#/consumers`)
    const errors = errorsOf(page)
    await page.getByText('Add one to create its first API key').waitFor()
    await page.getByRole('link', { name: 'Add a Consumer' }).click()
    await page.getByLabel('Name').fill('billing')
    await page.getByLabel('Plan', { exact: true }).selectOption('gold')
    await expectAccessible(page)
    await page.getByRole('button', { name: 'Add the Consumer and create a key' }).click()
    const dialog = page.getByRole('dialog')
    const key = await dialog.locator('code').first().innerText()
    await expectAccessible(page)
    await shoot(page, 'new-key')
    expect(await statusWith(key)).toBe(200)
    await dialog.getByRole('button', { name: 'I have stored it' }).click()
    await page.getByRole('heading', { level: 1, name: 'billing' }).waitFor()
    await page.getByRole('row', { name: 'All APIs 10 per month 1 ' }).waitFor()
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'consumer')
    expect(await page.content()).not.toContain(key)

    await page.getByRole('button', { name: 'Rotate first' }).click()
    await page.getByLabel('The old key').selectOption('Stops working immediately')
    await page.getByRole('button', { name: 'Rotate', exact: true }).click()
    const next = await dialog.locator('code').first().innerText()
    expect([await statusWith(key), await statusWith(next)]).toEqual([401, 200])
    await dialog.getByRole('button', { name: 'I have stored it' }).click()

    await page.getByRole('button', { name: 'Disable' }).click()
    await dialog.getByRole('button', { name: 'Disable' }).click()
    await page.getByRole('button', { name: 'Enable' }).waitFor()
    expect(await statusWith(next)).toBe(403)
    expect(errors).toEqual([])
  })

  test('a duplicate name is reported, and the search finds labels and keys', async () => {
    await put(
      node,
      'consumers/acme?wait=applied',
      { roles: ['buyer'] },
      { labels: { team: 'sales' } },
    )
    const page = await browser.open(`${node}/console/#/consumers/+new`)
    await page.getByLabel('Name').fill('acme')
    await page.getByRole('button', { name: 'Add the Consumer and create a key' }).click()
    await page.getByRole('alert').getByText('The Consumer “acme” already').waitFor()
    await page.getByRole('link', { name: 'Consumers', exact: true }).first().click()
    await page.getByLabel('Search Consumers').fill('team:sales buyer')
    await page.getByRole('link', { name: 'acme' }).waitFor()
    expect(await page.getByRole('row').count()).toBe(2)
    expect(page.url()).toContain('q=team')
    await expectFits(page)
    await shoot(page, 'consumers')
  })
})

async function statusWith(key: string): Promise<number> {
  const { statusCode, body } = await request(`${traffic}/shop/`, { headers: { 'x-api-key': key } })
  await body.dump()
  return statusCode
}
