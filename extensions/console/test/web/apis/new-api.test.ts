import { describe, expect, test } from 'vitest'
import { curlText } from '#extensions/console/web/apis/curl-text.ts'
import { draftApi, buildExample, type NewApi } from '#extensions/console/web/apis/new-api.ts'
import {
  summarizeAccess,
  addressText,
  targetText,
} from '#extensions/console/web/apis/api-summary.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'

const KNOWN = ['key-auth', 'jwt'].map((name) => ({ name, isAuthenticator: true, isMerged: false }))

const API: NewApi = { name: 'shop', address: '', target: 'http://10.0.0.7:9000', access: 'open' }

describe('a new API', () => {
  test.each([
    ['its name as the path without an address', {}, { path: '/shop/' }, undefined],
    ['a path alone for any host', { address: '/v1/' }, { path: '/v1/' }, undefined],
    ['all of a host', { address: 'api.example.com' }, { path: '/' }, ['api.example.com']],
    [
      'host and path of a whole address',
      { address: 'https://API.example.com:443/a' },
      { path: '/a' },
      ['api.example.com'],
    ],
    [
      'the path of the target in place of its own',
      { target: '10.0.0.7:9000/v2/' },
      { path: '/shop/', rewrite: { prefix: '/v2/' } },
      undefined,
    ],
  ])('gets %s', (_what, answers, route, hosts) => {
    const draft = draftApi({ ...API, ...answers })
    expect(draft.spec.routes).toEqual([route])
    expect(draft.spec.hosts).toEqual(hosts)
    expect(draft.spec.upstream).toEqual({ targets: [{ url: 'http://10.0.0.7:9000' }] })
    expect(parseDefinition(draft).ok).toBe(true)
  })

  test('shows what the target gets', () => {
    expect(buildExample(API)).toEqual({ from: '/shop/x', to: 'http://10.0.0.7:9000/shop/x' })
    const moved = { ...API, address: 'a.example.com/s', target: 'http://t:1/v2/' }
    expect(buildExample(moved)).toEqual({ from: 'a.example.com/s/x', to: 'http://t:1/v2/x' })
  })
})

test.each([
  ['a path', { routes: [{ path: '/a/' }] }, 'curl -i http://gw:80/a/'],
  [
    'quotes around all that a shell would interpret',
    { routes: [{ path: '/[a]', methods: ['`ID`|$X'] }] },
    "curl -i -g -X '`ID`|$X' 'http://gw:80/[a]'",
  ],
  [
    'host, method and key',
    {
      hosts: ['.example.com'],
      routes: [{ path: '/a/{id}', match: 'template' as const, methods: ['POST'] }],
      plugins: { 'key-auth': { header: 'X-Key' } },
    },
    "curl -i -X POST http://gw:80/a/1 -H 'Host: www.example.com' -H 'X-Key: YOUR-KEY'",
  ],
])('the command for an API has %s', (_what, spec, line) => {
  expect(curlText(spec, 'gw:80')).toBe(line)
})

describe('the summary of an API', () => {
  const open = { routes: [{ path: '/a' }, { path: '/b', plugins: { jwt: false as const } }] }

  test('shows who has access, taking Defaults and route overrides into account', () => {
    expect(summarizeAccess(open, KNOWN)).toEqual({ type: 'open' })
    expect(summarizeAccess(open, KNOWN, { jwt: {} })).toEqual({ type: 'partly', by: ['jwt'] })
    expect(summarizeAccess({ ...open, plugins: { 'key-auth': {} } }, KNOWN)).toEqual({
      type: 'protected',
      by: ['key-auth'],
    })
  })

  test('names the first address and target, and counts the others', () => {
    expect(addressText({ ...open, hosts: ['x.org', 'y.org'] })).toBe('x.org/a and 3 more')
    const targets = [{ url: 'http://a:1' }, { url: 'http://b:1' }]
    expect(targetText({ ...open, upstream: { targets } })).toBe('http://a:1 and 1 more')
  })
})
