// Goal: the console shows a rollout's progress, and can end it. Method: a real cluster and a real browser.
// @module-tag browser
import { expect, onTestFinished, test } from 'vitest'
import { call, Fleet } from '#test/processes/processes.ts'
import { needs } from '#test/skips/needs.ts'
import { errorsOf, expectAccessible, expectFits, shoot, useBrowser } from './support/browser.ts'

const browser = useBrowser()

test('the overview follows rollouts, and aborts or promotes them', needs('chromium'), async () => {
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  await fleet.form(1)
  await fleet.gateway()
  await fleet.connected(1)
  const api = fleet.nodes[0]!.url
  const page = await browser.open(`${api}/console/`)
  const errors = errorsOf(page)
  const panel = page.getByRole('region', { name: 'Rollouts' })
  const spec = { routes: [{ path: '/' }], upstream: 'http://127.0.0.1:9' }
  for (const [button, state, status] of [
    ['Abort', 'aborted', 404],
    ['Promote', 'promoted', 200],
  ] as const) {
    const operations = [{ op: 'put', kind: 'Api', name: 'shop', labels: { state }, spec }]
    await call(`${api}/v1/rollouts`, 'POST', { operations, steps: [10, 50] })
    await panel.getByText('too few requests to judge: 0').waitFor()
    await page.getByRole('link', { name: /^Rollout \d+ is in progress/ }).waitFor()
    await expectAccessible(page)
    await expectFits(page)
    await shoot(page, 'rollouts')
    await panel.getByRole('button', { name: button }).click()
    await panel.getByText(`${state} by`).waitFor()
    expect((await call(`${api}/v1/apis/shop`)).status).toBe(status)
  }
  await call(`${api}/v1/defaults/default`, 'PUT', {
    spec: { rollout: { steps: [50], bake: '1h' } },
  })
  await page.goto(`${api}/console/#/apis/shop`)
  await page.getByRole('button', { name: 'Delete' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
  await page.getByText(/^Rollout \d+ has started/).waitFor()
  await panel.getByRole('button', { name: 'Abort' }).waitFor()
  expect(errors).toEqual([])
})
