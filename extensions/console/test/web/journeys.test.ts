// Goal: the most common tasks take at most five clicks from Overview, and every page works with realistic data. Method:
// `raftway dev --demo` and a real browser.
// @module-tag browser
import type { Locator, Page } from 'playwright-core'
import { request } from 'undici'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { Command, LAUNCHER, ROOT } from '#test/processes/command.ts'
import { freePort } from '#test/free-port.ts'
import { needs } from '#test/skips/needs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { errorsOf, expectAccessible, expectFits, shoot, useBrowser } from './support/browser.ts'

const CLICKS_MAX = 5

const browser = useBrowser()
let folder = ''
let dev: Command
let consoleUrl = ''
let gatewayUrl = ''

/** Opens a page. The test fails if the page logs an error. */
async function open(path = ''): Promise<Page> {
  const page = await browser.open(`${consoleUrl}#/${path}`)
  const errors = errorsOf(page)
  onTestFinished(async () => {
    await page.context().close()
    if (errors.length > 0) throw new Error(errors.join('\n'))
  })
  return page
}

/** Returns a function that clicks, and fails on the sixth click. */
function clicker(): (target: Locator) => Promise<void> {
  let clicks = 0
  return async (target) => {
    expect(++clicks).toBeLessThanOrEqual(CLICKS_MAX)
    await target.click()
  }
}

async function send(path: string, key: string) {
  const headers = { host: 'api.demo.example.com', 'x-api-key': key }
  const response = await request(gatewayUrl + path, { headers })
  await response.body.dump()
  return { status: response.statusCode, id: String(response.headers['x-request-id']) }
}

describe('the demo', needs('chromium'), () => {
  beforeAll(async () => {
    folder = temporaryFolder()
    const args = ['dev', '--demo', '--nodes', '1', '--ports', 'auto', '--data-dir', folder]
    dev = new Command(process.execPath, [LAUNCHER, ...args], ROOT)
    await dev.says(/in the README\.\n/)
    consoleUrl = /http:\S+\/console\//.exec(dev.out)?.[0] ?? ''
    gatewayUrl = /gateway +\d+ +(http:[^,]+)/.exec(dev.out)?.[1] ?? ''
  })

  afterAll(async () => {
    dev.process.kill('SIGINT')
    await dev.ended
  })

  test('journey: find why an API is failing, and undo the change that broke it', async () => {
    const page = await open()
    const attention = page.getByRole('region', { name: 'Needs attention' })
    await attention.getByText(/Status 502: the connection was refused/).waitFor()
    await attention
      .getByRole('link', { name: 'The target of Upstream payments is failing' })
      .waitFor()
    await attention.getByRole('link', { name: /^Certificate \S+ expires in 12 days/ }).waitFor()
    let click = clicker()
    await click(attention.getByRole('link', { name: /^API payments fails/ }))
    await click(page.getByRole('link', { name: /^GET \/payments/ }).first())
    await page
      .getByText(/because the request to http:\/\/127.0.0.1:9 failed.*nothing listens/)
      .waitFor()
    expect(await page.getByRole('main').innerText()).not.toMatch(/tokens|Cost|Referer/)
    await click(page.getByRole('button', { name: 'Explain the routing' }))
    await page.getByText('The request matches route').waitFor()
    await expectAccessible(page)
    await expectFits(page)

    await page.goto(consoleUrl)
    click = clicker()
    const row = attention.getByRole('listitem').filter({ hasText: 'payments' })
    await row.getByText(/Began with revision \d+: Move payments to the new host/).waitFor()
    await click(row.getByRole('button', { name: 'Revert' }))
    await click(page.getByRole('dialog').getByRole('button', { name: 'Revert' }))
    await page.getByText(/Gateways serve it/).waitFor()
    expect((await send('/payments/refunds', 'demo-key-of-acme-web')).status).toBe(200)
  })

  test.each([
    ['a new', 'partner', 'Add the Consumer and create a key'],
    ['an existing', 'back-office', 'Create a key for back-office'],
  ])('journey: give %s Consumer a key for one API', async (_, name, button) => {
    const page = await open()
    const click = clicker()
    await click(page.getByRole('link', { name: 'orders', exact: true }).first())
    await click(page.getByRole('link', { name: 'Create key' }))
    await page.getByLabel('Name').fill(name)
    await click(page.getByRole('button', { name: button }))
    const key = await page.getByRole('dialog').locator('code').first().innerText()
    expect([
      (await send('/orders/1', key)).status,
      (await send('/invoices/1', key)).status,
    ]).toEqual([200, 403])
    await click(page.getByRole('button', { name: 'I have stored it' }))
    await page
      .getByRole('region', { name: 'API keys' })
      .getByRole('cell', { name: 'orders' })
      .waitFor()
  })

  test.each([
    ['', /^Requests per minute.*Failed.*Revision \d+: Move payments/, 'img'],
    ['analytics?range=24h', /^Requests per minute by API.*catalog.*Sample history/, 'img'],
    ['requests?filter=requestId%253Asample-*', /^sample .* GET \//, 'row'],
    ['upstreams', /catalog 1 of 1 up/, 'row'],
    ['upstreams/catalog', /http:\S+ up/, 'row'],
    ['certificates', /expires in 12 days Manual api.demo.example.com/, 'row'],
    ['certificates/api.demo.example.com', /api.demo.example.com/, 'heading'],
    ['plans', /free 20 per minute 10,000 per month catalog, search, reviews/, 'row'],
    ['plans/free', /price-watch/, 'link'],
    ['consumers/price-watch', /reviews 20 per minute minute Plan free/, 'row'],
    ['consumers/price-watch', /All APIs 10,000 per month \d+/, 'row'],
    ['gateways', /gw1 default serves revision/, 'row'],
    ['gateways/gw1', /^Latency/, 'img'],
    ['requests', /200 GET \/catalog/, 'row'],
    ['history?author=bob', /changed Upstream payments/, 'row'],
  ] as const)('the page #/%s shows the demo', async (path, name, role) => {
    const page = await open(path)
    await expect.poll(() => page.getByRole(role, { name }).count()).toBeGreaterThan(0)
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, `demo-${path.replaceAll(/\W/g, '-')}`)
  })

  test('requests are followed live, exported, and found by their id', async () => {
    const page = await open('requests?filter=path%253A%252Fcatalog%252Fmarked')
    await page.getByText('No requests match').waitFor()
    await page.getByRole('button', { name: 'Live tail' }).click()
    const { id } = await send('/catalog/marked', 'a-wrong-key-that-is-long-enough')
    await page.getByRole('link', { name: 'GET /catalog/marked' }).waitFor()
    await page.getByRole('button', { name: 'Export' }).click()
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Download' }).click(),
    ])
    const lines = (await (await download.createReadStream()).toArray()).join('').trim().split('\n')
    expect(lines).toEqual([expect.stringContaining('requestId'), expect.stringContaining(id)])
    await page.getByLabel('Request ID').fill(id)
    await page.getByRole('button', { name: 'Find' }).click()
    await page.getByText(/rejected the request with 401 \(API_KEY_INVALID\)/).waitFor()
  })

  test('the command palette finds a definition, using only the keyboard', async () => {
    const page = await open()
    await page.getByRole('banner').getByText('local').waitFor()
    await page.keyboard.press('Control+k')
    await page.getByRole('combobox').fill('acme')
    await page.getByRole('option', { name: 'acme-web' }).waitFor()
    await expectAccessible(page)
    await page.keyboard.press('ArrowDown')
    await page.keyboard.press('Enter')
    await page.getByRole('heading', { level: 1, name: 'acme-web' }).waitFor()
    expect(page.url()).toMatch(/#\/consumers\/acme-web$/)
  })

  test('"Add a gateway" shows a command that starts one', async () => {
    const page = await open('gateways')
    await page.getByRole('link', { name: 'Add a gateway' }).click()
    await page.getByLabel('Name').fill('edge-1')
    await page.getByLabel('Group').fill('edge')
    await page.getByRole('button', { name: 'Create token' }).click()
    const shown = await page.getByText(/^RAFTWAY_TOKEN=/).innerText()
    expect(shown).toContain('--name edge-1 --group edge')
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'add-gateway')
    const line = shown
      .replace('raftway gateway', `exec '${process.execPath}' '${LAUNCHER}' gateway`)
      .replace(
        '0.0.0.0:8080',
        `127.0.0.1:${await freePort()} --status 127.0.0.1:${await freePort()} --workers 1`,
      )
    const gateway = new Command('bash', ['-c', line], folder)
    onTestFinished(async () => {
      gateway.process.kill('SIGKILL')
      await gateway.ended
    })
    await page.getByText('edge-1 is connected').waitFor()
    gateway.process.kill('SIGKILL')
    await page.goto(consoleUrl)
    await page.getByRole('link', { name: 'Gateway edge-1 is not connected' }).waitFor()
  })
})
