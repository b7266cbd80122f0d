// Goal: `doctor`, `describe` and `get targets` blame the service that is down, and not its callers. Method: a real node and sidecars.
// @module-tag processes
import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { doctor } from '#test/cli/doctor-report.ts'
import { raftway } from '#test/cli/terminal.ts'
import { freePort } from '#test/free-port.ts'
import { until } from '#test/kit/until.ts'
import { TestMesh } from './test-mesh.ts'

test('a service that is down is the only error, until it is back', async () => {
  const mesh = await TestMesh.start()
  onTestFinished(() => mesh.close())
  const [url, token] = [mesh.cluster.url(0), mesh.cluster.adminToken]
  const env = { RAFTWAY_CONTROL: url, RAFTWAY_TOKEN: token }
  const out = async (line: string) => (await raftway(line.split(' '), { env })).out
  const codes = async (as = token) =>
    (await doctor(url, as)).problems
      .filter(({ subject }) => subject !== 'Cluster')
      .map(({ severity, code, subject }) => `${severity} ${code} ${subject}`)
  const untilErrors = (...expected: readonly string[]) =>
    until(`the errors ${expected.join()}`, async () => {
      const errors = (await codes()).filter((line) => line.startsWith('error'))
      return errors.join() === expected.join()
    })

  // The edge calls orders, whose application passes on the status of stock.
  const routes = [{ path: '/' }]
  await mesh.putApi('stock', { groups: ['stock'], callers: ['orders'], routes, upstream: 'app' })
  await mesh.putApi('orders', { groups: ['orders'], callers: ['edge'], routes, upstream: 'app' })
  await mesh.putApi('front', {
    groups: ['edge'],
    routes,
    upstream: { discover: { group: 'orders' } },
  })
  const [port, otherPort, ordersPort] = [await freePort(), await freePort(), await freePort()]
  const [first, second] = [
    await mesh.addApplication('a', port),
    await mesh.addApplication('b', otherPort),
  ]
  const [orders, edge, ...sidecars] = await Promise.all([
    mesh.addSidecar('orders', { app: String(ordersPort) }),
    mesh.addSidecar('edge', { mesh: { outbound: '127.0.0.1:0' } }),
    mesh.addSidecar('stock', { name: 'a', app: String(port) }),
    mesh.addSidecar('stock', { name: 'b', app: String(otherPort) }),
  ])
  const relay = createServer((_request, response) => {
    void orders.call('http://stock/').then(({ status }) => response.writeHead(status).end())
  }).listen(ordersPort, '127.0.0.1')
  onTestFinished(() => void relay.close())
  await once(relay, 'listening')
  const callFront = async () => (await fetch(`http://127.0.0.1:${edge.httpPort}/`)).status
  await Promise.all([mesh.whenReady('stock', 2), mesh.whenReady('orders', 1)])
  expect(await codes()).toEqual([])

  await first.close()
  await mesh.whenReady('stock', 1)
  expect(await codes()).toEqual(['warning REPLICA_DOWN Service/stock'])

  await second.close()
  await mesh.whenReady('stock', 0)
  expect(await doctor(url, token)).toMatchObject({ exit: 1 })
  expect(await codes()).toEqual(['error SERVICE_DOWN Service/stock'])
  const team = await mesh.addTeam('a')
  expect(await codes(team)).toEqual([])

  await Promise.all(Array.from({ length: 8 }, callFront))
  await until('the failures', async () =>
    (await out('describe api front')).includes('SERVICE_DOWN'),
  )
  await until('the report of the edge', async () =>
    /front .* responded with 503/.test(await out('get targets')),
  )
  const targets = await out('get targets')
  expect(
    targets.match(/^Service\/stock +\S+ +down .* the application is not ready$/gm),
  ).toHaveLength(2)
  expect(targets).toMatch(/^Api\/front +\S+ +up /m)
  await untilErrors('error SERVICE_DOWN Service/stock')
  expect(await out('describe api stock')).toMatch(
    /Problems:\n +error SERVICE_DOWN: Service stock is down: the application is not ready on [ab], [ab][^]*Targets:\n.*\n +Service\/stock +\S+ +down/,
  )
  await until('the effect on orders', async () =>
    /SERVICE_FAILING.*\n.*Resolve SERVICE_DOWN of Service stock first/.test(
      await out('describe service orders'),
    ),
  )

  await Promise.all([mesh.addApplication('a', port), mesh.addApplication('b', otherPort)])
  await untilErrors()

  await mesh.putApi('stock', { groups: ['stock'], callers: ['ordrs'], routes, upstream: 'app' })
  await until('the denied calls', async () => {
    await edge.call('http://stock/')
    return /CALLER_DENIED: .* calls of edge .* allow ordrs/.test(await out('describe api stock'))
  })

  await Promise.all(sidecars.map((sidecar) => sidecar.stop()))
  await until('the stop', async () =>
    /stock is down: the sidecar has stopped on [ab], [ab]/.test(await out('doctor')),
  )
})
