// Goal: what README promises for the first five minutes, without a command line. Method: `raftway dev`, the address that it
// prints, a real browser, and a target that sometimes fails.
// @module-tag slow
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { request } from 'undici'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Command, LAUNCHER, ROOT } from '#test/processes/command.ts'
import { needs } from '#test/skips/needs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { errorsOf, shoot, useBrowser } from './support/browser.ts'

const browser = useBrowser()
let folder = ''
let dev: Command
let target: Server
let targetUrl = ''

beforeAll(async () => {
  target = createServer((incoming, response) => {
    response.statusCode = incoming.url?.endsWith('/pay') === true ? 500 : 200
    response.end()
  })
  await new Promise<void>((resolve) => {
    target.listen(0, '127.0.0.1', resolve)
  })
  targetUrl = `http://127.0.0.1:${(target.address() as AddressInfo).port}`
  folder = temporaryFolder()
  const args = ['dev', '--ports', 'auto', '--data-dir', folder]
  dev = new Command(process.execPath, [LAUNCHER, ...args], ROOT)
  await dev.says(/in the README\.\n$/)
})

afterAll(async () => {
  dev.process.kill('SIGINT')
  await dev.ended
  target.close()
})

test(
  'a newcomer adds an API, protects it, creates a key, sees the requests, finds an error, and rolls back',
  needs('chromium'),
  async () => {
    const page = await browser.open(/http:\S+\/console\//.exec(dev.out)?.[0] ?? '')
    const errors = errorsOf(page)
    const menu = page.getByRole('navigation', { name: 'Pages' })
    await menu.getByRole('link', { name: 'APIs' }).click()
    await page.getByRole('link', { name: 'Add an API' }).click()
    await page.getByLabel('Name').fill('orders')
    await page.getByLabel('Target').fill(targetUrl)
    await page.getByRole('button', { name: 'Add the API' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()
    const url = /http:\S+/.exec(await page.getByText(/^curl /).innerText())?.[0] ?? ''
    expect(await statusOf(url)).toBe(200)

    await page.getByRole('button', { name: 'Require a key' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()
    await page.getByRole('link', { name: 'Create key' }).click()
    await page.getByLabel('Name').fill('me')
    await page.getByRole('button', { name: 'Add the Consumer and create a key' }).click()
    const key = await page.getByRole('dialog').locator('code').first().innerText()
    const calls = [await statusOf(url), await statusOf(url, key), await statusOf(`${url}pay`, key)]
    expect(calls).toEqual([401, 200, 500])
    await page.getByRole('button', { name: 'I have stored it' }).click()

    await menu.getByRole('link', { name: 'Analytics' }).click()
    await page.getByLabel('Group by').selectOption('Status')
    // Gateways send records every second, and the page polls every five.
    await page.getByRole('button', { name: '500', exact: true }).click()
    await page.getByRole('link', { name: 'Show these requests' }).click()
    await page.getByRole('cell', { name: 'GET /orders/pay' }).waitFor()
    await shoot(page, 'newcomer-error')

    await menu.getByRole('link', { name: 'History' }).click()
    await page
      .getByRole('row', { name: /Require API keys/ })
      .getByRole('link')
      .click()
    await page.getByRole('button', { name: 'Roll back to before it' }).click()
    await page.getByRole('button', { name: 'Roll back', exact: true }).click()
    await page.getByText(/Gateways serve it/).waitFor()
    expect(await statusOf(url)).toBe(200)

    const [docs] = await Promise.all([
      page.context().waitForEvent('page'),
      page.getByRole('link', { name: 'Docs' }).click(),
    ])
    await docs.getByRole('heading', { name: 'Safe changes', level: 1 }).waitFor()
    expect(errors).toEqual([])
  },
)

async function statusOf(url: string, key?: string): Promise<number> {
  const headers = key === undefined ? {} : { 'x-api-key': key }
  const { statusCode, body } = await request(url, { headers })
  await body.dump()
  return statusCode
}
