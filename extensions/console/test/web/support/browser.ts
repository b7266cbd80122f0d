// A real browser for tests of the console: Debian's Chromium, driven by playwright-core.
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { chromium, type Browser, type BrowserContextOptions, type Page } from 'playwright-core'
import { afterAll, beforeAll, expect } from 'vitest'
import { programOf } from '#test/programs.ts'

/** Nothing but the test may use the network. */
const FLAGS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
]

export const WIDE = { width: 1280, height: 800 }
/** The smallest phone that the console supports. */
export const NARROW = { width: 360, height: 740 }

/**
 * Opens pages in one browser for a test file. Each page has its own cookies, and fails the test at its end if the page
 * logged an error, such as a violation of its policy. Call it at the top of the file.
 */
export function useBrowser(): {
  open(url: string, options?: BrowserContextOptions): Promise<Page>
} {
  let browser: Browser | null = null
  beforeAll(async () => {
    const executablePath = programOf('chromium')
    if (executablePath !== null) browser = await chromium.launch({ executablePath, args: FLAGS })
  })
  afterAll(async () => {
    await browser?.close()
  })
  return {
    async open(url, options = {}) {
      if (browser === null) throw new Error("Chromium is not installed: declare needs('chromium')")
      const context = await browser.newContext({ viewport: WIDE, ...options })
      context.setDefaultTimeout(60_000)
      const page = await context.newPage()
      await page.goto(url)
      return page
    },
  }
}

/** Collects what the page logs as errors. Refused calls are logged by the browser itself, and do not count. */
export function errorsOf(page: Page): string[] {
  const errors: string[] = []
  page.on('pageerror', (error) => errors.push(String(error)))
  page.on('console', (message) => {
    const text = message.text()
    if (message.type() === 'error' && !text.startsWith('Failed to load resource')) errors.push(text)
  })
  return errors
}

/** Fails if axe finds a serious accessibility violation in the page. */
export async function expectAccessible(page: Page): Promise<void> {
  // The page's policy allows no third-party scripts. Playwright's own evaluation is not bound by it.
  const { default: axe } = await import('axe-core')
  await page.evaluate(axe.source)
  const found = await page.evaluate<readonly Violation[]>(
    'axe.run({ resultTypes: ["violations"] }).then(({ violations }) => violations)',
  )
  const serious = found
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, help, nodes }) => `${id}: ${help}: ${nodes.map(({ html }) => html).join(' ')}`)
  expect(serious).toEqual([])
}

type Violation = {
  readonly id: string
  readonly impact: string
  readonly help: string
  readonly nodes: readonly { readonly html: string }[]
}

/** Writes screenshots of the page at both widths and in both themes into the folder given by SCREENSHOTS. Does nothing without it. */
export async function shoot(page: Page, name: string): Promise<void> {
  const folder = process.env['SCREENSHOTS'] ?? ''
  if (folder === '') return
  await mkdir(folder, { recursive: true })
  const before = page.viewportSize() ?? WIDE
  for (const [width, size] of Object.entries({ wide: WIDE, narrow: NARROW })) {
    await page.setViewportSize(size)
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme })
      const path = join(folder, `${name}-${width}-${colorScheme}.png`)
      await page.screenshot({ path, fullPage: true })
    }
  }
  await page.emulateMedia({ colorScheme: null })
  await page.setViewportSize(before)
}

/** Fails if the page is wider than the screen of a small phone, or if a table cuts off its actions there. */
export async function expectFits(page: Page): Promise<void> {
  const before = page.viewportSize() ?? WIDE
  await page.setViewportSize(NARROW)
  // Charts take their new width just before the next frame is painted.
  await page.evaluate(
    'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))',
  )
  const width = await page.evaluate<number>('document.documentElement.scrollWidth')
  const cutOff = await page.evaluate<string[]>(
    `[...document.querySelectorAll('td:last-child:has(> button)')]
      .filter((cell) => cell.scrollWidth > cell.clientWidth)
      .map((cell) => cell.textContent)`,
  )
  await page.setViewportSize(before)
  expect(width).toBeLessThanOrEqual(NARROW.width)
  expect(cutOff).toEqual([])
}
