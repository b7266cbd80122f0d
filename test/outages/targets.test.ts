// Goal: neither the checks of targets nor a fault of DNS take APIs down. Method: real gateways, targets and DNS servers.
// @module-tag outages
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { a, soa, startDns } from '#extensions/discovery/test/dns-server.ts'
import { POLLS_PER_SECOND_MAX } from '#gateway/upstream/polling-budget.ts'
import { reportUpstreams } from '#gateway/upstream/report.ts'
import { api } from '#test/gateway/support/definitions.ts'
import { startOneWorker } from '#test/gateway/support/one-worker.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { until } from '#test/kit/until.ts'
import { prepareReloads, standalone } from '#test/processes/reloads.ts'

prepareReloads()

test('a team checks 5,000 targets every 50 ms', async () => {
  let checks = 0
  const target = await startTarget(({ url }, response) => {
    if (url === '/check') checks++
    response.end()
  })
  onTestFinished(() => target.close())
  const health = { active: { path: '/check', interval: '50ms', timeout: '1m' } } as const
  const greedy = [1, 2, 3, 4, 5].map((net) => {
    const targets = Array.from({ length: 1_000 }, (_, at) => ({
      url: `http://127.${net}.${at >> 8}.${at & 255}:1`,
    }))
    return api(`greedy-${net}`, `/${net}`, { targets, health })
  })
  const startedMs = performance.now()
  const worker = await startOneWorker(
    ...greedy,
    api('other', '/', { targets: [{ url: target.url }], health }),
  )
  onTestFinished(() => worker.stop())
  await until('the other API is checked three times', () => checks >= 3)
  expect((await fetch(worker.url)).status).toBe(200)
  const checked = reportUpstreams(worker.upstreams.all(), performance.now())
    .flatMap(({ targets }) => targets)
    .filter(({ lastCheck }) => lastCheck !== null).length
  // The other API has not waited for the first checks of the others.
  expect(checked).toBeLessThan(1_000)
  expect(checked).toBeLessThanOrEqual(
    (POLLS_PER_SECOND_MAX * (performance.now() - startedMs)) / 1_000,
  )
})

test('DNS loses the name of healthy targets, and the gateway restarts meanwhile', async () => {
  const target = await startTarget((_, response) => response.end())
  onTestFinished(() => target.close())
  let isLost = false
  const server = await startDns(({ name }) =>
    isLost ? { rcode: 3, authorities: [soa('example', 0)] } : { answers: [a(name, '127.0.0.1')] },
  )
  onTestFinished(() => server.close())
  const dns = {
    name: 'db.example.',
    server: server.address,
    ttlMin: '50ms',
    family: 'ipv4',
  } as const
  const gateway = await standalone([
    api('x', '/', { discover: { port: Number(new URL(target.url).port), dns } }),
  ])
  const statusAfterLookups = async () => {
    const asked = server.questions.length
    await until('further lookups', () => server.questions.length > asked + 20)
    return (await fetch(gateway.traffic)).status
  }
  await until(() => existsSync(join(gateway.dataDir, 'discovered-targets')))
  isLost = true
  expect(await statusAfterLookups()).toBe(200)
  await gateway.kill('SIGKILL')
  gateway.start()
  await gateway.ready()
  expect(await statusAfterLookups()).toBe(200)
})
