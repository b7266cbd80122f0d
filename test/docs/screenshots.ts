// npx node test/docs/screenshots.ts [MINUTES]: starts the demo cluster, and saves pages of its console to docs/images/.
// It first collects traffic for 5 minutes, or for MINUTES, so that the charts are not empty.
import { readFile } from 'node:fs/promises'
import { hostname, userInfo } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { chromium, type Page } from 'playwright-core'
import { Command, LAUNCHER, ROOT } from '../processes/command.ts'
import { programOf } from '../programs.ts'
import { temporaryFolder } from '../kit/folders.ts'

/** File name → address in the console. */
const PAGES = {
  'console-overview': '#/',
  'console-api': '#/apis/orders',
  'console-consumer': '#/consumers/acme-mobile',
  'console-requests': '#/requests',
  'console-history': '#/history',
}
const VIEWPORT = { width: 1280, height: 1140 }

/** The console uses the system's font. This one makes the images the same on every machine. */
const FONT = new URL(
  import.meta.resolve('@fontsource-variable/inter/files/inter-latin-wght-normal.woff2'),
)
/** A page has loaded its data when it has started no request for this long. */
const QUIET_MS = 1_000

const minutes = Number(process.argv[2] ?? 5)
if (!(minutes >= 0)) {
  console.error('Usage: npx node test/docs/screenshots.ts [MINUTES]')
  process.exit(2)
}
const executablePath = programOf('chromium')
if (executablePath === null) {
  console.error('Chromium is not installed. Run: npm run test:install -- chromium')
  process.exit(1)
}
const folder = temporaryFolder()
const args = ['dev', '--demo', '--ports', 'auto', '--data-dir', folder]
const cluster = new Command(process.execPath, [LAUNCHER, ...args], ROOT)
// The cluster has its own process group, which Ctrl-C does not reach.
process.once('SIGINT', () => process.exit(130))
process.once('exit', () => cluster.process.kill())
try {
  const [consoleUrl] = await cluster.says(/http:\/\/\S+\/console\//)
  console.error(`Collecting traffic for ${minutes} min at ${consoleUrl}`)
  await pause(minutes * 60_000)
  await using browser = await chromium.launch({ executablePath })
  for (const [name, address] of Object.entries(PAGES)) {
    for (const colorScheme of ['light', 'dark'] as const) {
      // Only the README has a dark image.
      if (colorScheme === 'dark' && name !== 'console-overview') continue
      await using page = await browser.newPage({ viewport: VIEWPORT, colorScheme })
      const file = `docs/images/${name}${colorScheme === 'dark' ? '-dark' : ''}.png`
      await load(page, `${consoleUrl}${address}`)
      await hideMachine(page)
      await page.screenshot({ path: join(ROOT, file), animations: 'disabled' })
      console.log(file)
    }
  }
} finally {
  cluster.process.kill()
  await cluster.ended
}

/** Opens a page and waits for its data. Throws if the console does not start, or if a request fails. */
async function load(page: Page, url: string): Promise<void> {
  const failures: string[] = []
  page.on('pageerror', (error) => failures.push(String(error)))
  page.on('response', (response) => {
    if (response.status() >= 400) failures.push(`${response.status()} from ${response.url()}`)
  })
  await page.goto(url)
  await page
    .getByRole('main')
    .getByRole('heading')
    .first()
    .waitFor()
    .catch((cause: unknown) => {
      throw new Error(`${url} shows no page: correct its address in PAGES`, { cause })
    })
  // The console keeps a stream open, so Playwright's `networkidle` never happens.
  for (let round = 0; round < 10; round++) {
    const request = await page.waitForEvent('request', { timeout: QUIET_MS }).catch(() => null)
    if (request === null) break
  }
  await page.getByText('Loading …').first().waitFor({ state: 'hidden' })
  if (failures.length > 0) throw new Error(`${url}:\n${failures.join('\n')}`)
}

/** Replaces what depends on this machine: the font, and the user and host that the history shows as the author. */
async function hideMachine(page: Page): Promise<void> {
  const author = JSON.stringify(`${userInfo().username}@${hostname()}`)
  await page.evaluate(`(async () => {
    const bytes = Uint8Array.from(atob('${await readFile(FONT, 'base64')}'), (c) => c.charCodeAt(0))
    document.fonts.add(await new FontFace('Inter', bytes, { weight: '100 900' }).load())
    document.body.style.fontFamily = 'Inter, sans-serif'
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)
    while (texts.nextNode()) texts.currentNode.data = texts.currentNode.data.replaceAll(${author}, 'alice@laptop')
  })()`)
}
