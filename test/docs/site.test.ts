// Goal: the documentation site builds, and works in a browser. Method: run the build, and serve its files below a path.
// @module-tag browser
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import express from 'express'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { brokenLinks } from '#docs/.vitepress/broken-links.ts'
import { errorsOf, expectFits, useBrowser } from '#extensions/console/test/web/support/browser.ts'
import { paste, ROOT } from '../processes/command.ts'
import { needs } from '../skips/needs.ts'
import { temporaryFolder } from '../kit/folders.ts'

const BASE = '/raftway/'
const browser = useBrowser()
let folder = ''
let server: Server | undefined
let site = ''
let printed = ''

beforeAll(async () => {
  folder = temporaryFolder()
  const built = await paste(`npx vitepress build docs --base ${BASE} --outDir ${folder}`, ROOT)
  if (built.code !== 0) throw new Error(built.text)
  printed = built.out
  server = express().use(BASE, express.static(folder)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  site = `http://127.0.0.1:${(server.address() as AddressInfo).port}${BASE}`
}, 600_000)

afterAll(async () => {
  server?.close()
})

test(
  'search finds a guide, and nothing is loaded from other hosts',
  needs('chromium'),
  async () => {
    const page = await browser.open('about:blank')
    const errors = errorsOf(page)
    const urls: string[] = []
    page.on('request', (request) => urls.push(request.url()))
    await page.goto(site, { waitUntil: 'networkidle' })
    await expectFits(page)
    await page.getByRole('button', { name: 'Search' }).click()
    await page.getByRole('searchbox').fill('high availability')
    await page
      .locator('.VPLocalSearchBox a[href$="high-availability.html#high-availability"]')
      .click()
    await page.getByRole('heading', { name: /^Start the nodes/ }).waitFor()
    await expectFits(page)
    expect(urls.filter((url) => !url.startsWith(site))).toEqual([])
    expect(errors).toEqual([])
  },
)

test('templates are shown as text', needs('chromium'), async () => {
  const page = await browser.open(`${site}guides/headers.html`)
  await page.waitForLoadState('networkidle')
  const text = await page.getByRole('main').innerText()
  expect(text).toContain('Write {{secret.NAME}} for the value')
  expect(text).toContain('"for {{client.address}}"')
})

test('links that leave docs/ point to copies in the site', async () => {
  const html = await readFile(join(folder, 'limitations.html'), 'utf8')
  expect(html).toContain(`href="${BASE}files/SECURITY.md.txt"`)
})

test('the build prints where the site is', () => {
  expect(printed).toContain(`The site is in ${folder}`)
})

test('links to missing pages and headings are reported', async () => {
  const links = ['faq.html#do-i-need-redis', 'reference/', 'faq.html#gone', `${BASE}gone.html`]
  await writeFile(join(folder, 'new.html'), links.map((link) => `<a href="${link}">`).join(''))
  expect(brokenLinks(folder, BASE)).toEqual([
    'new.html: faq.html#gone: no such heading',
    `new.html: ${BASE}gone.html: no such page`,
  ])
})
