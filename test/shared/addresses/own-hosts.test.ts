import { describe, expect, test } from 'vitest'
import { isHostPattern, OwnHosts } from '#shared/addresses/own-hosts.ts'

const MACHINE = {
  hostname: () => 'GW1',
  networkInterfaces: () => ({
    eth0: [{ address: '10.0.0.7' }, { address: '2001:db8::7' }, { address: 'fe80::7' }],
  }),
}

describe('a machine', () => {
  const own = new OwnHosts(MACHINE, ['status.example.com', '*.wild.example', '.all.example'])

  test.each([
    'localhost',
    'LocalHost:8081',
    'localhost.:8081',
    'console.localhost',
    '127.0.0.1:8081',
    '127.1.2.3',
    '[::1]:8081',
    '0.0.0.0:8081',
    '10.0.0.7:1',
    '[2001:DB8:0::7]:8081',
    '[fe80::7]',
    '172.17.0.2',
    'gw1',
    'gw1:8081',
    'Status.example.com',
    'a.b.wild.example',
    'all.example:80',
    'a.all.example',
  ])('accepts the host %s', (host) => {
    expect(own.has(host, '::ffff:172.17.0.2')).toBe(true)
  })

  test.each([
    'evil.example',
    'evil.example:8081',
    'localhost.evil.example',
    'notlocalhost',
    'gw1.evil.example',
    'gw2',
    '127.0.0.1.evil.example',
    '127.0.0.1:8081@evil.example',
    '2130706433',
    '0x7f000001',
    '10.0.0.8',
    '[2001:db8::8]',
    'xstatus.example.com',
    'status.example.com.evil.example',
    'wild.example',
    'xall.example',
    '*',
    '',
  ])('refuses the host %j', (host) => {
    expect(own.has(host, '172.17.0.2')).toBe(false)
  })
})

test('with * a machine accepts every host', () => {
  expect(new OwnHosts(MACHINE, ['*']).has('anything.example', undefined)).toBe(true)
})

test.each([
  ['gw1.example.com', true],
  ['*.example.com', true],
  ['.example.com', true],
  ['my_service', true],
  ['*', true],
  ['10.0.0.7', true],
  ['::1', true],
  ['gw1:8081', false],
  ['http://gw1', false],
  ['a.*.example', false],
  ['a b', false],
  ['', false],
])('%j is a valid host option: %s', (text, isGood) => {
  expect(isHostPattern(text)).toBe(isGood)
})
