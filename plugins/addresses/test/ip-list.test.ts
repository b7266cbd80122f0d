/**
 * Goal: access by client address, as trusted proxies report it. Method: the test is the trusted proxy. Comparisons are
 * counted, not timed.
 */
import { expect, test } from 'vitest'
import { formatRequest, testPlugin } from 'raftway/testing'
import ipAllow from '../ip-allow/plugin.ts'
import { Networks } from '#shared/addresses/networks.ts'
import { parseAddress } from '#shared/addresses/ip-address.ts'

const from = (address: string): string => `X-Forwarded-For: ${address}`

test('only addresses of the allowed networks pass, including the last one of each', async () => {
  await using gateway = await testPlugin(
    ipAllow,
    { networks: ['10.1.0.0/16', '2001:db8::7'] },
    { options: { network: { trustedProxies: ['127.0.0.0/8'] } } },
  )
  const wanted: [string, number, string | null][] = [
    ['10.1.0.0', 200, null],
    ['10.1.255.255', 200, null],
    ['10.0.255.255', 403, 'ACCESS_DENIED'],
    ['10.2.0.0', 403, 'ACCESS_DENIED'],
    ['2001:db8::7', 200, null],
    ['2001:db8::8', 403, 'ACCESS_DENIED'],
    ['::ffff:10.1.2.3', 200, null],
  ]
  for (const [address, status, code] of wanted) {
    const answer = await gateway.get(from(address))
    expect([address, answer.status, answer.code]).toEqual([address, status, code])
  }
  expect(formatRequest(gateway.target.requests[0])).toBe(`GET / HTTP/1.1
Host: shop.example
X-Forwarded-For: 10.1.0.0, 127.0.0.1
X-Real-IP: 10.1.0.0
X-Forwarded-Proto: http
X-Forwarded-Host: shop.example
X-Forwarded-Port: *
X-Request-Id: *
Via: 1.1 raftway

`)
})

test('addresses of denied networks do not pass, even if they are also allowed', async () => {
  await using gateway = await testPlugin(
    ipAllow,
    { networks: ['10.0.0.0/8'] },
    {
      plugins: { 'ip-deny': { networks: ['10.0.0.5', '10.9.0.0/16'] } },
      options: { network: { trustedProxies: ['127.0.0.0/8'] } },
    },
  )
  expect((await gateway.get(from('10.0.0.4'))).status).toBe(200)
  expect((await gateway.get(from('10.0.0.5'))).status).toBe(403)
  expect((await gateway.get(from('10.9.1.1'))).status).toBe(403)
  expect((await gateway.get(from('11.0.0.1'))).status).toBe(403)
})

test('a forged X-Forwarded-For does not count', async () => {
  await using gateway = await testPlugin(ipAllow, { networks: ['10.0.0.0/8'] })
  expect((await gateway.get(from('10.0.0.1'))).status).toBe(403)
})

test('an address is compared with at most 14 of 10,000 networks', () => {
  // IPv6 addresses, which are read at each comparison. IPv4 addresses are read once, and searched in the same way.
  const apart = Array.from({ length: 10_000 }, (_, at) => `2001:db8:${at.toString(16)}::/49`)
  const networks = new Networks(apart)
  const isIn = {
    '2001:db8::1': true,
    '2001:db8:270f:7fff::1': true,
    '2001:db8:14:8000::1': false,
    '2001:db7::1': false,
    'ffff::1': false,
  }
  for (const [text, expected] of Object.entries(isIn)) {
    let reads = 0
    const counted = new Proxy(parseAddress(text) ?? new Uint8Array(), {
      get(target, name) {
        if (name === '0') reads += 1
        return Reflect.get(target, name, target) as unknown
      },
    })
    expect([text, networks.has(counted)]).toEqual([text, expected])
    // Each comparison with one end of a network starts at the first byte, and a network has two ends.
    expect(reads).toBeLessThanOrEqual(2 * Math.ceil(Math.log2(10_000 + 1)))
    expect(reads).toBeGreaterThan(1)
  }
})
