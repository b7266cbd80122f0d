// Goal: a developer reads the reference of an API and calls it, and the page talks to nobody else. Method: Chromium and a real gateway.
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { SILENT } from '#shared/logger.ts'
import { call } from '../../conformance/api-client.ts'
import {
  errorsOf,
  expectAccessible,
  expectFits,
  shoot,
  useBrowser,
} from '../../console/support/browser.ts'
import { startTarget } from '../../gateway/support/target.ts'
import { startCluster } from '../../nodes/cluster.ts'
import { needs } from '../../skips/needs.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { petsApi, petstore, PLANS, portalApi } from './petstore.ts'

const KEY = 'the-key-of-ada-0123456789'
const DESCRIPTION =
  'Adopt a **friend**. See the [rules](https://example.com/rules).\n\n' +
  '<form action="/portal/account" method="post"></form><script>document.title = "changed"</script>'

const browser = useBrowser()

test(
  'a developer reads the reference and tries a call with their key',
  needs('chromium'),
  async () => {
    const cluster = await startCluster(1)
    const target = await startTarget(({ url, headers }, response) =>
      response.end(`Rex at ${url}, cookie ${headers.cookie ?? 'none'}`),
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
    await expectAccessible(page)
    await shoot(page, 'catalog')
    await page.getByRole('link', { name: 'Pets' }).click()
    await page.locator('strong', { hasText: 'friend' }).waitFor()
    expect(await page.locator('#reference :is(form, script)').count()).toBe(0)

    await page.getByRole('button', { name: 'Authorize', exact: true }).click()
    await page.getByRole('textbox').fill(KEY)
    await expectAccessible(page)
    await shoot(page, 'reference-key')
    await page.keyboard.press('Enter')
    await page.locator('.btn-done').click()
    await page.getByText('Add a pet').click()
    await page.getByText('Get a pet').click()
    await page.getByText('The number on its tag.').waitFor()
    await expectAccessible(page)
    await page.getByRole('button', { name: 'Try it out' }).last().click()
    await page.getByRole('button', { name: 'Try it out' }).click()
    await page.getByPlaceholder('id').fill('7')
    await page.getByRole('button', { name: 'Execute' }).first().click()
    await page.getByText('Rex at /v1/pets/7, cookie none').waitFor()

    await shoot(page, 'reference')
    await expectAccessible(page)
    await expectFits(page)
    expect([...origins]).toEqual([origin])
    expect(errors).toEqual([])
  },
)
