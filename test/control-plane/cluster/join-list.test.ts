// Goal: names in a join list follow the current DNS records. Method: a DNS server of the test.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { expandJoin } from '#control-plane/cluster/join-list.ts'
import { systemLookup } from '#control-plane/transport/system-lookup.ts'
import { DnsServer } from './dns-server.ts'
import { clusterForTest } from '../../nodes/support.ts'

let dns: DnsServer

beforeEach(async () => {
  dns = await DnsServer.open()
})

afterEach(() => {
  dns.close()
})

async function expand(...entries: string[]) {
  const { peers, failed } = await expandJoin(entries, systemLookup(dns.address))
  return { peers: [...peers.values()].flat().toSorted(), failed: Object.fromEntries(failed) }
}

test('a host name gives all its addresses, IPv4 and IPv6', async () => {
  dns.hosts.set('nodes.test', ['10.0.0.1', '10.0.0.2', 'fd00::1'])
  expect(await expand('nodes.test:7401')).toEqual({
    peers: ['10.0.0.1:7401', '10.0.0.2:7401', '[fd00::1]:7401'],
    failed: {},
  })
})

test('IP addresses are not resolved, and localhost is one address', async () => {
  expect(await expand('10.0.0.9:1', '[fd00::9]:2')).toEqual({
    peers: ['10.0.0.9:1', '[fd00::9]:2'],
    failed: {},
  })
  expect(dns.asked).toBe(0)
  expect((await expand('localhost:3')).peers).toHaveLength(1)
})

test('a service name gives its hosts and ports, in both notations', async () => {
  dns.services.set('_raftway._tcp.test', [
    { name: 'a.test', port: 7401 },
    { name: 'b.test', port: 7411 },
    { name: 'gone.test', port: 7421 },
  ])
  dns.hosts.set('a.test', ['10.0.0.1'])
  dns.hosts.set('b.test', ['10.0.0.2', '10.0.0.3'])
  const peers = ['10.0.0.1:7401', '10.0.0.2:7411', '10.0.0.3:7411']
  expect(await expand('_raftway._tcp.test')).toEqual({ peers, failed: {} })
  expect(await expand('srv+_raftway._tcp.test')).toEqual({ peers, failed: {} })
})

test('a name that cannot be resolved is reported with the reason, and the other names are used', async () => {
  const { peers, failed } = await expand('10.0.0.1:7401', 'nowhere.test:7401', 'srv+none.test')
  expect(peers).toEqual(['10.0.0.1:7401'])
  expect(failed).toEqual({
    'nowhere.test:7401': expect.stringMatching(/cannot be resolved: .*nowhere\.test/),
    'srv+none.test': expect.stringMatching(/cannot be resolved: .*none\.test/),
  })
})

test('nodes that start before their DNS names exist form a cluster once the names exist', async (context) => {
  const cluster = clusterForTest(context)
  const options = { join: ['_raftway._tcp.test'], dnsServer: dns.address, expect: 3 }
  for (const name of ['n1', 'n2', 'n3']) await cluster.start(name, options)
  const asked = dns.asked
  expect(asked).toBeGreaterThan(0)
  dns.hosts.set('box.test', ['127.0.0.1'])
  dns.services.set(
    '_raftway._tcp.test',
    cluster.nodes.map(({ peerPort }) => ({ name: 'box.test', port: peerPort })),
  )
  await Promise.all(cluster.nodes.map(({ server }) => server.formed))
  expect(dns.asked).toBeGreaterThan(asked)
})
