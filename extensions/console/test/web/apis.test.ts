// Goal: first-time users can manage APIs in the browser. Method: a real cluster with a gateway, and a real browser.
// @module-tag browser
import type { Page } from 'playwright-core'
import { request } from 'undici'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { call, Fleet } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'
import { put } from '#test/kit/put.ts'
import { until } from '#test/kit/until.ts'
import { errorsOf, expectAccessible, expectFits, shoot, useBrowser } from './support/browser.ts'

const browser = useBrowser()
let fleet: Fleet
let api = ''
let traffic = ''
let target = ''

beforeAll(async () => {
  fleet = new Fleet()
  await fleet.form(1)
  api = fleet.nodes[0]!.url
  traffic = (await fleet.gateway()).traffic
  target = await fleet.target('shop')
  await fleet.connected(1)
  // The first editor waits for it, and on a busy machine that takes seconds.
  await call(`${api}/openapi.json`)
})

afterAll(async () => {
  await fleet.close()
})

async function open(path: string): Promise<Page> {
  return browser.open(`${api}/console/#/${path}`)
}

async function specOf(name: string): Promise<unknown> {
  return (await call(`${api}/v1/apis/${name}`)).body['spec']
}

describe('a newcomer', needs('chromium'), () => {
  test('adds an API, calls it with the command that the page shows, and protects it', async () => {
    const page = await open('apis')
    const errors = errorsOf(page)
    await page.getByRole('link', { name: 'Add an API' }).click()
    await page.getByLabel('Name').fill('shop')
    await page.getByLabel('Target').fill(target)
    await page.getByText('/shop/x', { exact: true }).waitFor()
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'apis-add')
    await page.getByRole('button', { name: 'Add the API' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()
    await page.getByText('The gateway serves it').waitFor()
    const line = await page.getByText(/^curl /).innerText()
    const url = /http:\S+/.exec(line)?.[0] ?? ''
    expect(url).toBe(`${traffic}/shop/`)
    expect((await request(url)).statusCode).toBe(200)
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'apis-one')
    await page.getByRole('button', { name: 'Require a key' }).click()
    await page.getByRole('dialog').getByText('key-auth').waitFor()
    await page.getByText('The node accepts this').waitFor()
    await shoot(page, 'apis-protect')
    await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()
    await page.getByRole('link', { name: 'Create key' }).waitFor()
    expect((await request(url)).statusCode).toBe(401)
    expect(errors).toEqual([])
  })
})

describe('the editor', needs('chromium'), () => {
  /** With fields that the form does not show at first. No two APIs may have the same route. */
  const specFor = (name: string) => ({
    hosts: [`${name}.example.com`],
    routes: [{ path: '/a/', headers: { 'x-canary': { present: true } }, priority: 5 }],
    upstream: { targets: [{ url: 'http://127.0.0.1:1', weight: 3 }] },
  })

  test('changes one value in the form, shows the difference, and leaves everything else alone', async () => {
    const spec = specFor('edited')
    await put(api, 'apis/edited', spec, { labels: { team: 'pets' } })
    const page = await open('apis/edited/edit')
    const errors = errorsOf(page)
    await page.getByLabel('Path', { exact: true }).fill('/b/')
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'editor-form')
    await page.getByRole('button', { name: 'Review and save' }).click()
    const changes = page.getByRole('region', { name: 'Changes' })
    await changes.getByText('path: /b/').waitFor()
    expect(await changes.innerText()).toContain('path: /a/')
    await expectAccessible(page)
    await page.getByLabel('Why (optional)').fill('a better path')
    await page.getByRole('button', { name: 'Save', exact: true }).click()
    await page.getByText('The gateway serves it').waitFor()
    expect(await specOf('edited')).toEqual({
      ...spec,
      routes: [{ ...spec.routes[0], path: '/b/' }],
    })
    await page.getByText('a better path').waitFor()
    expect(errors).toEqual([])
  })

  test('adds a plugin from a list with descriptions, using only the keyboard', async () => {
    const spec = specFor('plugged')
    await put(api, 'apis/plugged', spec)
    const page = await open('apis/plugged/edit')
    await page
      .getByRole('region', { name: 'Plugins' })
      .getByRole('button', { name: 'Add plugin' })
      .press('Enter')
    await page.getByRole('dialog').getByLabel('Search').fill('concurrent')
    await expectAccessible(page)
    await page.getByRole('button', { name: /^concurrency-limit/ }).press('Enter')
    await page.getByRole('group', { name: 'concurrency-limit', exact: true }).waitFor()
    await page.getByRole('button', { name: 'Review and save' }).press('Enter')
    await page.getByText('The node accepts this').waitFor()
    await page.getByRole('button', { name: 'Save', exact: true }).press('Enter')
    await page.getByText('The gateway serves it').waitFor()
    expect(await specOf('plugged')).toMatchObject({ plugins: { 'concurrency-limit': {} } })
  })

  test('shows the same definition as YAML, with inline errors and suggestions', async () => {
    const spec = specFor('written')
    await put(api, 'apis/written', spec)
    const page = await open('apis/written/edit')
    const errors = errorsOf(page)
    await page.getByLabel('Path', { exact: true }).fill('/from-the-form/')
    await page.getByRole('button', { name: 'YAML' }).click()
    const text = page.getByRole('textbox', { name: 'Definition as YAML' })
    await text.getByText('/from-the-form/').waitFor()
    await text.press('Control+End')
    await page.keyboard.insertText('# a note')
    await text.press('Enter')
    await page.keyboard.insertText('  ht')
    await text.press('t')
    await page.getByRole('option', { name: /^https/ }).click()
    await text.press('Escape')
    await page.keyboard.insertText('sometimes')
    await page.getByText('1 issue to fix').waitFor()
    expect(await text.locator('.cm-lintRange-error').innerText()).toBe('https: sometimes')
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'editor-yaml')
    await text.press('Control+Backspace')
    await page.keyboard.insertText('redirect')
    await page.getByRole('button', { name: 'Form' }).click()
    await page.getByLabel('Path', { exact: true }).fill('/again/')
    await page.getByRole('button', { name: 'YAML' }).click()
    await text.getByText('# a note').waitFor()
    await page.getByRole('button', { name: 'Review and save' }).click()
    await page.getByText('The node accepts this').waitFor()
    await page.getByRole('button', { name: 'Save', exact: true }).click()
    await page.getByText('The gateway serves it').waitFor()
    expect(await specOf('written')).toEqual({
      ...spec,
      https: 'redirect',
      routes: [{ ...spec.routes[0], path: '/again/' }],
    })
    expect(errors).toEqual([])
  })

  test('loses no keystroke in YAML mode, even if the user types faster than the page renders', async () => {
    await put(api, 'apis/fast', specFor('fast'))
    const page = await open('apis/fast/edit?as=yaml')
    const text = page.getByRole('textbox', { name: 'Definition as YAML' })
    await text.press('Control+End')
    await Promise.all(
      '# typed in no time'.split('').map((letter) => page.keyboard.insertText(letter)),
    )
    await text.press('Enter')
    await page.keyboard.insertText('# and went on')
    await text.getByText('# and went on').waitFor()
    expect(await text.innerText()).toContain('# typed in no time\n')
  })

  test('merges the changes of two users, and prompts where they conflict', async () => {
    const spec = specFor('shared')
    await put(api, 'apis/shared', spec)
    const page = await open('apis/shared/edit')
    await page.getByLabel('Path', { exact: true }).fill('/mine/')
    await page.getByRole('textbox', { name: 'hosts' }).fill('mine.example.com')
    const theirs = { ...spec, hosts: ['theirs.example.com'], https: 'redirect' }
    await put(api, 'apis/shared', theirs)
    await page.getByText('Someone else has changed this in the meantime').waitFor()
    await page.getByRole('button', { name: 'Review and save' }).click()
    await page.getByRole('region', { name: 'Their changes' }).getByText('https: redirect').waitFor()
    await page.getByRole('region', { name: 'Your changes' }).getByText('path: /mine/').waitFor()
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'editor-conflict')
    await page.getByLabel(/^Theirs: .*theirs.example.com/).check()
    await page.getByRole('button', { name: 'Continue with both changes' }).click()
    await page.getByRole('button', { name: 'Review and save' }).click()
    await page.getByText('The node accepts this').waitFor()
    await page.getByRole('button', { name: 'Save', exact: true }).click()
    await page.getByText('The gateway serves it').waitFor()
    expect(await specOf('shared')).toEqual({
      ...theirs,
      routes: [{ ...spec.routes[0], path: '/mine/' }],
    })
  })

  test('keeps unsaved input while the user visits another page', async () => {
    const spec = specFor('kept')
    await put(api, 'apis/kept', spec)
    const page = await open('apis/kept/edit')
    await page.getByLabel('Path', { exact: true }).fill('/not-saved/')
    await page.getByRole('link', { name: 'Overview' }).last().click()
    await page.getByRole('heading', { name: 'Routes' }).waitFor()
    await page.getByRole('link', { name: 'Routes', exact: true }).click()
    expect(await page.getByLabel('Path', { exact: true }).inputValue()).toBe('/not-saved/')
    await page.getByRole('button', { name: 'Discard changes' }).click()
    expect(await page.getByLabel('Path', { exact: true }).inputValue()).toBe('/a/')
  })
})

describe('the tabs of an API', needs('chromium'), () => {
  /** With fields and shapes that the purpose-built forms do not show. */
  const richSpec = (name: string) => ({
    hosts: [`${name}.example.com`],
    routes: [
      {
        path: '/orders/',
        methods: ['GET', 'PURGE'],
        priority: 5,
        rewrite: { prefix: '/v2/', method: 'POST' },
      },
      { path: '/health', match: 'exact', plugins: { 'key-auth': false } },
    ],
    upstream: {
      targets: [{ url: target, weight: 3 }],
      health: { active: { path: '/', healthyAfter: 4 } },
    },
    plugins: {
      'key-auth': { header: ['X-Key', 'X-Old-Key'] },
      'rate-limit': { limits: [{ name: 'burst', limit: 50, window: '7s', scope: 'cluster' }] },
      cors: { origins: [{ regex: 'https://a+[.]example[.]com' }] },
      headers: { response: { set: { 'X-Shop': 'yes' }, remove: ['Server'] } },
    },
  })

  async function check(page: Page, name: string): Promise<void> {
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, name)
  }

  async function save(page: Page): Promise<void> {
    await page.getByRole('button', { name: 'Review and save' }).click()
    await page.getByRole('button', { name: 'Save', exact: true }).click()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
  }

  async function addPlugin(page: Page, name: string) {
    await page.getByRole('button', { name: 'Add plugin' }).click()
    await page
      .getByRole('dialog')
      .getByRole('button', { name: new RegExp(`^${name} `) })
      .click()
    return page.getByRole('group', { name, exact: true })
  }

  test('share one draft, and change only the fields that were edited', async () => {
    const spec = richSpec('tabs')
    await put(api, 'apis/tabs', spec)
    const page = await open('apis/tabs/routes')
    const errors = errorsOf(page)
    const tab = (name: string) =>
      page.getByLabel('Sections of the API').getByRole('link', { name }).click()
    await page.getByText('/health').waitFor()
    await check(page, 'apis-routes')
    await page.getByText('/orders/').click()
    await page.getByRole('button', { name: 'POST', exact: true }).click()
    await (await addPlugin(page, 'cache')).getByLabel('Cache for', { exact: true }).fill('5m')
    await check(page, 'apis-route')
    await tab('Plugins')
    await page.getByLabel('Requests', { exact: true }).fill('600')
    await page.getByLabel('Per', { exact: true }).selectOption('minute')
    await page.getByRole('button', { name: 'Add response header' }).click()
    await page.getByLabel('Name of response header 3').pressSequentially('X-Shop-Id')
    await page.getByLabel('Value of response header 3').fill('7')
    await check(page, 'apis-plugins')
    await tab('Upstream')
    await page.getByLabel('Weight').fill('')
    await page.getByLabel('Check path').fill('/health')
    await page.getByLabel('Connect', { exact: true }).fill('2s')
    await page.getByLabel('Connect', { exact: true }).fill('')
    await page.getByLabel('Forward to').selectOption('A shared Upstream')
    await page.getByLabel('Forward to').selectOption('Targets')
    await check(page, 'apis-upstream')
    await save(page)
    const [orders, health] = spec.routes
    expect(await specOf('tabs')).toEqual({
      ...spec,
      routes: [
        {
          ...orders,
          methods: ['GET', 'PURGE', 'POST'],
          plugins: { cache: { defaultTtl: '5m' } },
        },
        health,
      ],
      upstream: {
        targets: [{ url: target }],
        health: { active: { path: '/health', healthyAfter: 4 } },
      },
      plugins: {
        ...spec.plugins,
        'rate-limit': {
          limits: [{ name: 'burst', limit: 600, window: '1m', scope: 'cluster' }],
        },
        headers: { response: { set: { 'X-Shop': 'yes', 'X-Shop-Id': '7' }, remove: ['Server'] } },
      },
    })
    // The next edit starts from the saved version.
    await page.getByLabel('Weight').fill('2')
    await save(page)
    await tab('History')
    await page.getByText('weight: 2').waitFor()
    await check(page, 'apis-history')
    await page.getByRole('link', { name: 'Edit definition' }).click()
    expect(await page.getByRole('textbox', { name: 'Definition as YAML' }).innerText()).toMatch(
      /hosts:.*routes:\s+- path:.*methods:.*upstream:\s+targets:/s,
    )
    expect(errors).toEqual([])
  })

  test('add files from the catalog, with a root', async () => {
    await put(api, 'apis/website', {
      routes: [{ path: '/website/' }],
      upstream: { targets: [{ url: target }] },
    })
    const page = await open('apis/website/plugins')
    const files = await addPlugin(page, 'files')
    await files.getByRole('textbox', { name: /^root/i }).fill('www')
    await expectAccessible(page)
    await save(page)
    expect(await specOf('website')).toMatchObject({ plugins: { files: { root: 'www' } } })
  })

  test('add the common plugins from a catalog in groups', async () => {
    await put(api, 'apis/common', {
      routes: [{ path: '/common/' }],
      upstream: { targets: [{ url: target }] },
    })
    const page = await open('apis/common/plugins')
    await page.getByRole('button', { name: 'Add plugin' }).click()
    await page.getByRole('region', { name: 'Authentication' }).getByText('basic-auth').waitFor()
    await check(page, 'apis-catalog')
    await page.keyboard.press('Escape')
    await (await addPlugin(page, 'key-auth')).getByLabel('Query parameter').fill('key')
    await (await addPlugin(page, 'jwt')).getByLabel('Issuers').fill('https://login.example.com')
    await (
      await addPlugin(page, 'cors')
    )
      .getByLabel('Allowed origins')
      .fill('https://app.example.com')
    await (await addPlugin(page, 'quota')).getByLabel('Per', { exact: true }).selectOption('day')
    const gate = await addPlugin(page, 'forward-auth')
    await gate.getByLabel('Service URL').fill('http://gate:4180/')
    await gate.getByLabel('Headers to copy').fill('X-User')
    const allow = await addPlugin(page, 'ip-allow')
    await allow.getByLabel('Allowed addresses').fill('10.0.0.0/8\nnowhere')
    await page.getByText(/issue to fix: spec.plugins.ip-allow.networks.1/).waitFor()
    expect(await allow.getByLabel('Allowed addresses').getAttribute('aria-invalid')).toBe('true')
    await check(page, 'apis-common')
    await allow.getByLabel('Allowed addresses').fill('10.0.0.0/8')
    await page.getByRole('button', { name: 'More settings for key-auth' }).click()
    await page
      .getByRole('dialog')
      .getByRole('button', { name: /^basic/ })
      .click()
    await save(page)
    expect(await specOf('common')).toHaveProperty('plugins', {
      'key-auth': { query: 'key', basic: true },
      jwt: { issuers: ['https://login.example.com'] },
      'forward-auth': { url: 'http://gate:4180/', copyHeaders: ['X-User'] },
      cors: { origins: ['https://app.example.com'] },
      quota: { quotas: [{ name: 'quota', limit: 100_000, period: 'day' }] },
      'ip-allow': { networks: ['10.0.0.0/8'] },
    })
  })

  test('have the same forms as Plans and Upstreams', async () => {
    const limits = [{ name: 'all', limit: 600, window: '1m' }]
    await call(`${api}/v1/plans/gold`, 'PUT', { spec: { limits } })
    await call(`${api}/v1/upstreams/pool`, 'PUT', { spec: { targets: [{ url: target }] } })
    const page = await open('plans/gold/edit')
    expect(await page.getByLabel('Per', { exact: true }).locator(':checked').innerText()).toBe(
      'minute',
    )
    expect(await page.getByLabel('Counted').locator(':checked').innerText()).toBe('per gateway')
    await check(page, 'editor-plan')
    await page.goto(`${api}/console/#/upstreams/pool/edit`)
    expect(await page.getByLabel('Target URL').inputValue()).toBe(target)
  })
})

describe('a definition that is missing', needs('chromium'), () => {
  test.each(['apis', 'consumers', 'upstreams'])(
    'is reported as missing in %s, and has no buttons',
    async (path) => {
      const page = await open(`${path}/gone`)
      await page.getByText(/^The \w+ “gone” does not exist/).waitFor()
      const buttons = page.getByRole('main').getByRole('button')
      expect(await buttons.allInnerTexts()).toEqual([])
    },
  )
})

describe('the page of an API', needs('chromium'), () => {
  test('warns of a target that fails its health check', async () => {
    const upstream = {
      targets: [{ url: 'http://127.0.0.1:1' }],
      health: { active: { path: '/', interval: '100ms', unhealthyAfter: 1 } },
    }
    await put(api, 'apis/ill', { routes: [{ path: '/ill/' }], upstream })
    const page = await open('apis/ill')
    await page.getByText('A target is failing').waitFor()
    expect(await page.getByRole('alert').innerText()).toContain('http://127.0.0.1:1')
    await shoot(page, 'apis-ill')
  })

  test('shows the time in its plugins, and so does the page of the gateways', async () => {
    const plugins = { validate: { body: { type: 'object' } } }
    const spec = {
      routes: [{ path: '/timed/' }],
      upstream: { targets: [{ url: target }] },
      plugins,
    }
    await call(`${api}/v1/apis/timed?wait=applied`, 'PUT', { spec })
    for (const path of ['apis/timed', 'gateways']) {
      const page = await open(path)
      const row = page.getByLabel('Time in plugins').getByRole('row', { name: /validate/ })
      await until(
        'the plugin is listed',
        async () => {
          await call(`${traffic}/timed/`, 'POST', {})
          return row.isVisible()
        },
        30_000,
      )
      expect(await row.innerText()).toMatch(/ms\s+.*%/)
      await shoot(page, `plugin-time-${path.replace('/', '-')}`)
    }
  })
})

describe('a request', needs('chromium'), () => {
  test('is sent through the gateway, and its response links to its record', async () => {
    const spec = { routes: [{ path: '/sent/' }], upstream: { targets: [{ url: target }] } }
    await call(`${api}/v1/apis/sent?wait=applied`, 'PUT', { spec })
    const page = await open('apis/sent')
    await page.getByRole('link', { name: 'Test a request' }).click()
    await page.getByLabel('Headers').fill('Authorization: Bearer hush')
    await page.getByRole('button', { name: 'Send request' }).click()
    const response = page.getByRole('region', { name: 'Response' })
    await response.getByRole('heading', { name: 'Response 200' }).waitFor()
    const words = await response.innerText()
    expect(words).toContain('"path": "/sent/"')
    const id = /X-Request-Id: (\S+)/.exec(words)?.[1]
    expect(await response.getByRole('link').getAttribute('href')).toBe(`#/requests/${id}`)
    expect(page.url()).not.toContain('hush')
    await page.getByRole('region', { name: 'Decision' }).waitFor()
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'apis-sent')
  })

  test('is explained in plain language: the matching route, the plugins, the target and the losing routes', async () => {
    const upstream = { targets: [{ url: target }] }
    const plugins = { 'key-auth': {} }
    await put(api, 'apis/wide', { routes: [{ path: '/why/' }], upstream })
    await put(api, 'apis/narrow', {
      routes: [{ path: '/why/not/', rewrite: { prefix: '/v2/' } }],
      upstream,
      plugins,
    })
    const page = await open('apis/narrow/explain')
    await page.getByLabel('URL').fill('http://any.example.com/why/not/7')
    await page.getByRole('button', { name: 'Explain without sending' }).press('Enter')
    const decision = page.getByRole('region', { name: 'Decision' })
    await decision.getByText('/v2/7').waitFor()
    const words = await decision.innerText()
    for (const part of ['narrow', 'key-auth', 'wide']) expect(words).toContain(part)
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'apis-explain')
    // The URL preserves the query.
    await page.reload()
    await decision.getByText('/v2/7').waitFor()
  })
})

test('a managed API is read-only, and names the object to edit', needs('chromium'), async () => {
  const labels = {
    'raftway.dev/managed-by': 'kubernetes',
    'kubernetes/kind': 'HTTPRoute',
    'kubernetes/namespace': 'store',
    'kubernetes/name': 'cart',
  }
  await put(api, 'apis/managed', { routes: [{ path: '/managed/' }], upstream: target }, { labels })
  const page = await open('apis/managed')
  await page.getByText('HTTPRoute store/cart').waitFor()
  await page.getByText(/^curl /).waitFor()
  const buttons = page.getByRole('button', { name: /^(Delete|Require a key|Review and save)$/ })
  expect(await buttons.count()).toBe(0)
  await page.getByRole('link', { name: 'View definition' }).click()
  const yaml = page.getByLabel('Definition as YAML')
  expect(await yaml.getAttribute('aria-readonly')).toBe('true')
  expect(await buttons.count()).toBe(0)
})
