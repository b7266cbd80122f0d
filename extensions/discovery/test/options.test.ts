import { expect, test } from 'vitest'
import { compileDns, dnsSource } from '../dns/source.ts'
import { compileList } from '../lists/endpoint-list.ts'
import { fileSource, httpSource } from '../lists/sources.ts'
import { namedTargets } from '#shared/routing/teams/named-targets.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { compileDiscovery } from '#shared/routing/compile/compile-discovery.ts'
import { OPEN_GUARD } from '#test/gateway/support/open-guard.ts'

const kubernetes = { namespace: 'shop', service: 'cart' }

test.for([
  [
    { discover: {} },
    'spec.discover: must have exactly one of `dns`, `http`, `file`, `kubernetes` and `group`',
  ],
  [
    { discover: { dns: { name: 'a' }, file: { path: '/x' } } },
    'spec.discover: must have exactly one of `dns`, `http`, `file`, `kubernetes` and `group`',
  ],
  [
    { discover: { dns: { name: 'a b' } } },
    'spec.discover.dns.name: must be a host or service name',
  ],
  [
    { discover: { dns: { name: 'a', server: 'ns.example' } } },
    'spec.discover.dns.server: must be ADDRESS:PORT',
  ],
  [{ discover: { file: { path: 'x' } } }, 'spec.discover.file.path: must begin with "/"'],
  [
    { discover: { http: { url: 'ftp://x' } } },
    'spec.discover.http.url: must be http:// or https://',
  ],
  [
    { discover: { port: 80, kubernetes } },
    'spec.discover.port: does not apply to `kubernetes`: set `kubernetes.port` to the name of the port',
  ],
] as const)('%j is refused with its path', ([spec, issue]) => {
  const result = parseDefinition({ kind: 'Upstream', name: 'u', spec })
  expect(result.ok ? [] : result.issues.map(({ path, message }) => `${path}: ${message}`)).toEqual([
    issue,
  ])
})

test('missing options have their defaults', () => {
  expect(compileDns({ name: 'a' }, 443)).toEqual({
    portDefault: 443,
    name: 'a',
    isService: false,
    server: null,
    family: 'any',
  })
  expect(compileDns({ name: 'a', server: '[fd00::1]:8600' }, 80).server).toEqual({
    host: 'fd00::1',
    port: 8_600,
  })
  expect(compileList({ list: 'a.b' }, 9)).toEqual({
    list: ['a', 'b'],
    host: ['host'],
    port: ['port'],
    weight: ['weight'],
    portDefault: 9,
  })
  const sources = [
    dnsSource({ name: 'a' }, 80),
    fileSource({ path: '/x' }, 80, OPEN_GUARD),
    httpSource({ url: 'http://x' }, 80, OPEN_GUARD),
  ]
  expect(sources.map(({ intervalMsMin }) => intervalMsMin)).toEqual([1_000, 1_000, 10_000])
})

test.for([
  [{ dns: { name: 'a' }, port: 81 }, 'http://a:81', true],
  [{ dns: { name: 'a', type: 'srv' } }, null, true],
  [{ dns: { name: 'a', server: '10.0.0.1:53' } }, null, false],
  [{ http: { url: 'http://a' } }, null, false],
  [{ file: { path: '/a' } }, null, false],
  [{ kubernetes }, null, true],
] as const)(
  'the host of %j is %s, and Secrets trust its names: %s',
  ([discover, url, isTrusted]) => {
    expect(namedTargets({ kind: 'Upstream', name: 'u', spec: { discover } })).toEqual([
      url === null
        ? { type: 'discovered', path: 'spec.discover' }
        : { type: 'url', url, path: 'spec.discover.dns.name' },
    ])
    expect(compileDiscovery(discover)?.hasTrustedNames).toBe(isTrusted)
  },
)
