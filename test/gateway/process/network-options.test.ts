import { expect, test } from 'vitest'
import { buildTrustedProxies } from '#gateway/downstream/network-options.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import { TRUSTED_NETWORKS_MAX } from '#shared/addresses/denied-targets.ts'
import { OWN_HOSTS_MAX } from '#shared/base/bounds.ts'
import { invalidOptions, settingsWith } from '../support/settings.ts'

function issuesOf(network: GatewayOptions['network']): readonly string[] {
  return invalidOptions({ network }).map((path) => path.replace('network.', ''))
}

test('without options no proxy is trusted', () => {
  const settings = settingsWith({}).network
  expect(settings).toMatchObject({ trustedProxies: [], proxyProtocol: 'off' })
  expect(buildTrustedProxies(settings)).toBeNull()
})

test('every invalid network is named', () => {
  expect(issuesOf({ trustedProxies: ['10.0.0.0/8', '10.0.0.1/8', '::1', 'lb.example'] })).toEqual([
    'trustedProxies.1',
    'trustedProxies.3',
  ])
  const many = Array.from({ length: TRUSTED_NETWORKS_MAX + 1 }, () => '10.0.0.1')
  expect(issuesOf({ trustedProxies: many })).toEqual(['trustedProxies'])
})

test('Stream ports are ports and ranges', () => {
  const { streamPorts } = settingsWith({ network: { streamPorts: ['8443', '5000-5999'] } }).network
  expect(streamPorts).toEqual([
    { from: 8_443, to: 8_443 },
    { from: 5_000, to: 5_999 },
  ])
  for (const wrong of ['0', '65536', '2-1', '1-', 'x', '080', '1-2-3', '']) {
    expect(issuesOf({ streamPorts: [wrong] })).toEqual(['streamPorts.0'])
  }
  expect(issuesOf({ streamHost: 'a b' })).toEqual(['streamHost'])
})

test('hosts of the status port are names without ports', () => {
  expect(issuesOf({ statusHosts: ['gw1.example.com', '*.internal', 'gw1:8081'] })).toEqual([
    'statusHosts.2',
  ])
  const many = Array.from({ length: OWN_HOSTS_MAX + 1 }, () => 'gw1')
  expect(issuesOf({ statusHosts: many })).toEqual(['statusHosts'])
})

test('PROXY headers need trusted proxies', () => {
  expect(issuesOf({ proxyProtocol: 'accept' })).toEqual(['proxyProtocol'])
  expect(issuesOf({ proxyProtocol: 'require', trustedProxies: ['10.0.0.1'] })).toEqual([])
})
