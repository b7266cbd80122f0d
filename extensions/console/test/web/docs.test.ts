// Goal: the documentation that a node serves works in a browser, within the console's policy.
// @module-tag browser
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { needs } from '#test/skips/needs.ts'
import { createConsoleServer } from '../../console-files.ts'
import { errorsOf, expectAccessible, expectFits, useBrowser } from './support/browser.ts'

const browser = useBrowser()
const serve = createConsoleServer({ otherNodes: () => [] })
const server = createServer((request, response) => {
  if (!serve(request, response)) response.writeHead(404).end()
})
let docs = ''

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  docs = `http://127.0.0.1:${(server.address() as AddressInfo).port}/console/docs/`
})

afterAll(() => void server.close())

test('search finds names and headings, by keyboard', needs('chromium'), async () => {
  const page = await browser.open('about:blank')
  const errors = errorsOf(page)
  await page.goto(`${docs}README.md`)
  await page.getByRole('combobox').waitFor()
  await page.keyboard.press('/')
  const firstResults = {
    'high availabilty': 'operate/high-availability.md',
    'key rotate': 'reference/commands/key.md#raftway-key-rotate',
    '--overlap': 'reference/commands/key.md#raftway-key-rotate.--overlap',
    dotSegments: 'reference/definitions/api.md#specroutes.dotsegments',
    API_KEY_MISSING: 'reference/errors.md#errors-of-gateways.api_key_missing',
  }
  for (const [query, href] of Object.entries(firstResults)) {
    await page.keyboard.press('Escape')
    await page.keyboard.type(query)
    expect(await page.getByRole('option').first().getAttribute('href')).toBe(docs + href)
  }
  await page.keyboard.press('ArrowDown')
  expect(await page.getByRole('option', { selected: true }).getAttribute('id')).toBe('result-1')
  await expectAccessible(page)
  await page.keyboard.press('ArrowUp')
  await page.keyboard.press('Enter')
  await page.locator('tr:target', { hasText: 'API_KEY_MISSING' }).waitFor()
  await expectFits(page)
  expect(errors).toEqual([])
})

test('a guide has an outline, and highlighted code to copy', needs('chromium'), async () => {
  const permissions = ['clipboard-read', 'clipboard-write']
  const page = await browser.open(`${docs}operate/install.md`, { permissions })
  const outline = page.getByRole('navigation', { name: 'On this page' })
  await outline.getByRole('link', { name: 'Protect your API' }).click()
  await page.locator('h2:target', { hasText: 'Protect your API' }).waitFor()
  const block = page.locator('.code', { hasText: 'kind: Certificate' })
  expect(await block.locator('.hljs-attr').first().innerText()).toBe('kind:')
  await block.getByRole('button', { name: 'Copy' }).click()
  await block.getByRole('button', { name: 'Copied' }).waitFor()
  const copied = await page.evaluate(() => navigator.clipboard.readText())
  expect(copied).toMatch(/^kind: Certificate\n[^]*require-https: \{\}$/)
  await expectAccessible(page)
  await expectFits(page)
})
