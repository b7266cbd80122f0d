import { expect, test } from 'vitest'
import { compileDiscovery, discoveredTarget } from '#shared/routing/compile/compile-discovery.ts'

test.for([
  [{ host: '10.0.0.1', port: 80, name: 'db.example' }, false, 'http://10.0.0.1', 'db.example'],
  [{ host: '10.0.0.1', port: 9_000, name: null }, false, 'http://10.0.0.1:9000', '10.0.0.1:9000'],
  [{ host: 'fd00::1', port: 443, name: 'db.example' }, true, 'https://[fd00::1]', 'db.example'],
  [{ host: 'fd00::1', port: 80, name: null }, true, 'https://[fd00::1]:80', '[fd00::1]:80'],
] as const)('endpoints discovered as %j', ([found, isTls, origin, authority]) => {
  const target = discoveredTarget({ ...found, weight: 3 }, isTls)
  // Connections use the address. TLS verification and the Host header use the name.
  expect(target).toEqual({
    origin,
    isTls,
    host: found.host,
    port: found.port,
    serverName: found.name ?? found.host,
    authority,
    weight: 3,
  })
})

test('the port of targets is that of the scheme, unless it is set', () => {
  expect(compileDiscovery(undefined)).toBeNull()
  expect(compileDiscovery({ scheme: 'https' })).toMatchObject({ isTls: true, portDefault: 443 })
  expect(compileDiscovery({})).toMatchObject({ isTls: false, portDefault: 80 })
  expect(compileDiscovery({ port: 9 })).toMatchObject({ portDefault: 9, hasTrustedNames: false })
})
