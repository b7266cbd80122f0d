/**
 * Goal: with the API from the guide, a browser logs in at oauth2-proxy and keeps its session through renewals. Method: the issuer
 * accepts each refresh token once, so a single lost cookie causes a second login.
 */
import { randomUUID } from 'node:crypto'
import { chromium } from 'playwright-core'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'
import { testGateway } from 'raftway/testing'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { blocksOf } from '#test/pages.ts'
import { pathOf } from '#test/programs.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { needs } from '#test/skips/needs.ts'

vi.stubEnv('OAUTH2_PROXY_COOKIE_REFRESH', '1s')
afterAll(() => void vi.unstubAllEnvs())
const server = sharedServer('oauth2-proxy')

test.for([0, 120])(
  'a browser of a user with %i groups logs in once, and keeps its session through renewals',
  needs('chromium'),
  async (count, context) => {
    const { url = '', issuer = '' } = server.of(context)
    const groups = Array.from({ length: count }, () => randomUUID())
    await fetch(`${issuer}/groups`, { method: 'PUT', body: JSON.stringify(groups) })
    const target = await startTarget(({ headers, url: path }, response) =>
      response
        .writeHead(Number(/\d{3}$/.exec(path ?? '')?.[0] ?? 200), { 'Content-Type': 'text/plain' })
        .end(`${path} for ${String(headers['x-auth-request-email'])}`),
    )
    const guide = blocksOf('docs/guides/single-sign-on.md').find(({ mark }) => mark === 'wiki.yaml')
    const text = (guide?.text ?? '')
      .replace('wiki.example.com', 'localhost')
      .replace('http://127.0.0.1:9000', target.url)
      .replaceAll('http://127.0.0.1:4180', url)
    const worker = await testGateway({
      definitions: [parse(text) as DefinitionInput],
      clock: Date.now,
    })
    const browser = await chromium.launch({ executablePath: pathOf('chromium') })
    onTestFinished(async () => {
      await browser.close()
      await Promise.all([worker.stop({ drainMs: 0 }), target.close()])
    })
    const page = await browser.newPage()
    // A request for the icon could renew the session in parallel.
    await page.route('**/favicon.ico', (route) => route.abort())
    const origin = `http://localhost:${worker.port}`
    const visit = async (path: string): Promise<string | undefined> =>
      (await page.goto(origin + path))?.text()
    const session = async (): Promise<string> =>
      JSON.stringify(await page.context().cookies(origin))

    expect(await visit('/page?a=b')).toBe('/page?a=b for user@example.com')
    for (const path of ['/200', '/500', '/404', '/200']) {
      const before = await session()
      const renewed = async (): Promise<string> => {
        expect(await visit(path)).toBe(`${path} for user@example.com`)
        return session()
      }
      await expect.poll(renewed).not.toBe(before)
    }
    const records = worker.records()
    expect(records.filter(({ path }) => path === '/oauth2/callback')).toHaveLength(1)
    expect(records.at(-1)?.credential).toBe('user@example.com')
    expect(target.requests.at(-1)?.headers['x-auth-request-groups'] ?? '').toBe(groups.join())

    const headers = { accept: 'application/json', 'x-auth-request-email': 'eve@example.com' }
    expect((await fetch(origin, { headers })).status).toBe(401)
  },
)
