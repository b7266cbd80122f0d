// Goal: the console asks for a token where the API does, reports when the session has ended, and survives the loss of its node.
// Method: real nodes and a real browser.
// @module-tag browser
import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { formatToken, hashOfSecret } from '#shared/callers/token-text.ts'
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startOpenIdProvider,
  type OpenIdProvider,
} from '#test/gateway/support/openid-provider.ts'
import { call, Fleet } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'
import { eventually } from '#test/kit/until.ts'
import { expectAccessible, expectFits, shoot, useBrowser } from './support/browser.ts'
import { startProxy } from './support/proxy.ts'

const browser = useBrowser()

describe('with tokens', needs('chromium'), () => {
  let fleet: Fleet
  let url = ''
  let admin = ''
  let provider: OpenIdProvider

  beforeAll(async () => {
    fleet = new Fleet()
    provider = await startOpenIdProvider()
    provider.habits.claims = { groups: ['ops'], email: 'ada@example.com', email_verified: true }
    const openId = ['--openid-issuer', provider.issuer, '--openid-client-id', CLIENT_ID]
    const roles = ['--openid-client-secret', CLIENT_SECRET, '--openid-roles', 'groups:ops=editor']
    await fleet.form(1, ['--auth', 'on', ...openId, ...roles])
    const [node] = fleet.nodes
    url = node!.url
    admin = await eventually(
      'the first token',
      () => /rwt_bootstrap\.[\w-]+/.exec(node!.output)?.[0],
    )
  })

  afterAll(async () => {
    await fleet.close()
    await provider.target.close()
  })

  test('signs in at an OpenID provider, and returns to the original view', async () => {
    const page = await browser.open(`${url}/console/#/cluster/tokens`)
    await page.getByRole('link', { name: /^Sign in at 127/ }).click()
    await page.getByRole('link', { name: 'Tokens' }).waitFor()
    expect(page.url()).toBe(`${url}/console/#/cluster/tokens`)
    await page.getByText('openid/ada@example.com (editor)').waitFor()
    // An editor cannot create tokens.
    await page.getByRole('region', { name: 'Tokens' }).waitFor()
    expect(await page.getByRole('button', { name: 'New token' }).count()).toBe(0)
  })

  test('signs in and out, and reports why a token was rejected', async () => {
    const page = await browser.open(`${url}/console/#/cluster`)
    await page.getByRole('heading', { name: 'Sign in to Raftway' }).waitFor()
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'sign-in')
    await page.getByLabel('Token').fill('rwt_bootstrap.wrong')
    await page.getByLabel('Token').press('Enter')
    await page.getByRole('alert').getByText('The token is not known').waitFor()
    await page.getByLabel('Token').fill(admin)
    await page.getByRole('button', { name: 'Sign in' }).click()
    // The address is kept.
    await page.getByRole('heading', { level: 1, name: 'Cluster' }).waitFor()
    const [cookie] = await page.context().cookies()
    expect(cookie).toMatchObject({ httpOnly: true, secure: true, sameSite: 'Strict', path: '/v1' })
    expect(await page.evaluate('document.cookie')).toBe('')
    const key = await page.evaluate<string>(
      'Object.values(localStorage).find((value) => value.length === 43)',
    )
    const copied = { cookie: `${cookie?.name}=${cookie?.value}`, 'raftway-session-key': key }
    expect((await call(`${url}/v1/apis`, 'GET', undefined, copied)).status).toBe(200)
    await page.goto(`${url}/console/#/cluster/backups`)
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Download' }).click(),
    ])
    expect(await download.failure()).toBeNull()
    await page.getByRole('button', { name: 'Sign out' }).click()
    await page.getByRole('heading', { name: 'Sign in to Raftway' }).waitFor()
    expect(await page.context().cookies()).toEqual([])
    expect((await call(`${url}/v1/apis`, 'GET', undefined, copied)).status).toBe(401)
  })

  test('opens over TLS without --api-cert, after the warning about its certificate', async () => {
    const page = await browser.open('about:blank')
    const secure = `${url.replace('http:', 'https:')}/console/`
    // Users can proceed past this error, unlike one about the algorithm.
    await expect(page.goto(secure)).rejects.toThrow('ERR_CERT_AUTHORITY_INVALID')
    await page.locator('#details-button').click()
    await page.locator('#proceed-link').click()
    await page.getByLabel('Token').fill(admin)
    await page.getByLabel('Token').press('Enter')
    await page.getByRole('heading', { level: 1, name: 'Overview' }).waitFor()
  })

  test('offers a viewer no change of Consumers', async () => {
    const headers = { authorization: `Bearer ${admin}` }
    const secret = randomBytes(32).toString('base64url')
    const spec = { role: 'viewer', hash: hashOfSecret(secret) }
    await call(`${url}/v1/tokens/vera`, 'PUT', { spec }, headers)
    await call(`${url}/v1/consumers/acme`, 'PUT', { spec: {} }, headers)
    await call(`${url}/v1/consumers/acme/keys`, 'POST', { name: 'ci' }, headers)
    const page = await browser.open(`${url}/console/#/consumers/acme`)
    await page
      .getByLabel('Token')
      .fill(formatToken({ letter: 't', name: 'vera', secret, fingerprint: '' }))
    await page.getByLabel('Token').press('Enter')
    await page.getByRole('cell', { name: 'ci', exact: true }).waitFor()
    const changes = page.getByRole('button', {
      name: /^(Disable|Delete|Create|Set|Rotate|Revoke)\b/,
    })
    expect(await changes.count()).toBe(0)
    await page.getByRole('link', { name: 'Consumers' }).first().click()
    await page.getByRole('link', { name: 'acme' }).waitFor()
    expect(await page.getByRole('link', { name: 'Add a Consumer' }).count()).toBe(0)
  })

  test('prompts for a new sign-in when the token is revoked', async () => {
    const headers = { authorization: `Bearer ${admin}` }
    const secret = randomBytes(32).toString('base64url')
    const spec = { role: 'viewer', hash: hashOfSecret(secret) }
    await call(`${url}/v1/tokens/eve`, 'PUT', { spec }, headers)
    const page = await browser.open(`${url}/console/`)
    await page
      .getByLabel('Token')
      .fill(formatToken({ letter: 't', name: 'eve', secret, fingerprint: '' }))
    await page.getByLabel('Token').press('Enter')
    await page.getByRole('heading', { level: 1, name: 'Overview' }).waitFor()
    await call(`${url}/v1/tokens/eve`, 'DELETE', undefined, headers)
    await page.getByRole('heading', { name: 'Sign in to Raftway' }).waitFor()
    expect(await page.getByRole('status').innerText()).toBe('The token is not known.')
  })
})

describe('three nodes', needs('chromium'), () => {
  let fleet: Fleet

  beforeAll(async () => {
    fleet = new Fleet()
    await fleet.form(3)
  })

  afterAll(async () => {
    await fleet.close()
  })

  test('tabs share one connection for changes, and immediately show the changes of other users', async () => {
    const [node] = fleet.nodes
    const proxy = await startProxy(node!.url)
    const page = await browser.open(`${proxy.url}/console/`)
    const other = await page.context().newPage()
    await other.goto(`${proxy.url}/console/`)
    for (const each of [page, other])
      await each.getByText('Put your first API behind the gateway').waitFor()
    const spec = { hosts: ['a.example.com'], routes: [{ path: '/' }], upstream: 'a' }
    const operations = [
      {
        op: 'put',
        kind: 'Upstream',
        name: 'a',
        spec: { targets: [{ url: 'http://127.0.0.1:9' }] },
      },
      { op: 'put', kind: 'Api', name: 'a', spec },
    ]
    const written = await call(`${fleet.nodes[1]!.url}/v1/transactions`, 'POST', {
      operations,
      message: 'the first of all',
    })
    expect(written.status).toBe(200)
    for (const each of [page, other]) await each.getByText('the first of all').waitFor()
    expect(proxy.paths.filter((path) => path === '/v1/live')).toHaveLength(1)
    proxy.close()
  })

  test('fails over to another node when its own is lost, and notifies the user', async () => {
    const [node] = fleet.nodes
    const page = await browser.open(`${node!.url}/console/#/history`)
    await page.getByRole('heading', { level: 1, name: 'History' }).waitFor()
    await node!.kill('SIGKILL')
    await page.getByText(`${node!.name} has not responded for`).waitFor()
    await shoot(page, 'lost-node')
    await page.getByText(`${node!.name} did not respond, so you are on`).waitFor()
    expect(page.url()).not.toContain(node!.url)
    await page.getByRole('heading', { level: 1, name: 'History' }).waitFor()
  })
})
