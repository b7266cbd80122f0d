// Goal: operators can run a cluster without a command line: inspect it, undo changes, and grant access. Method: a real cluster with a
// gateway, and a real browser.
// @module-tag browser
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Page } from 'playwright-core'
import { call, Fleet, type Json } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'
import { eventually } from '#test/kit/until.ts'
import { errorsOf, expectAccessible, expectFits, shoot, useBrowser } from './support/browser.ts'

const browser = useBrowser()
let fleet: Fleet
let url = ''

/** Opens a page of the console, and runs the common checks: no errors, no accessibility violations, and a fit on narrow screens. */
async function open(path: string, title: string): Promise<Page> {
  const page = await browser.open(`${url}/console/#/${path}`)
  await page.getByRole('heading', { level: 1, name: title }).waitFor()
  return page
}

async function checkAndShoot(page: Page, name: string): Promise<void> {
  await expectAccessible(page)
  await expectFits(page)
  await shoot(page, name)
}

function apiAt(host: string): Json {
  return { hosts: [host], routes: [{ path: '/' }], upstream: 'shop' }
}

async function write(message: string, ...operations: readonly Json[]): Promise<void> {
  const written = await call(`${url}/v1/transactions?wait=applied`, 'POST', { operations, message })
  expect(written).toMatchObject({ status: 200 })
}

describe('a cluster with a gateway', needs('chromium'), () => {
  beforeAll(async () => {
    fleet = new Fleet()
    await fleet.form(3, ['--analytics', 'on'])
    url = fleet.nodes[0]!.url
    await fleet.gateway()
    await fleet.connected(1)
    const target = await fleet.target('shop')
    await write(
      'open the shop',
      { op: 'put', kind: 'Upstream', name: 'shop', spec: { targets: [{ url: target }] } },
      { op: 'put', kind: 'Api', name: 'shop', spec: apiAt('shop.example.com') },
    )
    await write('move the shop', {
      op: 'put',
      kind: 'Api',
      name: 'shop',
      spec: apiAt('new.example.com'),
    })
  })

  afterAll(async () => {
    await fleet.close()
  })

  test('Overview shows traffic, nodes, gateways and what changed', async () => {
    const page = await open('', 'Overview')
    const errors = errorsOf(page)
    await page.getByText('1 of 1 gateway up to date').waitFor()
    await page.getByText('move the shop').waitFor()
    const [gateway] = fleet.gateways
    await eventually('a request is counted', async () => {
      await call(gateway!.traffic, 'GET', undefined, { host: 'new.example.com' })
      const seen = await call(`${url}/v1/analytics`)
      return (seen.body['rows'] as Json[])[0]
    })
    await page.getByText('No problems found').waitFor()
    await page
      .getByRole('region', { name: 'Busiest APIs' })
      .getByRole('link', { name: 'shop' })
      .waitFor()
    await page.getByRole('img', { name: /^Requests per minute/ }).waitFor()
    await checkAndShoot(page, 'overview')
    expect(errors).toEqual([])
  })

  test('History shows the effect of a change, and rolls it back after a preview', async () => {
    const page = await open('history', 'History')
    const errors = errorsOf(page)
    await checkAndShoot(page, 'history')
    await page.getByRole('link', { name: '2', exact: true }).click()
    await page.getByText('new.example.com').waitFor()
    await checkAndShoot(page, 'revision')
    await page.getByRole('button', { name: 'Roll back to before it' }).click()
    const dialog = page.getByRole('dialog', { name: 'Roll back to revision 1' })
    await dialog.getByText('shop.example.com').waitFor()
    await dialog.getByLabel('Message').fill('the new address was wrong')
    await checkAndShoot(page, 'rollback')
    await dialog.getByRole('button', { name: 'Roll back' }).click()
    await page.getByRole('heading', { level: 1, name: 'Revision 3' }).waitFor()
    await page.getByText('the new address was wrong').waitFor()
    const { body } = await call(`${url}/v1/apis/shop`)
    expect(body['spec']).toMatchObject({ hosts: ['shop.example.com'] })
    expect(errors).toEqual([])
  })

  test('History reverts one change and keeps later ones, or explains the conflict', async () => {
    const put = (name: string, host: string): Json => ({
      op: 'put',
      kind: 'Api',
      name,
      spec: apiAt(host),
    })
    await write('a typo', put('shop', 'shpo.example.com'))
    await write('open the blog', put('blog', 'blog.example.com'))
    const page = await open('history/2', 'Revision 2')
    const dialog = page.getByRole('dialog')
    await page.getByRole('button', { name: 'Revert this change' }).click()
    await dialog.getByText('Api "shop" was changed again in revision 4').waitFor()
    expect(await dialog.getByRole('button', { name: 'Revert' }).isDisabled()).toBe(true)
    await shoot(page, 'revert-conflict')
    await dialog.getByRole('button', { name: 'Cancel' }).click()
    await page.goto(`${url}/console/#/history/4`)
    await page.getByText('a typo').waitFor()
    await page.getByRole('button', { name: 'Revert this change' }).click()
    await dialog.getByText('shpo.example.com').waitFor()
    await checkAndShoot(page, 'revert')
    await dialog.getByRole('button', { name: 'Revert' }).click()
    await page.getByRole('heading', { level: 1, name: 'Revision 6' }).waitFor()
    await page.getByText('revert revision 4').waitFor()
    const { body } = await call(`${url}/v1/apis/shop`)
    expect(body['spec']).toMatchObject({ hosts: ['shop.example.com'] })
    expect((await call(`${url}/v1/apis/blog`)).status).toBe(200)
  })

  test('a risky write is made only after a confirmation', async () => {
    await write('open the wiki', { op: 'put', kind: 'Api', name: 'wiki', spec: apiAt('wiki.test') })
    const { body } = await call(`${url}/v1/apis/wiki`, 'DELETE')
    await call(`${url}/v1/revert`, 'POST', { revision: body['revision'] })
    const page = await open('apis/wiki', 'wiki')
    await page.getByRole('button', { name: 'Delete' }).click()
    const risks = page.getByRole('dialog', { name: 'Confirm a risky change' })
    for (const [name, status] of [
      ['Cancel', 200],
      ['Write anyway', 404],
    ] as const) {
      await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
      await risks.getByText('was withdrawn in revision').waitFor()
      await risks.getByRole('button', { name }).click()
      await expect.poll(async () => (await call(`${url}/v1/apis/wiki`)).status).toBe(status)
    }
  })

  test('Cluster transfers leadership', async () => {
    const page = await open('cluster', 'Cluster')
    await checkAndShoot(page, 'nodes')
    await page.getByRole('button', { name: 'Make leader' }).first().click()
    const dialog = page.getByRole('dialog')
    const name = /Make (\w+) the leader/.exec(await dialog.getByRole('heading').innerText())?.[1]
    await dialog.getByRole('button', { name: 'Make leader' }).click()
    await page.getByText(`${name} is now the leader.`).waitFor()
    expect((await fleet.leader()).name).toBe(name)
  })

  test('Cluster creates a token, shows it once, and revokes it', async () => {
    const page = await open('cluster/tokens', 'Cluster')
    await page.getByRole('button', { name: 'Create token' }).click()
    await page.getByLabel('Name').fill('ci')
    await checkAndShoot(page, 'new-token')
    await page.getByRole('button', { name: 'Create', exact: true }).press('Enter')
    const token = await page.getByText(/^rwt_ci\./).innerText()
    await shoot(page, 'made-token')
    await page.getByRole('button', { name: 'Close' }).click()
    const authorization = `Bearer ${token}`
    expect((await call(`${url}/v1/apis`, 'GET', undefined, { authorization })).status).toBe(200)
    await checkAndShoot(page, 'tokens')
    await page.getByRole('row', { name: /^ci/ }).getByRole('button', { name: 'Revoke' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Revoke' }).click()
    await page.getByRole('row', { name: /^ci/ }).getByText('revoked').waitFor()
    expect((await call(`${url}/v1/apis`, 'GET', undefined, { authorization })).status).toBe(401)
  })

  test('Gateways lists them, and forgets one that is gone', async () => {
    const page = await open('gateways', 'Gateways')
    await page.getByText('serves revision').first().waitFor()
    await checkAndShoot(page, 'gateways')
    await fleet.gateways[0]!.kill('SIGKILL')
    await page.getByRole('link', { name: 'gw1' }).click()
    await page.getByRole('button', { name: 'Forget' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Forget' }).click()
    await page.getByText('No gateway has connected yet').waitFor()
    expect((await call(`${url}/v1/gateways`)).body['items']).toEqual([])
  })

  test('Cluster offers a backup', async () => {
    const page = await open('cluster/backups', 'Cluster')
    await checkAndShoot(page, 'backups')
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Download' }).click(),
    ])
    expect(download.suggestedFilename()).toMatch(/^raftway-\w+-\d+\.backup$/)
    expect(await download.failure()).toBeNull()
  })
})
