// Goal: a Team with some hosts and paths can never capture requests for other hosts or paths, in any spelling. Method: a table written
// by hand, then random routes and random requests, compared with the gateway's own matching.
// @module-tag slow
import '../../kit/test-plugins.ts'
import * as fc from 'fast-check'
import { beforeAll, describe, expect, test } from 'vitest'
import { Teams } from '#shared/routing/teams/teams.ts'
import { findViolations } from '#shared/routing/teams/violations.ts'
import { MATCHES, type RouteSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { compileTable, matchRoute, otherRoutes } from '#shared/routing/table.ts'
import { api, request } from '../../shared/routing/samples.ts'
import { anAuthority, aPair } from '../tls/certificates.ts'

function pathsOutside(definition: DefinitionInput, hosts: readonly string[]): readonly string[] {
  const spec = { groups: ['default'], hosts: [...hosts] }
  const teams = new Teams([{ kind: 'Team', name: 'a', spec }])
  const config = { teams, find: () => undefined, findIssuer: () => undefined }
  return findViolations({ ...definition, team: 'a' }, config).flatMap(({ type, path }) =>
    type === 'host' ? path.replace('spec.', '') : [],
  )
}

describe('a host', () => {
  test.each([
    ['b.example', 'b.example', true],
    ['B.Example', 'b.eXample', true],
    ['b.example', 'x.b.example', false],
    ['b.example', '.b.example', false],
    ['b.example', '*.b.example', false],
    ['*.b.example', 'b.example', false],
    ['*.b.example', '.b.example', false],
    ['*.b.example', '*.b.example', true],
    ['*.b.example', 'y.x.b.example', true],
    ['*.b.example', '.x.b.example', true],
    ['*.b.example', 'xb.example', false],
    ['.b.example', 'b.example', true],
    ['.b.example', '*.b.example', true],
    ['.b.example', '.b.example', true],
    ['.b.example', '.example', false],
    ['.b.example', 'xb.example', false],
  ])('%s is for %s: %s', (entry, host, isWithin) => {
    const found = pathsOutside(api('a', { hosts: [host], routes: [{ path: '/' }] }), [entry])
    expect(found).toEqual(isWithin ? [] : ['hosts.0'])
  })
})

describe('shop.test/shop/ is', () => {
  const cases: readonly (readonly [string, RouteSpec['match'], boolean])[] = [
    ['/shop/', 'prefix', true],
    ['/shop', 'prefix', true],
    ['/%73hop/x', 'prefix', true],
    ['/shopping', 'prefix', false],
    ['/Shop/', 'prefix', false],
    ['/', 'prefix', false],
    ['//shop/', 'prefix', false],
    ['/shop%2Fx', 'prefix', false],
    ['/shop', 'exact', true],
    ['/shop/a', 'exact', true],
    ['/shop', 'text-prefix', false],
    ['/shop/', 'text-prefix', true],
    ['/shop/{id}', 'template', true],
    ['/shop/{id}.json', 'template', true],
    ['/shop/{rest*}', 'template', true],
    ['/shop{rest*}', 'template', false],
    ['/{shop}/x', 'template', false],
    ['^/shop/[0-9]+', 'regex', true],
    ['^/shop', 'regex', false],
    ['^/shop/?', 'regex', false],
    ['^/shop/|^/admin/', 'regex', false],
    ['^/(shop/a|shop/b)', 'regex', true],
    ['(?i)^/shop/', 'regex', false],
    ['(?m)^/shop/', 'regex', false],
    ['/shop/', 'regex', false],
  ]
  test.each(cases)('for %s as %s: %s', (path, match = 'prefix', isWithin) => {
    for (const entry of ['shop.test/shop/', 'shop.test/shop', '.test/shop/']) {
      const routes = [{ path: '/shop/first' }, { path, match }]
      const found = pathsOutside(api('a', { hosts: ['shop.test'], routes }), [entry])
      expect(found).toEqual(isWithin ? [] : ['routes.1.path'])
    }
  })

  test('for each of its own hosts alone', () => {
    const hosts = ['shop.test/shop/', 'cart.test/cart/', 'shop.test/basket']
    const routes = (path: string) => ({ hosts: ['shop.test', 'cart.test'], routes: [{ path }] })
    for (const path of ['/shop/', '/cart/'])
      expect(pathsOutside(api('a', routes(path)), hosts)).toEqual(['routes.0.path'])
    const own = { hosts: ['shop.test'], routes: [{ path: '/shop/' }, { path: '/basket/x' }] }
    expect(pathsOutside(api('a', own), hosts)).toEqual([])
    expect(pathsOutside(api('a', { routes: [{ path: '/shop/' }] }), hosts)).toEqual(['hosts'])
  })
})

describe('a Certificate', () => {
  let certificate: DefinitionInput
  const hosts = ['shop.test', '*.cart.test']
  const spec = { certificate: '', key: '' }

  beforeAll(async () => {
    const { cert, key } = await aPair(await anAuthority(), { hosts })
    Object.assign(spec, { certificate: cert, key })
    certificate = certificateWith({})
  })

  function certificateWith(more: object): DefinitionInput {
    const parsed = parseDefinition({ kind: 'Certificate', name: 'c', spec: { ...spec, ...more } })
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
    return parsed.value
  }

  test('covers whole hosts, by its own list or by the names in the certificate', () => {
    expect(pathsOutside(certificate, ['shop.test', '.cart.test'])).toEqual([])
    expect(pathsOutside(certificate, ['shop.test', 'cart.test'])).toEqual(['certificate'])
    expect(pathsOutside(certificate, ['shop.test/shop/', '.cart.test'])).toEqual(['certificate'])
    const listed = certificateWith({ hosts: ['SHOP.test', 'other.test'] })
    expect(pathsOutside(listed, ['shop.test'])).toEqual(['hosts.1'])
    const forAll = certificateWith({ default: true })
    expect(pathsOutside(forAll, ['shop.test', '.cart.test'])).toEqual(['default'])
  })
})

test('an accepted route never matches requests for other hosts or paths, nor makes them ambiguous', () => {
  const piece = fc.constantFrom(
    '/',
    'shop',
    '/shop/',
    'admin',
    'Shop',
    '%73',
    '%2F',
    ';v',
    '.',
    'x',
    'hop',
  )
  const special = fc.constantFrom('{id}', '{rest*}', '^', '|', '?', '(', ')', '.*', '(?i)', '$')
  const text = fc.array(piece, { maxLength: 5 }).map((parts) => `/${parts.join('')}`)
  const written = fc
    .array(fc.oneof({ weight: 3, arbitrary: piece }, special), { maxLength: 6 })
    .chain((parts) =>
      fc
        .constantFrom('/shop/', '^/shop/', '/shop', '/', '^/', '')
        .map((start) => start + parts.join('')),
    )
  const host = fc.constantFrom('b.test', 'x.b.test', 'y.x.b.test', 'c.test')
  const pattern = fc.constantFrom(
    'b.test',
    '.b.test',
    '*.b.test',
    'x.b.test',
    '*.x.b.test',
    '.test',
  )
  const match = fc.constantFrom(...MATCHES)
  const plugins = { 'test-key': {} }
  let passed = 0
  fc.assert(
    fc.property(
      fc.record({ path: written, match }),
      pattern,
      fc.array(fc.record({ path: text, host }), { minLength: 20, maxLength: 20 }),
      (route, served, requests) => {
        const own = api('own', { hosts: [served], routes: [{ ...route, plugins }] })
        const table = compileTable([own, api('others', { routes: [{ path: '/' }] })])
        if (!table.ok || pathsOutside(own, ['.b.test/shop/']).length > 0) return
        passed++
        for (const { path, host: name } of requests) {
          const plain = path.replaceAll('%73', 's')
          const isOwn = /(^|\.)b\.test$/.test(name) && /^\/shop(\/|$)/.test(plain)
          const asked = request(path, { host: name })
          const found = matchRoute(table.table, asked)
          if (isOwn || found === null) continue
          expect(found.api).toBe('others')
          const isPlain = /^[a-z./]*$/.test(path) && !path.includes('//')
          expect(isPlain ? otherRoutes(table.table, asked, found) : []).toEqual([])
        }
      },
    ),
    { numRuns: 3_000 },
  )
  expect(passed).toBeGreaterThan(300)
})
