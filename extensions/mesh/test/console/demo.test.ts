// Goal: `raftway dev --demo` has services whose failing and denied calls the console and the suggested commands show, and it leaves
// nothing behind. Method: the command and a real browser.
// @module-tag browser
import { expect, onTestFinished, test } from 'vitest'
import {
  errorsOf,
  expectAccessible,
  expectFits,
  shoot,
  useBrowser,
} from '#extensions/console/test/web/support/browser.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { Command, isGone, LAUNCHER, pasteWell, ROOT } from '#test/processes/command.ts'
import { needs } from '#test/skips/needs.ts'

const browser = useBrowser()

async function startDev(folder: string, ...flags: readonly string[]) {
  const args = ['dev', ...flags, '--nodes', '1', '--ports', 'auto', '--data-dir', folder]
  const dev = new Command(process.execPath, [LAUNCHER, ...args], ROOT)
  const stop = () => (dev.process.kill('SIGINT'), dev.ended)
  onTestFinished(async () => void (await stop()))
  await dev.says(/in the README\.\n/)
  const [, node = ''] = /(http:\S+)\/console\//.exec(dev.out) ?? []
  /** Runs the suggestion whose comment starts with this text. */
  const run = (what: string): Promise<string> => {
    const [, line = 'false'] = new RegExp(`# ${what}.*\n +(.*)`).exec(dev.out) ?? []
    return pasteWell(line.replace(/^.*?raftway/, `'${process.execPath}' '${LAUNCHER}'`), ROOT)
  }
  return { out: dev.out, node, run, stop }
}

test('the demo has three services with failing and denied calls', needs('chromium'), async () => {
  const folder = temporaryFolder()
  const { out, node, run, stop } = await startDev(folder, '--demo')
  const page = await browser.open(`${node}/console/#/services`)
  const errors = errorsOf(page)
  const calls = page.getByRole('region', { name: 'Map of calls' }).getByRole('listitem')
  await calls.filter({ hasText: /storefront calls checkout[\d.]+\/s$/ }).waitFor()
  await calls.filter({ hasText: /checkout calls inventory.*% failed$/ }).waitFor()
  await calls.filter({ hasText: /storefront calls inventory [\d.]+\/s denied$/ }).waitFor()
  await page
    .getByRole('row', { name: /^inventory 1 of 1 ready checkout [\d.]+ [\d.]+ %/ })
    .waitFor()
  await expectAccessible(page)
  await expectFits(page)
  await shoot(page, 'demo-services')

  expect(await run('List the services')).toMatch(/^checkout +1\/1 .* storefront$/m)
  expect(await run('See whose calls')).toMatch(/^storefront +inventory /m)
  expect(await run('Call checkout')).toContain('"service":"checkout","caller":"storefront"')
  expect(await run('Get 403')).toContain('CALLER_NOT_ALLOWED')

  await page.getByRole('link', { name: 'inventory 1 of 1 ready' }).press('Enter')
  await page.getByRole('row', { name: /^inventory-1 ready 127\.0\.0\.1:\d+/ }).waitFor()
  await page.locator('.facts').getByRole('link', { name: 'inventory' }).waitFor()
  await page.getByRole('figure', { name: 'Latency' }).waitFor()
  await expectAccessible(page)
  await expectFits(page)
  await shoot(page, 'demo-service')
  await page.getByRole('link', { name: 'Show requests' }).click()
  await page
    .getByRole('row', { name: /403 GET \/stock .*may not call.* storefront inventory/ })
    .first()
    .waitFor()
  await page.goBack()
  await page.locator('.facts').getByRole('link', { name: 'inventory' }).click()
  await page.getByRole('link', { name: 'Routes' }).click()
  await page.getByLabel('callers, one per line').fill('checkout\nstorefront')
  await page.getByRole('button', { name: 'Review and save' }).click()
  await page.getByRole('dialog').getByRole('button', { name: /^Save/ }).click()
  await expect.poll(() => run('Get 403')).toContain('"service":"inventory","caller":"storefront"')
  expect(errors).toEqual([])
  await page.context().close()

  const sidecars = Array.from(out.matchAll(/ sidecar +(\d+)/g), ([, pid]) => Number(pid))
  expect(await stop()).toMatchObject({ code: 0 })
  expect(sidecars.map(isGone)).toEqual([true, true, true])
  // A run without the demo does not miss the sidecars.
  const later = await startDev(folder)
  const { items } = await (await fetch(`${later.node}/v1/gateways`)).json()
  const isMissed = ({ connected, status }: { connected: boolean; status: string }): boolean =>
    !connected && status !== 'stopped'
  expect(items.filter(isMissed)).toEqual([])
})
