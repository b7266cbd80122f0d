// Goal: a developer gets from the catalog to a successful call without help. Method: Chromium, a real gateway and node, and Mailpit.
// Every page must pass axe, fit a phone, obey its content security policy and call no other host.
import { readFileSync } from 'node:fs'
import type { Page } from 'playwright-core'
import { expect, onTestFinished, test, type TestContext } from 'vitest'
import {
  errorsOf,
  expectAccessible,
  expectFits,
  shoot,
  useBrowser,
} from '#extensions/console/test/web/support/browser.ts'
import { clusterForTest } from '#test/nodes/support.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { needs } from '#test/skips/needs.ts'
import { ANALYTICS } from '#extensions/analytics/test/store/store-options.ts'
import { put } from '#test/kit/put.ts'
import { petstore } from './petstore.ts'
import { startPortalGateway } from './visitor.ts'

const smtp = sharedServer('smtp')
const browser = useBrowser()

const LOOK = {
  title: 'Example APIs',
  logo: `data:image/svg+xml,${encodeURIComponent('<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 2 2"><circle cx="1" cy="1" r="1" fill="#fc0"/></svg>')}`,
  colors: { accent: '#0b6b53', header: '#12332b' },
  pages: [
    {
      name: 'guide',
      title: 'Guide',
      text: '# Limits\n\n| plan | requests |\n| - | -: |\n| Free | 1,000 |',
    },
  ],
}
const PLANS = [
  {
    name: 'free',
    title: 'Free',
    description: '1,000 requests per month.',
    terms: '# Terms\n\nBe **kind**.',
  },
  { name: 'business', title: 'Business', description: 'No quota.', access: 'approval' },
]

/** Returns the origin of the gateway. */
async function startPortal(context: TestContext): Promise<string> {
  const { url: server = '', user, password, trust = '' } = smtp.of(context)
  const cluster = clusterForTest(context)
  await cluster.found(1, { sealKeys: SEAL_KEYS, analytics: ANALYTICS })
  const url = cluster.url(0)
  const gateway = await startPortalGateway(cluster, 'gw')
  onTestFinished(() => gateway.stop())
  const origin = `http://127.0.0.1:${gateway.httpPort}`
  await put(url, 'secrets/smtp?wait=applied', { value: password, hosts: [new URL(server).host] })
  await put(url, 'plans/free?wait=applied', {
    access: [{ api: 'pets' }],
    quotas: [{ name: 'monthly', limit: 1_000, period: 'month' }],
  })
  await put(url, 'plans/business?wait=applied', { access: [{ api: 'pets' }] })
  await put(url, 'apis/pets?wait=applied', {
    routes: [{ path: '/pets' }, { path: '/pets/0', plugins: { reply: { status: 404 } } }],
    plugins: { 'key-auth': {}, reply: { status: 200, body: 'Rex' } },
  })
  const openapi = JSON.stringify(petstore('All about pets.'))
  await put(url, 'publications/pets?wait=applied', { api: 'pets', title: 'Pets', openapi })
  const mail = {
    url: server,
    user,
    password: { secret: 'smtp' },
    ca: readFileSync(trust, 'utf8'),
    from: 'api@example.com',
  }
  const portal = { ...LOOK, url: `${origin}/developers`, plans: PLANS, mail }
  await put(url, 'apis/portal?wait=applied', {
    routes: [{ path: '/developers' }],
    plugins: { portal },
  })
  return origin
}

/** Waits for a page, and checks it in both themes with all of its sections open. */
async function check(page: Page, heading: string): Promise<void> {
  await page.getByRole('heading', { name: heading, level: 1 }).waitFor()
  await page.waitForLoadState()
  await shoot(page, `portal-${heading.toLowerCase().replaceAll(' ', '-')}`)
  await page.evaluate('document.querySelectorAll("details").forEach((each) => (each.open = true))')
  await expectAccessible(page)
  await expectFits(page)
  await page.emulateMedia({ colorScheme: 'dark' })
  await page.evaluate(
    'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))',
  )
  await expectAccessible(page)
  await page.emulateMedia({ colorScheme: null })
}

test(
  'a developer goes from the catalog through a mail to a successful call',
  needs('chromium'),
  async (context) => {
    const origin = await startPortal(context)
    const page = await browser.open('about:blank')
    const errors = errorsOf(page)
    const origins = new Set<string>()
    page.on('request', (request) => origins.add(new URL(request.url()).origin))
    const press = (name: string) => page.getByRole('button', { name }).click()

    await page.goto(`${origin}/developers`)
    await check(page, 'Example APIs')
    await page.getByRole('link', { name: 'Guide' }).click()
    await check(page, 'Guide')
    await page.getByRole('link', { name: 'APIs', exact: true }).click()
    await page.getByRole('heading', { name: 'Pets' }).getByRole('link').click()
    await page.getByRole('heading', { name: 'Get a pet' }).waitFor()
    await check(page, 'Pets')
    await page.getByRole('link', { name: 'Get an API key' }).click()
    await check(page, 'Log in or sign up')
    await page.getByLabel('Email address').fill('ann@example.com')
    await press('Send code')
    await check(page, 'Enter your code')

    const { Text } = (await (
      await fetch(`${smtp.of(context)['apiUrl']}/message/latest`)
    ).json()) as {
      Text: string
    }
    const link = /http\S+/.exec(Text)?.[0] ?? ''
    // A mail scanner opens the link first, and runs its scripts.
    await (await browser.open(link)).close()
    await page.goto(link)
    await press('Continue')
    await check(page, 'Choose a plan')
    await page.getByLabel('I accept the terms of Free').check()
    await press('Choose Free')
    await check(page, 'Your API key')

    const headers = { 'x-api-key': await page.locator('#secret').innerText() }
    expect(await (await fetch(`${origin}/pets`, { headers })).text()).toBe('Rex')
    expect((await fetch(`${origin}/pets/0`, { headers })).status).toBe(404)
    const account = async (): Promise<string> => {
      await page.goto(`${origin}/developers/account`)
      return page.locator('main').innerText()
    }
    await expect
      .poll(account, { interval: 1_000, timeout: 60_000 })
      .toMatch(/998 left[^]*2 requests[^]*GET \/pets\/0/)
    await check(page, 'Your account')
    await shoot(page, 'portal-your-account-open')
    await press('Log out')
    await page.waitForURL(`${origin}/developers/`)
    expect({ errors, origins: [...origins], cookies: await page.context().cookies() }).toEqual({
      errors: [],
      origins: [origin],
      cookies: [],
    })
  },
)
