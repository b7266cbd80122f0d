// Goal: the console shows which group serves what. Method: a real cluster with gateways in two groups, and a real browser.
// @module-tag browser
import { afterAll, beforeAll, expect, test } from 'vitest'
import { call, Fleet } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'
import { errorsOf, expectAccessible, expectFits, shoot, useBrowser } from './support/browser.ts'

const browser = useBrowser()
let fleet: Fleet
let api = ''
let traffic = ''

beforeAll(async () => {
  fleet = new Fleet()
  await fleet.form(1)
  api = fleet.nodes[0]!.url
  await fleet.gateway()
  traffic = (await fleet.gateway(['--group', 'shop'])).traffic
  await fleet.connected(2)
  for (const name of ['shop', 'cart']) {
    const spec = { groups: [name], routes: [{ path: `/${name}` }], upstream: 'http://127.0.0.1:9' }
    await call(`${api}/v1/apis/${name}`, 'PUT', { spec })
  }
})

afterAll(() => fleet.close())

test(
  'an API shows its groups, and is called and tested through one of them',
  needs('chromium'),
  async () => {
    const page = await browser.open(`${api}/console/#/apis`)
    const errors = errorsOf(page)
    await page.getByRole('columnheader', { name: 'Groups' }).waitFor()
    await shoot(page, 'groups-apis')
    await page.getByRole('link', { name: 'shop' }).click()
    expect(await page.getByText(/^curl /).innerText()).toContain(traffic)
    await page.getByRole('link', { name: 'Test a request' }).click()
    expect(await page.getByLabel('Gateway group').inputValue()).toBe('shop')
    await page.getByRole('button', { name: 'Explain without sending' }).click()
    await page.getByText('The request matches route').waitFor()
    await expectAccessible(page)
    await shoot(page, 'groups-explain')
    await page.getByLabel('Gateway group').fill('')
    await page.getByRole('button', { name: 'Explain without sending' }).click()
    await page.getByText('No route matches').waitFor()
    await page.goto(`${api}/console/#/apis/cart`)
    await page.getByText('No connected gateway serves this API').waitFor()
    await shoot(page, 'groups-unserved')
    expect(errors).toEqual([])
  },
)

test('gateways and tokens show their groups', needs('chromium'), async () => {
  const page = await browser.open(`${api}/console/#/gateways`)
  await page.getByRole('row', { name: /gw2 shop/ }).waitFor()
  await expectFits(page)
  await shoot(page, 'groups-gateways')
  await page.goto(`${api}/console/#/cluster/tokens`)
  await page.getByRole('button', { name: 'Create token' }).click()
  await page.getByLabel('Name').fill('pods')
  await page.getByLabel('Role').selectOption('gateway')
  await page.getByLabel('Gateway groups').fill('shop, cart')
  await shoot(page, 'groups-token')
  await page.getByRole('button', { name: 'Create', exact: true }).click()
  await page.getByRole('cell', { name: 'group shop, group cart' }).waitFor()
  expect((await call(`${api}/v1/tokens/pods`)).body['spec']).toMatchObject({
    groups: ['shop', 'cart'],
  })
})
