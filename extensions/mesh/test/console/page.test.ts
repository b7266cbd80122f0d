// Goal: the console shows meshes of any size, and is truthful about APIs with `callers`. Method: a real node and a real browser.
// @module-tag browser
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import {
  errorsOf,
  expectAccessible,
  expectFits,
  shoot,
  useBrowser,
} from '#extensions/console/test/web/support/browser.ts'
import { call, Fleet } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'

const browser = useBrowser()
let fleet: Fleet
let node = ''

beforeAll(async () => {
  fleet = new Fleet()
  await fleet.form(1)
  node = fleet.nodes[0]!.url
})

afterAll(() => fleet.close())

/** Opens a page. The test fails if the page logs an error. */
async function open(path: string) {
  const page = await browser.open(`${node}/console/#/${path}`)
  const errors = errorsOf(page)
  onTestFinished(async () => {
    await page.context().close()
    expect(errors).toEqual([])
  })
  return page
}

/** Writes APIs for the duration of a test. */
async function addApis(specs: Readonly<Record<string, object>>): Promise<void> {
  const write = async (operations: readonly object[]): Promise<void> => {
    const { status, body } = await call(`${node}/v1/transactions`, 'POST', { operations })
    expect([status, body['issues']]).toEqual([200, undefined])
  }
  const all = Object.entries(specs)
  await write(all.map(([name, spec]) => ({ op: 'put', kind: 'Api', name, spec })))
  onTestFinished(() => write(all.map(([name]) => ({ op: 'delete', kind: 'Api', name }))))
}

function serviceSpec(name: string, callers: readonly string[]) {
  const upstream = { targets: [{ url: 'http://127.0.0.1:3000' }] }
  return { groups: [name], callers, routes: [{ path: '/' }], upstream }
}

describe('Services', needs('chromium'), () => {
  test('the empty page explains how to add a service, and then draws its idle links', async () => {
    const page = await open('services')
    await page.getByRole('heading', { name: 'There are no services yet' }).waitFor()
    await expectFits(page)
    await shoot(page, 'no-services')
    await addApis({
      orders: serviceSpec('orders', ['edge', 'orders', 'constructor']),
      constructor: serviceSpec('constructor', ['orders']),
      users: serviceSpec('users', ['*']),
      lonely: serviceSpec('lonely', []),
    })
    const map = page.getByRole('region', { name: 'Map of calls' })
    await expect
      .poll(() => map.getByRole('listitem').allTextContents())
      .toEqual([
        'Any service may call users',
        'constructor may call orders',
        'edge may call orders',
        'orders may call constructor',
        'orders may call orders',
      ])
    await map.getByRole('link', { name: 'lonely no replicas' }).waitFor()
    await page.getByRole('columnheader', { name: 'Calls/s' }).waitFor()
    await expectAccessible(page)
    await shoot(page, 'idle-services')
    await map.getByRole('link', { name: 'edge caller only' }).press('Enter')
    await page.getByText('This group only makes calls').waitFor()
    await page.getByRole('row', { name: 'edge orders' }).getByRole('link').last().click()
    await page.getByText('No sidecar is running').waitFor()
  })

  test('with 200 services, the map shows a part, and a search finds the others', async () => {
    const nameAt = (at: number): string => `service-${String(at % 200).padStart(3, '0')}`
    const specs = Array.from({ length: 200 }, (_, at) => {
      const callers = at % 10 === 0 ? ['*'] : [1, 7, 31].map((step) => nameAt(at + step))
      return [nameAt(at), serviceSpec(nameAt(at), callers)] as const
    })
    await addApis(Object.fromEntries(specs))
    const page = await open('services')
    const map = page.getByRole('region', { name: 'Map of calls' })
    await page.getByText('The map shows a part of the mesh').waitFor()
    await page.getByText('200 services').waitFor()
    expect(await map.getByRole('link').count()).toBeLessThanOrEqual(30)
    await expectFits(page)
    await shoot(page, 'many-services')
    await page.getByLabel('Search services').fill('service-155')
    await expect.poll(() => map.getByRole('listitem').count()).toBe(6)
    expect(await page.getByText('The map shows a part').count()).toBe(0)
  })

  test('the layout library loads only with the page', async () => {
    await addApis({ orders: serviceSpec('orders', ['shop']) })
    const page = await open('apis/orders')
    const hasLibrary = async (): Promise<boolean> => {
      const urls = await page.evaluate(() => performance.getEntries().map(({ name }) => name))
      const scripts = urls.filter((url) => url.endsWith('.js'))
      const texts = await Promise.all(scripts.map(async (url) => (await fetch(url)).text()))
      return texts.some((text) => text.includes('network-simplex'))
    }
    await page.getByText('It belongs to the service').waitFor()
    expect(await hasLibrary()).toBe(false)
    await page.getByText('It belongs to the service').getByRole('link').click()
    await page.getByRole('region', { name: 'Map of calls' }).waitFor()
    expect(await hasLibrary()).toBe(true)
  })
})

describe('an API with callers', needs('chromium'), () => {
  const routes = [{ path: '/' }, { path: '/refunds', callers: ['support'] }]
  const payments = { ...serviceSpec('payments', ['orders']), routes }

  async function save(page: Awaited<ReturnType<typeof open>>): Promise<void> {
    await page.getByRole('button', { name: 'Review and save' }).click()
    await page.getByRole('dialog').getByRole('button', { name: /^Save/ }).click()
  }

  const readSpec = async (name: string) => (await call(`${node}/v1/apis/${name}`)).body['spec']

  test('is not shown as public, nor as reachable on a host', async () => {
    await addApis({ payments })
    const page = await open('apis?access=protected')
    const row = page.getByRole('row', { name: /from its callers .* callers: orders, support/ })
    await row.getByRole('link', { name: 'payments' }).click()
    await page.getByText("curl -i http://127.0.0.1:OUTBOUND-PORT/ -H 'Host: payments'").waitFor()
    await page.getByRole('row', { name: /^\/refunds .* callers: support/ }).waitFor()
    expect(await page.getByRole('main').innerText()).not.toMatch(
      /public|any host|Test a request|Require a key/i,
    )
    await expectFits(page)
    await shoot(page, 'api-with-callers')
  })

  test('stays closed when its last caller is deleted in the editor', async () => {
    await addApis({ payments })
    const page = await open('apis/payments/routes')
    await page.getByText('own callers').waitFor()
    await shoot(page, 'edit-callers')
    await page.getByLabel('callers, one per line').fill('')
    expect(await page.getByLabel('Hosts').count()).toBe(0)
    await save(page)
    await expect.poll(() => readSpec('payments')).toEqual({ ...payments, callers: [] })
  })

  test('the editor shows and keeps discover.group, with its default balance', async () => {
    const upstream = { discover: { group: 'payments' } }
    await addApis({ edge: { routes: [{ path: '/' }], upstream } })
    const page = await open('apis')
    await page.getByRole('row', { name: 'group payments' }).getByRole('link').click()
    await page.getByRole('link', { name: 'Upstream', exact: true }).click()
    expect(await page.getByRole('textbox', { name: 'group' }).inputValue()).toBe('payments')
    expect(await page.getByLabel('Load balancing').inputValue()).toBe('latency')
    await shoot(page, 'edit-group')
    await page.getByLabel('Load balancing').selectOption('round-robin')
    await save(page)
    await expect
      .poll(() => readSpec('edge'))
      .toMatchObject({ upstream: { ...upstream, balance: 'round-robin' } })
  })
})
