// Goal: a developer reads the reference of an API and calls it, and the page talks to nobody else. Method: Chromium and a real gateway.
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { SILENT } from '#shared/base/logger.ts'
import { call } from '#test/conformance/api-client.ts'
import {
  errorsOf,
  expectAccessible,
  expectFits,
  shoot,
  useBrowser,
} from '#extensions/console/test/web/support/browser.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { needs } from '#test/skips/needs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { petsApi, petstore, PLANS, portalApi } from './petstore.ts'

const KEY = 'the-key-of-ada-0123456789'
const DESCRIPTION =
  'Adopt a **friend**. See the [rules](https://example.com/rules).\n\n' +
  '<form action="/portal/account" method="post"></form><script>document.title = "changed"</script>' +
  '<style>.injected { color: red }</style><p style="position: fixed">Overlay</p>' +
  '<div class="fixed inset-0 z-context">Cover</div>'

const browser = useBrowser()

test(
  'a developer searches the reference, reads a code sample and tries a call with their key',
  needs('chromium'),
  async () => {
    const cluster = await startCluster(1)
    const target = await startTarget(({ url, headers }, response) =>
      response
        .setHeader('content-type', 'text/plain')
        .end(`Rex at ${url}, cookie ${headers.cookie ?? 'none'}`),
    )
    const addresses = { http: '127.0.0.1:0', status: '127.0.0.1:0', controlUrls: [cluster.url(0)] }
    const spec = {
      api: 'pets',
      title: 'Pets',
      summary: 'Find a pet, or add one.',
      openapi: JSON.stringify(petstore(DESCRIPTION)),
    }
    const operations = [
      ...PLANS,
      portalApi(),
      petsApi(target.url),
      { kind: 'Publication', name: 'pets', spec },
      {
        kind: 'Consumer',
        name: 'ada',
        spec: { credentials: { keys: [{ name: 'main', hash: hashApiKey(KEY) }] } },
      },
    ].map((each) => ({ op: 'put', ...each }))
    expect(
      await call(cluster.url(0), 'POST /v1/transactions', { json: { operations } }),
    ).toMatchObject({ status: 200 })
    const gateway = await startGateway(
      { name: 'gw', dataDir: temporaryFolder(), workers: 1, drainMs: 0, ...addresses },
      SILENT,
    )
    onTestFinished(async () => {
      await gateway.stop()
      await Promise.all([cluster.close(), target.close()])
    })
    const origin = `http://127.0.0.1:${gateway.httpPort}`
    await expect.poll(async () => (await fetch(`${origin}/portal/`)).status).toBe(200)

    const page = await browser.open(`${origin}/portal/`)
    await page.context().addCookies([{ name: 'session', value: 'private', url: origin }])
    const errors = errorsOf(page)
    const origins = new Set<string>()
    page.on('request', (request) => origins.add(new URL(request.url()).origin))
    // The browser does not log a violation that a script catches.
    await page.addInitScript(
      'addEventListener("securitypolicyviolation", (event) => console.error(event.violatedDirective, event.blockedURI))',
    )
    await expectAccessible(page)
    await shoot(page, 'catalog')
    await page.getByRole('heading', { name: 'Pets' }).getByRole('link').click()
    await page.locator('strong', { hasText: 'friend' }).waitFor()
    const injected =
      '#reference :is(form[action], script, .markdown style, .markdown [style*=fixed])'
    expect(await page.locator(injected).count()).toBe(0)
    expect(await page.evaluate('document.elementFromPoint(5, 5).closest("#reference")')).toBeNull()
    const { headers } = await fetch(page.url())
    expect(headers.get('content-security-policy')).toContain("script-src 'self';")

    await page.getByRole('textbox', { name: 'Value' }).fill(KEY)
    await expectAccessible(page)
    await shoot(page, 'reference-key')
    await page.getByRole('button', { name: 'Open Search' }).click()
    await page.getByRole('combobox', { name: 'Enter search query' }).fill('get a pet')
    await expectAccessible(page)
    await page.getByRole('option', { name: 'Get a pet' }).click()
    const operation = page.getByRole('region', { name: 'Get a pet', exact: true })
    await operation.getByText('The number on its tag.').waitFor()
    expect(await operation.getByRole('group', { name: 'Code sample: Shell' }).innerText()).toMatch(
      new RegExp(`curl '?${origin}/animals/v1/pets/[^]*X-Token`),
    )
    await page.emulateMedia({ colorScheme: 'dark' })
    await page.locator('body.dark-mode').waitFor()
    await expectAccessible(page)
    await expectFits(page)

    await operation.getByRole('button', { name: 'Test Request' }).click()
    const client = page.getByRole('dialog', { name: 'API Client' })
    const row = client.getByRole('row', { name: 'Include id in request' })
    await row.getByRole('combobox', { name: 'Value' }).fill('7')
    await client.getByRole('button', { name: 'Send get request' }).click()
    await client.getByText('Rex at /v1/pets/7, cookie none').waitFor()

    await shoot(page, 'reference')
    await expectAccessible(page)
    await expectFits(page)
    expect([...origins]).toEqual([origin])
    expect(errors).toEqual([])
  },
)
