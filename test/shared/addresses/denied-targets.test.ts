// Goal: denied targets are recognized, however their address is written. Method: tables.
import { expect, test } from 'vitest'
import { DeniedTargets, DENIED_NETWORKS } from '#shared/addresses/denied-targets.ts'

const machine = {
  networkInterfaces: () => ({ eth0: [{ address: '10.1.2.3' }, { address: 'fe80::1' }] }),
}

function denied(host: string, networks: readonly string[] = []): DeniedTargets {
  return new DeniedTargets({ networks, ownPorts: [{ host, port: 8081, name: 'ours' }] }, machine)
}

test.each([
  ['127.0.0.1', '127.0.0.1', true],
  ['127.0.0.1', '::ffff:127.0.0.1', true],
  // Another process may listen there.
  ['127.0.0.1', '10.1.2.3', false],
  ['127.0.0.1', '127.0.0.2', false],
  ['10.1.2.3', '10.1.2.3', true],
  ['10.1.2.3', '127.0.0.1', false],
  ['0.0.0.0', '127.0.0.2', true],
  ['0.0.0.0', '10.1.2.3', true],
  ['0.0.0.0', '10.1.2.4', false],
  ['::', '::1', true],
  ['::', 'fe80::1%eth0', true],
  ['::', '::ffff:10.1.2.3', true],
  ['gw1.internal', '10.1.2.3', true],
  ['gw1.internal', '10.1.2.4', false],
])('its own port on %s is denied at %s: %s', (host, address, isDenied) => {
  expect(denied(host).denialReason(address, 8081)).toBe(isDenied ? `${address}:8081 is ours` : null)
  expect(denied(host).denialReason(address, 8082)).toBeNull()
})

test.each([
  ['0.0.0.0', '127.0.0.1'],
  ['::ffff:0.0.0.0', '127.0.0.1'],
  ['::', '127.0.0.1'],
])('%s is treated as the address that the system connects to', (address, taken) => {
  expect(denied('127.0.0.1').denialReason(address, 8081)).toBe(`${taken}:8081 is ours`)
  expect(denied('10.1.2.3').denialReason(address, 8081)).toBeNull()
  expect(denied('10.1.2.3', ['127.0.0.0/8']).denialReason(address, 1)).toContain(taken)
  expect(denied('10.1.2.3', ['::1']).denialReason(address, 1)).toContain('::1')
})

test.each([
  ['169.254.169.254', true],
  ['::ffff:169.254.169.254', true],
  ['::ffff:a9fe:a9fe', true],
  ['fe80::2', true],
  ['fe80::2%eth0', true],
  ['fd00:ec2::254', true],
  ['169.253.0.1', false],
  ['127.0.0.1', false],
  ['10.0.0.1', false],
  ['fd00::1', false],
])('by default, %s is denied: %s', (address, isDenied) => {
  const reason = denied('127.0.0.1', DENIED_NETWORKS).denialReason(address, 80)
  expect(reason?.includes('--deny-targets') ?? false).toBe(isDenied)
})
