// Goal: `raftway dev --demo` has a portal in which a visitor gets a working key, without a mail server. Method: the command and a real browser.
// @module-tag browser
import { expect, onTestFinished, test } from 'vitest'
import { shoot, useBrowser } from '#extensions/console/test/web/support/browser.ts'
import { Command, LAUNCHER, ROOT } from '#test/processes/command.ts'
import { needs } from '#test/skips/needs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const browser = useBrowser()

test('the demo shows the mail of its portal, and the key works', needs('chromium'), async () => {
  const folder = temporaryFolder()
  const args = ['dev', '--demo', '--nodes', '1', '--ports', 'auto', '--data-dir', folder]
  const dev = new Command(process.execPath, [LAUNCHER, ...args], ROOT)
  onTestFinished(async () => {
    dev.process.kill('SIGINT')
    await dev.ended
  })
  await dev.says(/in the README\.\n/)
  const [, portalUrl = '', inboxUrl = ''] = /portal is at (\S+) .* at (\S+)/.exec(dev.out) ?? []
  const page = await browser.open(portalUrl)
  await page.getByRole('heading', { name: 'Weather' }).getByRole('link').click()
  await page.getByRole('heading', { name: 'Get the forecast' }).waitFor()
  await shoot(page, 'demo-reference')

  await page.goto(`${portalUrl}login`)
  await page.getByLabel('Email address').fill('ann@example.com')
  await page.getByRole('button', { name: 'Send code' }).click()
  await page.getByRole('heading', { name: 'Enter your code' }).waitFor()
  const [link = '', code = ''] =
    /http\S+confirm#\S+\.(\d+)/.exec(await (await fetch(inboxUrl)).text()) ?? []
  await expect.poll(() => dev.said).toContain(link)
  await page.getByLabel('Code').fill(code)
  await page.getByRole('button', { name: 'Continue' }).click()
  await page.getByLabel('I accept the terms of Starter').check()
  await shoot(page, 'demo-plans')
  await page.getByRole('button', { name: /Starter/ }).click()
  const key = await page.locator('#secret').innerText()
  const response = await fetch(new URL('/weather/current/lisbon', portalUrl), {
    headers: { 'x-api-key': key },
  })
  expect(await response.json()).toMatchObject({ path: '/weather/current/lisbon' })
})
