// @module-tag slow
/**
 * Goal: a target gets no identity that the gateway has not verified. Method: random APIs configure identity headers and credentials at
 * random levels, and a client forges them in random spellings, on every route, with and without a valid credential.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { benchOf } from '../gateway/support/plugin-bench.ts'
import { startSamples, tokenOf } from './samples.ts'

const spelling = (name: string): fc.Arbitrary<string> =>
  fc
    .tuple(fc.constantFrom('-', '-', '_', '.', '~'), fc.boolean())
    .map(([mark, isUpper]) => (isUpper ? name.toUpperCase() : name).replaceAll('-', mark))

test('a forged identity header reaches the target on no route of the API, in no spelling', async () => {
  const { options, definitions } = await startSamples()
  const bench = await benchOf({}, {}, definitions)
  const upstream = { targets: [{ url: bench.targetUrl }] }
  const gate = { url: options['forward-auth']?.url ?? '', timeout: '30s' }
  const tellers = (name: string): readonly PluginSet[] => [
    { 'forward-auth': { ...gate, copyHeaders: [name] } },
    { 'forward-auth': { ...gate, identityHeader: name } },
    { 'key-auth': {}, authentication: { headers: { consumer: name } } },
    { 'key-auth': {}, authentication: { headers: { claims: { email: name } } } },
    { 'key-auth': {}, headers: { request: { set: { [name]: '{{consumer.name}}' } } } },
    { 'key-auth': {}, headers: { request: { default: { [name]: '{{claims.sub}}' } } } },
    { 'key-auth': {}, jwt: { ...options.jwt, header: name, keep: true } },
    { 'key-auth': {}, mtls: { proxies: { networks: ['10.0.0.0/8'], header: name }, keep: true } },
  ]
  const cases = fc.record({
    plugins: fc.constantFrom('X-Who-Is', 'x_who_is').chain((n) => fc.constantFrom(...tellers(n))),
    level: fc.constantFrom('Defaults', 'Api', 'route', 'internal'),
    sibling: fc.constantFrom<PluginSet>({}, { 'key-auth': {} }, { buffer: { bytesMax: 1_024 } }),
    names: fc.tuple(...['x-who-is', 'x-consumer-name', 'x-real-ip'].map(spelling)),
  })
  const property = fc.asyncProperty(cases, async ({ plugins, level, sibling, names }) => {
    const isOfRoute = level === 'route' || level === 'internal'
    const off = Object.fromEntries(Object.keys(plugins).map((name) => [name, false]))
    const routes = [
      { path: '/own', ...(isOfRoute && { plugins }) },
      { path: '/sibling', plugins: { ...(!isOfRoute && off), ...sibling } },
      { path: '/' },
    ]
    const spec = { routes, upstream, ...(level === 'Api' && { plugins }) }
    const front = { routes: [{ path: '/' }], upstream: { api: 'inner' } }
    const all: DefinitionInput[] = [
      { kind: 'Defaults', name: 'default', spec: level === 'Defaults' ? { plugins } : {} },
      { kind: 'Api', name: 'inner', spec: { ...spec, internal: true } },
      { kind: 'Api', name: 'shop', spec: level === 'internal' ? front : spec },
    ]
    bench.worker.adopt(...all)
    const forged = names.map((name) => `${name}: forged\r\n`).join('')
    for (const path of ['/own', '/sibling', '/plain']) {
      const credentials = 'X-Api-Key: key-of-ada\r\nX-Pass: pass-of-ada\r\n'
      const { status } = await bench.ask(`GET ${path} HTTP/1.1\r\n${credentials}${forged}`)
      // The service of the samples sends no such `identityHeader`.
      if (status === 401 && plugins['forward-auth']?.identityHeader !== undefined) continue
      expect(status).toBe(200)
      expect(bench.reached.at(-1)).not.toContain('forged')
    }
  })
  await fc.assert(property, { numRuns: 80 })
})

test.each([
  ['jwt', 'Bearer for.ged.x', 'Basic b3duOnB3'],
  ['jwt', 'Token for.ged.x', 'Basic b3duOnB3'],
  ['basic-auth', 'Basic Zm9yOmdlZA==', 'Bearer own'],
  ['hmac', 'Signature keyId="forged"', 'Bearer own'],
])(
  'where %s keeps its credential, other routes remove "%s" and forward "%s"',
  async (name, forged, other) => {
    const plugins = { [name]: { keep: true, ...(name === 'jwt' && { keys: [{ secret: 'jwt' }] }) } }
    const bench = await benchOf({ routes: [{ path: '/own', plugins }, { path: '/' }] }, {}, [
      { kind: 'Secret', name: 'jwt', spec: { value: 'x'.repeat(32) } },
    ])
    for (const value of [forged, other]) await bench.get(`Authorization: ${value}`)
    const received = bench.reached.map((head) => /^Authorization: (.*)/m.exec(head)?.[1])
    expect(received).toEqual([undefined, other])
  },
)

test('beside a valid credential, no other credential of the route reaches the target', async () => {
  const { options, definitions } = await startSamples()
  const bench = await benchOf({}, {}, definitions)
  const token = tokenOf('ada')
  type Part = { readonly header?: string; readonly query?: string; readonly cookie?: string }
  const valid: readonly Part[] = [
    { header: 'X-Api-Key: key-of-ada' },
    { header: `X-Jwt: ${token}` },
    { query: `access_token=${token}` },
    { cookie: `jwt=${token}` },
  ]
  const forgeries = fc.oneof(
    ...['x-jwt', 'x-token', 'x-api-key'].map((name) =>
      spelling(name).map((each): Part => ({ header: `${each}: for.ged.x` })),
    ),
    fc.constantFrom<Part>(
      { header: 'Authorization: Basic for.ged' },
      { header: 'Authorization: Signature for.ged' },
      { header: 'Signature-Input: for.ged' },
      { cookie: 'jwt=for.ged.x' },
      ...['access_token', 'access.token', 'access_token[]'].map((name) => ({
        query: `${name}=for.ged.x`,
      })),
    ),
  )
  const cases = [fc.boolean(), fc.constantFrom(...valid), forgeries] as const
  const property = fc.asyncProperty(...cases, async (keep, good, forged) => {
    const plugins = {
      authentication: { attempts: false },
      'key-auth': { keep },
      'basic-auth': { keep },
      hmac: { keep },
      jwt: { ...options.jwt, query: 'access_token', cookie: 'jwt', keep },
      'oauth2-introspection': { ...options['oauth2-introspection'], keep },
    } as PluginSet
    const spec = {
      routes: [{ path: '/' }],
      upstream: { targets: [{ url: bench.targetUrl }] },
      plugins,
    }
    bench.worker.adopt({ kind: 'Api', name: 'shop', spec })
    const ask = (...parts: readonly Part[]) => {
      const all = (place: keyof Part) => parts.flatMap((part) => part[place] ?? [])
      const lines = [...all('header'), `Cookie: ${[...all('cookie'), 'a=b'].join('; ')}`]
      return bench.ask(`GET /?${all('query').join('&')} HTTP/1.1\r\n${lines.join('\r\n')}\r\n`)
    }
    expect((await ask(good)).status).toBe(200)
    expect(bench.reached.at(-1)?.includes(Object.values(good)[0] ?? '')).toBe(keep)
    expect([200, 401]).toContain((await ask(good, forged)).status)
    expect(bench.reached.at(-1)).not.toContain('for.ged')
  })
  await fc.assert(property, { numRuns: 100 })
})
