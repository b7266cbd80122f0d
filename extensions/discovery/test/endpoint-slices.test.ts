import { expect, test } from 'vitest'
import { joinSlices, type EndpointSlice } from '../kubernetes/endpoint-slices.ts'

type Pod = NonNullable<EndpointSlice['endpoints']>[number]

const HTTP = [{ name: 'http', port: 8_080 }]
const ENDING = { ready: false, serving: true, terminating: true }

function pod(address: string, conditions: Pod['conditions'] = {}, uid?: string): Pod {
  return { addresses: [address], conditions, targetRef: { uid } }
}

function slice(
  endpoints: EndpointSlice['endpoints'],
  ports: EndpointSlice['ports'] = HTTP,
  addressType = 'IPv4',
): EndpointSlice {
  return { metadata: { name: 'cart-1' }, addressType, ports, endpoints }
}

test.for<readonly [string, readonly EndpointSlice[], string | null, readonly string[]]>([
  ['a Service without pods has no endpoints', [slice(null, null)], 'http', []],
  [
    'a missing condition means ready',
    [slice([pod('a'), pod('b', { ready: false })])],
    null,
    ['a 8080'],
  ],
  [
    'slices are joined by the name of the port',
    [
      slice([pod('a')]),
      slice(
        [pod('b')],
        [
          { name: 'admin', port: 8_080 },
          { name: 'http', port: 81 },
        ],
      ),
      slice([pod('c')], [{ name: 'admin', port: 1 }]),
    ],
    'http',
    ['a 8080', 'b 81'],
  ],
  [
    'the unnamed port is the default',
    [slice([pod('a')], [...HTTP, { name: '', port: 1 }])],
    null,
    ['a 1'],
  ],
  [
    'UDP ports do not count',
    [slice([pod('a')], [{ name: 'dns', port: 53, protocol: 'UDP' }, ...HTTP])],
    null,
    ['a 8080'],
  ],
  [
    'an endpoint in two slices counts once',
    [slice([pod('a')]), slice([pod('a')])],
    null,
    ['a 8080'],
  ],
  [
    'a pod with both families counts once',
    [slice([pod('::1', {}, 'x'), pod('::2', {}, 'y')], HTTP, 'IPv6'), slice([pod('a', {}, 'x')])],
    null,
    ['a 8080', '::2 8080'],
  ],
  ['names are not addresses', [slice([pod('example.com')], HTTP, 'FQDN'), slice([])], null, []],
  [
    'a terminating pod gets nothing while another one is ready',
    [slice([pod('a', ENDING), pod('b'), pod('c', { ...ENDING, ready: true })])],
    null,
    ['b 8080'],
  ],
  [
    'terminating pods that still serve are the last resort',
    [
      slice([
        pod('a', ENDING),
        pod('b', { ...ENDING, serving: false }),
        pod('c', { ready: false }),
      ]),
    ],
    null,
    ['a 8080'],
  ],
])('%s', ([, slices, port, expected]) => {
  const { endpoints, fault } = joinSlices(slices, { namespace: 'shop', service: 'cart', port })
  expect(endpoints.map((each) => `${each.host} ${each.port}`)).toEqual(expected)
  expect(fault).toBeNull()
})

test('a wrong Service or port is explained', () => {
  const options = { namespace: 'shop', service: 'cart', port: null }
  expect(joinSlices([], options).fault).toBe('the Service shop/cart has no EndpointSlices')
  const two = [slice([pod('a')], [...HTTP, { name: 'admin', port: 1 }])]
  expect(joinSlices(two, options)).toEqual({
    endpoints: [],
    fault: 'the Service shop/cart has no TCP port named "": set `port` to admin or http',
  })
})

test('an endpoint has the zone of its pod', () => {
  const slices = [slice([{ ...pod('a'), zone: 'eu-west-1a' }, pod('b')])]
  const { endpoints } = joinSlices(slices, { namespace: 'shop', service: 'cart', port: null })
  expect(endpoints.map(({ zone }) => zone)).toEqual(['eu-west-1a', undefined])
})
