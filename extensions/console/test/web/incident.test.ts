// Goal: during an incident, the console shows each cause once, blames only the change that began it, and invents no figures. Method: a
// real cluster with gateways in two groups, and a real browser.
// @module-tag browser
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { call, Fleet, type Json } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'
import { errorsOf, expectAccessible, expectFits, shoot, useBrowser } from './support/browser.ts'

const APIS = ['a', 'b', 'c', 'd', 'e', 'f', 'g']

const browser = useBrowser()
let fleet: Fleet
let url = ''
let traffic = ''

async function write(message: string, ...operations: readonly Json[]): Promise<number> {
  const { status, body } = await call(`${url}/v1/transactions`, 'POST', { operations, message })
  expect(status).toBe(200)
  return Number(body['revision'])
}

function putApi(name: string, upstream: unknown, more: Json = {}): Json {
  return {
    op: 'put',
    kind: 'Api',
    name,
    spec: { routes: [{ path: `/${name}` }], upstream, ...more },
  }
}

function putUpstream(name: string, spec: Json): Json {
  return { op: 'put', kind: 'Upstream', name, spec }
}

/** Waits until an API responds with this status, and then calls it a few more times. */
async function send(name: string, status: number): Promise<void> {
  const get = async () => (await call(`${traffic}/${name}`)).status
  await expect.poll(get).toBe(status)
  for (let count = 0; count < 4; count++) await get()
}

async function check(page: Page, name: string): Promise<void> {
  await expectAccessible(page)
  await expectFits(page)
  await shoot(page, name)
}

describe('an incident', needs('chromium'), () => {
  beforeAll(async () => {
    fleet = new Fleet()
    await fleet.form(3, ['--analytics', 'on'])
    url = fleet.nodes[0]!.url
    traffic = (await fleet.gateway()).traffic
    await fleet.gateway(['--group', 'shop'])
    await fleet.connected(2)
  })

  afterAll(() => fleet.close())

  test('seven APIs that fail on one Upstream are one row, which reverts the change', async () => {
    const targets = [{ url: await fleet.target('shared') }]
    await write(
      'add',
      putUpstream('shared', { targets }),
      ...APIS.map((name) => putApi(name, 'shared')),
    )
    await send('a', 200)
    const revision = await write(
      'move the backend',
      putUpstream('shared', { targets: [{ url: 'http://127.0.0.1:9' }] }),
    )
    for (const name of APIS) await send(name, 502)
    const page = await browser.open(`${url}/console/`)
    const rows = page.getByRole('region', { name: 'Needs attention' }).getByRole('listitem')
    await rows.getByRole('button', { name: 'Show 5 more with this cause' }).waitFor()
    await rows.getByText(`Began with revision ${revision}: move the backend`).waitFor()
    expect(await rows.count()).toBe(1)
    await check(page, 'attention')
    const other = await browser.open(`${url}/console/`)
    await other.getByRole('button', { name: 'Revert' }).waitFor()
    await rows.getByRole('button', { name: 'Revert' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Revert' }).click()
    await page.getByText(/Gateways serve it/).waitFor()
    await send('a', 200)
    await other.getByRole('button', { name: 'Revert' }).waitFor({ state: 'hidden' })
    await Promise.all([page.close(), other.close()])
  })

  test('a later edit is not blamed, and the change that began the problem is still named', async () => {
    await write('add old', putApi('old', 'http://127.0.0.1:1'))
    await send('old', 502)
    const page = await browser.open(`${url}/console/`)
    const row = page.getByRole('listitem').filter({ hasText: 'The target of API old is failing' })
    await row.getByText('API old fails').waitFor()
    await row.getByText(/Began with revision \d+: add old/).waitFor()
    await write('unrelated', { ...putApi('old', 'http://127.0.0.1:1'), labels: { team: 'x' } })
    await row.getByRole('button', { name: 'Revert' }).waitFor({ state: 'hidden' })
    await row.getByText(/Began with revision \d+: add old/).waitFor()
    expect(await row.innerText()).not.toMatch(/Revert|unrelated/)
    await page.close()
  })

  test('traffic that has not loaded is a dash, and only no traffic is 0', async () => {
    await write('add idle', putApi('idle', 'shared'))
    const page = await browser.open(`${url}/console/#/apis`)
    const row = page.getByRole('row', { name: /idle/ })
    const zero = row.getByRole('cell', { name: '0', exact: true })
    await zero.waitFor()
    await page.route('**/v1/analytics?*', (route) => route.abort())
    await page.reload()
    await page.getByText('The traffic is unknown.').waitFor()
    await row.getByRole('cell', { name: 'unknown' }).waitFor()
    expect(await zero.count()).toBe(0)
    await check(page, 'unknown-traffic')
    await row.getByRole('link', { name: 'idle' }).click()
    await page
      .getByRole('region', { name: 'Routes' })
      .getByRole('cell', { name: 'unknown' })
      .waitFor()
    await page.close()
  })

  test('an Upstream whose discovery fails is listed with the reason', async () => {
    const discover = { http: { url: 'http://127.0.0.1:9/targets' } }
    await write('discover', putUpstream('lost', { discover }), putApi('lost', 'lost'))
    const page = await browser.open(`${url}/console/#/upstreams`)
    await page.getByRole('row', { name: /lost discovery failing .*refused/i }).waitFor()
    await check(page, 'discovery-list')
    await page.goto(`${url}/console/`)
    await page.getByRole('link', { name: 'Discovery of Upstream lost is failing' }).click()
    await page
      .getByRole('alert')
      .getByText(/is failing on gw1.*refused/i)
      .waitFor()
    expect(page.url()).toMatch(/#\/upstreams\/lost$/)
    await check(page, 'discovery')
    await page.close()
  })

  test('the map follows a change to a gateway that is slow, and the loss of the majority', async () => {
    const page = await browser.open(`${url}/console/#/cluster`)
    const errors = errorsOf(page)
    const map = page.getByRole('region', { name: 'Map of the cluster' })
    const shop = map.getByRole('listitem').filter({ hasText: 'shop' })
    await map.getByText('3 of 3 nodes in sync').waitFor()
    await map.getByText('2 of 2 up to date').waitFor()
    expect(await map.locator('.pulse').count()).toBe(0)
    fleet.gateways[1]!.signal('SIGSTOP')
    const revision = await write(
      'open the shop',
      putApi('shop', 'http://127.0.0.1:2', { groups: ['shop'] }),
    )
    await map.getByText('open the shop').waitFor()
    await shop.getByText(/1 of 1 (behind|not connected)/).waitFor()
    fleet.gateways[1]!.signal('SIGCONT')
    await shop.getByText(`Revision ${revision}`).waitFor()
    await shop.getByText('1 of 1 up to date').waitFor()
    const animation = () =>
      map
        .locator('.pulse')
        .last()
        .evaluate((line) => getComputedStyle(line).animationName)
    expect(await animation()).toBe('wire-pulse')
    await page.emulateMedia({ reducedMotion: 'reduce' })
    expect(await animation()).toBe('none')
    await check(page, 'map')

    for (const node of fleet.nodes.slice(1)) await node.kill('SIGKILL')
    await map.getByText('No leader').waitFor()
    await map.getByText('1 of 3 nodes responding').waitFor()
    await map.getByText('Lag unknown').waitFor()
    await check(page, 'map-no-leader')
    expect(errors).toEqual([])
  })
})
