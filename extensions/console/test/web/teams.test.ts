// Goal: the console shows and keeps who owns a definition, and hides teams while there is only one. Method: a real node and a real
// browser. The tests share them, and run in order.
// @module-tag browser
import { afterAll, beforeAll, expect, test } from 'vitest'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { temporaryFolder } from '#test/kit/folders.ts'
import { call, Fleet } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'
import { expectAccessible, expectFits, shoot, useBrowser } from './support/browser.ts'

const browser = useBrowser()
const SPEC = { routes: [{ path: '/' }], plugins: { 'key-auth': {}, reply: { status: 204 } } }
let fleet: Fleet
let api = ''

beforeAll(async () => {
  const sealKey = join(temporaryFolder(), 'seal.key')
  writeFileSync(sealKey, Buffer.alloc(32, 1).toString('base64'), { mode: 0o600 })
  fleet = new Fleet()
  await fleet.form(1, ['--seal-key', sealKey])
  api = fleet.nodes[0]!.url
})

afterAll(() => fleet.close())

const get = async (path: string) => (await call(`${api}/v1/${path}`)).body

async function put(path: string, definition: object): Promise<void> {
  const { status, body } = await call(`${api}/v1/${path}`, 'PUT', definition)
  if (status >= 300) throw new Error(JSON.stringify(body))
}

async function save(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Review and save' }).click()
  await page.getByRole('dialog').getByRole('button', { name: /^Save/ }).click()
  await page.getByRole('dialog').waitFor({ state: 'detached' })
}

test('an editor does not mention teams until a Team is added', needs('chromium'), async () => {
  const page = await browser.open(`${api}/console/#/plans/+new`)
  await page.getByLabel('Description').waitFor()
  expect(await page.getByRole('main').innerText()).not.toMatch(/team|groups/i)
  await page.goto(`${api}/console/#/definitions/teams`)
  await page.getByRole('link', { name: 'Add a Team' }).click()
  await page.getByLabel('name', { exact: true }).fill('pay')
  await page.getByLabel('Targets').fill('10.2.0.0/16')
  await shoot(page, 'teams-new')
  await save(page)
  await page.getByRole('link', { name: 'pay', exact: true }).waitFor()
  expect((await get('teams/pay'))['spec']).toEqual({ targets: ['10.2.0.0/16'] })
  await expectAccessible(page)
})

test('a definition shows its owner, and keeps it through an edit', needs('chromium'), async () => {
  await put('plans/gold', { team: 'pay', sharedWith: ['default'], spec: {} })
  const page = await browser.open(`${api}/console/#/plans/gold/edit`)
  await page.getByText('Team pay, shared with default').waitFor()
  await page.getByLabel('Description').fill('The best')
  await expectAccessible(page)
  await shoot(page, 'teams-plan')
  await save(page)
  expect(await get('plans/gold')).toMatchObject({
    team: 'pay',
    sharedWith: ['default'],
    spec: { description: 'The best' },
  })
  await page.goto(`${api}/console/#/plans/gold/edit`)
  await page.getByLabel('Team', { exact: true }).fill('default')
  await page.getByLabel('Shared with, one per line').fill('*')
  await save(page)
  await page.getByText('Team default, shared with all teams').waitFor()
})

test(
  'a Secret can be shared, and stays so when its value is replaced',
  needs('chromium'),
  async () => {
    await put('secrets/key', { spec: { value: 'one' } })
    const page = await browser.open(`${api}/console/#/cluster/secrets`)
    await page.getByRole('button', { name: 'Share' }).click()
    await page.getByLabel('Shared with').fill('pay')
    await page.getByLabel('May be sent to').fill('id.example.com')
    await shoot(page, 'teams-share')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByRole('cell', { name: 'default, shared with pay' }).waitFor()
    await expectFits(page)
    await shoot(page, 'teams-secrets')
    await page.getByRole('button', { name: 'Replace' }).click()
    await page.getByLabel('Value').fill('two')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByText('Secret key was saved.').waitFor()
    expect(await get('secrets/key')).toMatchObject({
      sharedWith: ['pay'],
      spec: { hosts: ['id.example.com'] },
    })
  },
)

test('a new Consumer is valid at the API that its key is for', needs('chromium'), async () => {
  await put('teams/pay', { spec: { groups: ['pay'] } })
  await put('apis/ledger', { team: 'pay', spec: { ...SPEC, groups: ['pay'] } })
  await put('apis/route', { team: 'kubernetes', spec: { ...SPEC, groups: ['shop.edge'] } })
  await put('apis/shop', { spec: { ...SPEC, groups: ['shop'] } })
  for (const [name, team, spec] of [
    ['ledger', 'pay', undefined],
    ['route', undefined, ['shop.edge']],
    ['shop', undefined, undefined],
  ] as const) {
    const page = await browser.open(`${api}/console/#/consumers`)
    await page.getByRole('link', { name: 'Add a Consumer' }).first().click()
    await page.getByLabel('Name of the Consumer').fill(name)
    await page.getByLabel('Valid for').selectOption(name)
    await page.getByRole('button', { name: 'Add the Consumer and create a key' }).click()
    await page.getByText(`API key of ${name}`).waitFor()
    const stored = await get(`consumers/${name}`)
    expect([stored['team'], Reflect.get(Object(stored['spec']), 'groups')]).toEqual([team, spec])
  }
})

test('a token can be limited to a team', needs('chromium'), async () => {
  const page = await browser.open(`${api}/console/#/cluster/tokens`)
  await page.getByRole('button', { name: 'Create token' }).click()
  await page.getByLabel('Name').fill('ci')
  await page.getByLabel('Role').selectOption('editor')
  await page.getByLabel('Team').selectOption('pay')
  await shoot(page, 'teams-token')
  await page.getByRole('button', { name: 'Create', exact: true }).click()
  await page.getByRole('cell', { name: 'team pay' }).waitFor()
  expect((await get('tokens/ci'))['spec']).toMatchObject({ role: 'editor', team: 'pay' })
})
