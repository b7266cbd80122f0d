// Goal: every node serves the console, and its frame works for everybody. Method: a real cluster and a real browser.
// @module-tag browser
import { request } from 'undici'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Fleet } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'
import { startProxy } from './support/proxy.ts'
import { errorsOf, expectAccessible, expectFits, useBrowser } from './support/browser.ts'

const browser = useBrowser()
let fleet: Fleet
let url = ''

beforeAll(async () => {
  fleet = new Fleet()
  await fleet.form(1)
  url = fleet.nodes[0]!.url
})

afterAll(async () => {
  await fleet.close()
})

describe('a node', () => {
  test('redirects browsers from its root to the console, and gives other clients its address', async () => {
    const page = await request(url, { headers: { accept: 'text/html,*/*' } })
    expect([page.statusCode, page.headers['location']]).toEqual([303, 'console/'])
    await page.body.dump()
    const other = await request(url, { headers: { accept: '*/*' } })
    expect(other.statusCode).toBe(200)
    expect(await other.body.text()).toContain('/console/')
  })

  test('serves the page with a strict policy, and assets with cache headers', async () => {
    const page = await request(`${url}/console/`)
    const policy = String(page.headers['content-security-policy'])
    expect(policy).toContain("default-src 'none'")
    expect(policy).toContain("frame-ancestors 'none'")
    expect(policy).not.toMatch(/unsafe|\*|data:|blob:/)
    expect(page.headers['cache-control']).toBe('no-cache')
    const script = /src="\.\/([^"]+\.js)"/.exec(await page.body.text())?.[1] ?? ''
    const file = await request(`${url}/console/${script}`, {
      headers: { 'accept-encoding': 'gzip, br' },
    })
    expect(file.headers['content-encoding']).toBe('br')
    expect(file.headers['cache-control']).toContain('immutable')
    await file.body.dump()
  })

  test('serves no files outside the console', async () => {
    for (const path of ['..%2fpackage.json', 'index.html.br', 'nothing.js']) {
      const { statusCode, body } = await request(`${url}/console/${path}`)
      expect([path, statusCode]).toEqual([path, 404])
      await body.dump()
    }
  })
})

describe('the frame', needs('chromium'), () => {
  test('shows every page of the menu, using only the keyboard', async () => {
    const page = await browser.open(`${url}/console/`)
    const errors = errorsOf(page)
    const menu = page.getByRole('navigation', { name: 'Pages' })
    await menu.waitFor()
    for (const title of await menu.getByRole('link').allInnerTexts()) {
      await menu.getByRole('link', { name: title, exact: true }).press('Enter')
      await page.getByRole('heading', { level: 1, name: title }).waitFor()
      expect(await page.title()).toBe(`${title} · Raftway`)
      await expectAccessible(page)
      await expectFits(page)
    }
    expect(errors).toEqual([])
  })

  test('loads its first page with less than 60 KB', async () => {
    const page = await browser.open(`${url}/console/`)
    await page.getByText('Put your first API behind the gateway').waitFor()
    // The charts come last. Without traffic there are none, so their code is requested here.
    const bytes = await page.evaluate<number>(
      `performance.getEntries().reduce((all, { name, encodedBodySize = 0 }) =>
        name.includes('/console/') ? all + encodedBodySize : all, 0)`,
    )
    expect(bytes).toBeGreaterThan(10_000)
    expect(bytes).toBeLessThan(60_000)
  })

  test('works behind a prefix of another server', async () => {
    const proxy = await startProxy(url, '/ops/raftway')
    const page = await browser.open(`${proxy.url}/ops/raftway/`)
    await page.getByRole('heading', { level: 1, name: 'Overview' }).waitFor()
    expect(page.url()).toContain('/ops/raftway/console/')
    proxy.close()
  })
})
