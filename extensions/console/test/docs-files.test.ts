// @module-tag slow
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { createServer, get, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createConsoleServer } from '../console-files.ts'
import { renderDocsPage } from '../docs-page.ts'
import { SEARCH_PATH, type SearchEntry } from '../docs-protocol.ts'
import { readPage } from '#test/pages.ts'

const serve = createConsoleServer({ otherNodes: () => [] })
const server = createServer((request, response) => {
  if (!serve(request, response)) response.writeHead(404).end()
})
let base = ''

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  base = `http://127.0.0.1:${(server.address() as AddressInfo).port}/console/`
})

afterAll(() => void server.close())

test('every link, anchor and image that can be reached from the console or the search works', async () => {
  const sources = globSync('extensions/{console/web,*/console}/**/*.{ts,tsx}', {
    cwd: join(import.meta.dirname, '../../..'),
  })
  const pages = sources.flatMap(
    (file) => readPage(file).match(/(?<=docs: '|docs="|docsHref\(')[\w/-]+/g) ?? [],
  )
  const entries = (await (await fetch(base + SEARCH_PATH)).json()) as readonly SearchEntry[]
  const links = new Set([
    ...pages.map((page) => `${base}docs/${page}.md`),
    ...entries.map(({ href }) => new URL(href, base).href),
  ])
  const texts = new Map<string, string | null>([[base, '']])
  for (const link of links) {
    const [url = ''] = link.split('#')
    if (texts.has(url)) continue
    const response = await fetch(url)
    const text = await response.text()
    texts.set(url, response.ok ? text : null)
    for (const [, to = ''] of text.matchAll(/<(?:a href|img src)="(?!https?:)([^"]*)"/g))
      links.add(new URL(to, url).href)
  }
  const broken = [...links].filter((link) => {
    const [url = '', id] = link.split('#')
    return texts.get(url)?.includes(id === undefined ? '' : ` id="${id}"`) !== true
  })
  expect(texts.size).toBeGreaterThan(150)
  expect(broken).toEqual([])
})

test.each(['docs', 'docs/', 'docs/guides/rate-limiting'])(
  '%s is served as a page, with the policy of the console',
  async (path) => {
    const { headers } = await fetch(base + path, { method: 'HEAD' })
    const policy = (await fetch(base, { method: 'HEAD' })).headers.get('content-security-policy')
    expect(headers.get('content-type')).toContain('text/html')
    expect(headers.get('content-security-policy')).toBe(policy)
    expect(headers.get('x-content-type-options')).toBe('nosniff')
  },
)

test.each([
  ['docs/images/request.svg', 'image/svg+xml'],
  ['docs/images/console-api.png', 'image/png'],
  ['deploy/kubernetes/sidecar.yaml', 'text/plain'],
])('%s is served as %s, and may run no scripts', async (path, type) => {
  const { headers } = await fetch(base + path, { method: 'HEAD' })
  expect(headers.get('content-type')).toContain(type)
  expect(headers.get('content-security-policy')).toMatch(/^default-src 'none'(?!.*script-src)/)
  expect(headers.get('x-content-type-options')).toBe('nosniff')
})

test.each([
  'docs/missing.md',
  'docs/../README.md',
  'docs/%2e%2e/README.md',
  'docs/..\\README.md',
  'docs/generator/main.ts',
  'examples/hello.yaml',
  'package.json',
])('%s is not served', async (path) => {
  // fetch() would normalize the path.
  const [response] = (await once(get(base, { path: `/console/${path}` }), 'response')) as [
    IncomingMessage,
  ]
  expect(response.resume().statusCode).toBe(404)
})

test('HTML in a page is shown as text', () => {
  expect(
    renderDocsPage('docs/a.md', '# <b>\n\n## <b>\n\n<b>\n\n```<b> <b>\n<b>\n```', ''),
  ).not.toContain('<b>')
})
