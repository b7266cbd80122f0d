// Goal: operators decide on requests and manage developers in the console. Method: a real node and a real browser.
// @module-tag browser
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  errorsOf,
  expectAccessible,
  expectFits,
  shoot,
  useBrowser,
} from '#extensions/console/test/web/support/browser.ts'
import { Fleet } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'
import { TestPortal } from '../leader.ts'

const browser = useBrowser()
let fleet: Fleet
let node = ''

beforeAll(async () => {
  fleet = new Fleet()
  await fleet.form(1)
  node = fleet.nodes[0]!.url
})

afterAll(() => fleet.close())

describe('Approvals', needs('chromium'), () => {
  test('waiting requests need attention until they are approved or rejected', async () => {
    const portal = await TestPortal.open(node)
    const page = await browser.open(`${node}/console/#/`)
    const errors = errorsOf(page)
    const ann = await portal.logIn('ann@example.com')
    await ann.choose('business', {
      note: 'We build a <b>travel planner</b>, and expect about 50,000 requests per day.',
    })
    const bob = await portal.signUp('bob.with.a.long.name@research.example.org', 'business')
    await page.getByRole('link', { name: '2 developers are waiting for approval' }).click()
    await page.getByRole('cell', { name: '<b>travel planner</b>' }).waitFor()
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'approvals')

    await page.getByRole('button', { name: 'Approve ann' }).click()
    await expectAccessible(page)
    await shoot(page, 'approve')
    await page.getByRole('dialog').getByRole('button', { name: 'Approve' }).click()
    await page.getByRole('button', { name: 'Reject bob' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Reject' }).click()
    await page.getByText('No request is waiting').waitFor()
    expect(await ann.show()).toMatchObject({ account: { plans: ['business'], pending: null } })
    expect(await bob.show()).toMatchObject({ account: { plans: [], pending: null } })

    await page.getByRole('link', { name: 'History' }).click()
    await page.getByRole('row', { name: 'request for a Plan rejected' }).waitFor()
    expect(await page.getByRole('row', { name: 'sign-up' }).count()).toBe(0)
    await page.getByLabel('Self-service changes').selectOption('With self-service')
    await shoot(page, 'self-service')
    await page.getByRole('row', { name: 'sign-up' }).first().getByRole('link').click()
    await page.getByText('sign-up, requested the Plan business').waitFor()
    expect(errors).toEqual([])
  })

  test('a developer can get a hidden Plan, and be disabled and deleted', async () => {
    const portal = await TestPortal.open(node)
    const ann = await portal.signUp('ann@example.com')
    const [{ name }] = await portal.consumers()
    const page = await browser.open(`${node}/console/#/consumers/${name}`)
    await page.getByText('This Consumer and its keys are managed by portal').waitFor()
    await shoot(page, 'developer')
    const confirm = async (action: string): Promise<void> => {
      await page.getByRole('button', { name: action, exact: true }).click()
      await page.getByRole('dialog').getByRole('button', { name: action }).click()
    }
    await confirm('Disable')
    await expect.poll(() => ann.show()).toMatchObject({ account: { isSuspended: true } })
    await page.getByRole('link', { name: 'Edit' }).click()
    await page.getByLabel('Plans, one per line').fill('internal')
    await page.getByRole('button', { name: 'Review and save' }).click()
    await page.getByRole('dialog').getByRole('button', { name: /^Save/ }).click()
    await page.getByRole('link', { name: 'internal' }).waitFor()
    expect(await ann.show()).toMatchObject({
      account: { plans: ['internal'], keys: [{ isValid: true }] },
    })
    await confirm('Delete')
    await expect.poll(() => portal.consumers()).toEqual([])
  })
})
