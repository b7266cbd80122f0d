// Goal: config changes never disturb a request. Method: make 10,000 changes as fast as a node accepts them, under
// constant load. `npm run bench -- swaps` measures the throughput.
// @module-tag processes
import { readFileSync } from 'node:fs'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { eventually } from '../kit/until.ts'
import { call, Fleet, Load } from './processes.ts'

const CHANGES = 12_000
/** Each keeps changing a route of its own. */
const WRITERS = 16
/** After this many changes, caches are full and code is optimized. Memory should not grow any more. */
const WARM = CHANGES / 3

let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})

afterEach(async () => {
  await fleet.close()
})

test('12,000 route changes under load: only 2xx responses, and no memory leak', async () => {
  await fleet.form(1)
  const targets = [await fleet.target('a'), await fleet.target('b')]
  const [node] = fleet.nodes
  const gateway = await fleet.gateway()
  const put = (writer: number, change: number) =>
    call(`${node?.url}/v1/apis/busy-${writer}`, 'PUT', {
      spec: {
        routes: [{ path: `/busy-${writer}` }, { path: `/other-${writer}-${change}` }],
        upstream: { targets: [{ url: targets[change % 2] }] },
      },
    })
  const all = (from: number, to: number) =>
    Promise.all(
      Array.from({ length: WRITERS }, async (_, writer) => {
        for (let change = from + writer; change < to; change += WRITERS)
          expect((await put(writer, change)).status).toBeLessThan(300)
      }),
    )
  const live = () =>
    call(`${node?.url}/v1/apis/done?wait=applied`, 'PUT', {
      spec: { routes: [{ path: '/done' }], upstream: { targets: [{ url: targets[0] }] } },
    })
  await all(0, WRITERS)
  await gateway.ready()
  await eventually('the routes', async () =>
    (await call(`${gateway.traffic}/busy-${WRITERS - 1}`)).status === 200 ? true : null,
  )

  const urls = Array.from({ length: 4 }, (_, at) => `${gateway.traffic}/busy-${at}/x`)
  const load = new Load(urls, 4)
  await all(WRITERS, WARM)
  await live()
  const warmMb = residentMb(gateway.pid)
  await all(WARM, CHANGES)
  const last = await call(`${node?.url}/v1/apis/last?wait=applied`, 'PUT', {
    spec: { routes: [{ path: '/last' }], upstream: { targets: [{ url: targets[0] }] } },
  })
  expect(last.body['rollout']).toMatchObject({ gateways: 1, applied: 1 })
  await load.stop()
  const endMb = residentMb(gateway.pid)

  expect(load.failures).toEqual([])
  expect(load.answers).toBeGreaterThan(1_000)
  const [newest, writer] = [CHANGES - 1, (CHANGES - 1) % WRITERS]
  expect((await call(`${gateway.traffic}/other-${writer}-${newest}`)).status).toBe(200)
  expect((await call(`${gateway.traffic}/other-${writer}-${newest - WRITERS}`)).status).toBe(404)
  // The goal is 1.05, which the bench checks. The rest allows for garbage that was not collected yet.
  expect(endMb / warmMb).toBeLessThan(1.1)
}, 240_000)

/** Resident memory of a process in MB. */
function residentMb(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  return Number(/VmRSS:\s+(\d+)/.exec(status)?.[1] ?? Number.NaN) / 1024
}
