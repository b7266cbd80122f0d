// Goal: a route that protects a path also protects its file under every other name. Method: for each name of a file, protect only that
// one, and request all others without a key.
// @module-tag slow
import { expect, test } from 'vitest'
import { consumer, withKey } from 'raftway/testing'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { startSite } from './site.ts'

const GUARD = { 'key-auth': {} }
const SUFFIXES = ['', '.gz', '.br', '%2Ezst']
const ENCODINGS = [{}, { 'accept-encoding': 'gzip' }]
const files = { root: 'site', extensions: ['html'] }

function withVariants(name: string): Record<string, string> {
  return Object.fromEntries(['', '.gz', '.br', '.zst'].map((end) => [name + end, 'SECRET']))
}

const FILES = { ...withVariants('ä b.html'), ...withVariants('d/index.html'), 'open.html': 'open' }
const NAMES = [
  ['/%C3%A4%20b', '/%C3%A4%20b.html'],
  ['/d/', '/d/index', '/d/index.html'],
]

test.each(NAMES.flatMap((names) => names.map((name) => [name, names] as const)))(
  'protecting %s protects its other names, also behind a rewrite and in an internal API',
  async (name, names) => {
    const ways: Record<string, object> = {
      '': {},
      '/rewritten': { rewrite: { prefix: '/' } },
      '/inner': { rewrite: { prefix: '/' }, upstream: { api: 'inner' }, plugins: { files: false } },
    }
    const routes = Object.entries(ways).flatMap(([start, way]) => [
      { path: `${start}/`, ...way },
      { path: start + name, match: 'exact', plugins: GUARD },
    ]) as ApiSpec['routes']
    const inner = { internal: true, routes: [{ path: '/' }], plugins: { files } }
    const site = await startSite(
      FILES,
      { routes, plugins: { files } },
      { kind: 'Api', name: 'inner', spec: inner },
      consumer('ada', withKey('k')),
    )
    for (const start of Object.keys(ways)) {
      for (const path of names.flatMap((each) => SUFFIXES.map((end) => start + each + end)))
        for (const headers of ENCODINGS)
          expect((await site.get(path, headers)).text, `GET ${path}`).not.toBe('SECRET')
      expect((await site.get(`${start}/open`)).text).toBe('open')
    }
    expect((await site.get(name, { 'x-api-key': 'k' })).text).toBe('SECRET')
  },
)

test('a protected file is not a fallback, and a protected variant is not chosen', async () => {
  const routes = [
    { path: '/' },
    { path: '/staff', plugins: GUARD },
    { path: '/a.txt.gz', plugins: GUARD },
  ]
  const site = await startSite(
    { 'staff/app.html': 'SECRET', 'a.txt': 'plain', 'a.txt.gz': 'SECRET' },
    { routes, plugins: { files: { root: 'site', fallback: '/staff/app.html' } } },
  )
  for (const path of ['/missing', '/%ff', '//x/y']) expect((await site.get(path)).status).toBe(404)
  expect((await site.get('/a.txt', { 'accept-encoding': 'gzip' })).text).toBe('plain')
})

test('a public route within a protected one, and a file beside a protected API, are served', async () => {
  const open = { 'key-auth': false } as const
  const routes = [
    { path: '/' },
    { path: '/about', plugins: open },
    { path: '/pub', plugins: open },
    { path: '/pub/api' },
  ]
  const site = await startSite(
    { 'about.html': 'about', 'pub/api.js': 'script' },
    { routes, plugins: { ...GUARD, files } },
  )
  expect((await site.get('/about')).text).toBe('about')
  expect((await site.get('/pub/api.js')).text).toBe('script')
})
