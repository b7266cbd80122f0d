// Goal: an API can be created from an OpenAPI file in the console. Method: a real node, gateway and browser.
// @module-tag browser
import { request } from 'undici'
import { expect, onTestFinished, test } from 'vitest'
import {
  errorsOf,
  expectAccessible,
  expectFits,
  shoot,
  useBrowser,
} from '#extensions/console/test/web/support/browser.ts'
import { Fleet } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'

const browser = useBrowser()

const DOCUMENT = `openapi: 3.1.0
info: { title: Pet Store }
security: [{ key: [] }]
paths:
  /pets/{id}: { get: {} }
  /admin: { get: { x-kong-plugin-acl: {} } }
`

test(
  'an OpenAPI file becomes an API, and what does not carry over is shown first',
  needs('chromium'),
  async () => {
    const fleet = new Fleet()
    onTestFinished(() => fleet.close())
    await fleet.form(1)
    const { traffic } = await fleet.gateway()
    await fleet.connected(1)
    const page = await browser.open(`${fleet.nodes[0]!.url}/console/#/apis/+new`)
    const errors = errorsOf(page)
    await page.getByRole('link', { name: 'From an OpenAPI file' }).click()
    await page
      .getByLabel('OpenAPI file')
      .setInputFiles({ name: 'pets.yaml', mimeType: 'text/yaml', buffer: Buffer.from(DOCUMENT) })
    await page.getByLabel('Target').fill(await fleet.target('pets'))
    await page.getByRole('button', { name: 'Read the file' }).click()
    await page.getByText('paths./admin.get.x-kong-plugin-acl').waitFor()
    await page.getByLabel('Name').fill('pets')
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'apis-import')
    await page.getByRole('button', { name: 'Review and save' }).click()
    await page.getByRole('button', { name: 'Save', exact: true }).click()
    await page.getByRole('heading', { level: 1, name: 'pets' }).waitFor()
    expect((await request(`${traffic}/pets/7`)).statusCode).toBe(200)
    expect((await request(`${traffic}/admin`)).statusCode).toBe(503)
    expect(errors).toEqual([])
  },
)
