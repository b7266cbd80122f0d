// Goal: discovered targets and their health outlast edits, reloads and restarts, while their source is down. Method: real processes.
// @module-tag slow
import { existsSync } from 'node:fs'
import { rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { UpstreamReport } from '#gateway/upstream/report.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { until } from '#test/kit/until.ts'
import { fleet, prepareReloads, reload, standalone, yaml } from '#test/processes/reloads.ts'
import type { Process } from '#test/processes/processes.ts'

prepareReloads()

async function serve(...given: Parameters<typeof startTarget>) {
  const server = await startTarget(...given)
  onTestFinished(() => server.close())
  return server
}

/** A registry that lists a healthy and a sick target, and an API that uses it. `state` decides what they respond. */
async function prepare() {
  const state = { isListing: true, answersChecks: true }
  const target = (name: string, checkStatus: number) =>
    serve(({ url }, response) => {
      if (url !== '/check') response.end(name)
      else if (state.answersChecks) response.writeHead(checkStatus).end()
    })
  const list = [await target('well', 200), await target('sick', 500)].map((each) => each.authority)
  const registry = await serve((_, response) =>
    state.isListing ? response.end(JSON.stringify(list)) : response.writeHead(503).end(),
  )
  const shop = (http: object = {}, before: readonly object[] = []) => {
    const upstream = {
      discover: { http: { url: registry.url, interval: '100ms', ...http } },
      health: { active: { path: '/check', unhealthyAfter: 1, timeout: '10m' } },
    }
    return { kind: 'Api', name: 'shop', spec: { routes: [...before, { path: '/', upstream }] } }
  }
  return { state, shop }
}

async function responders({ traffic }: { readonly traffic: string }): Promise<string> {
  const seen = new Set<string>()
  for (let i = 0; i < 10; i++)
    seen.add(await (await fetch(traffic, { headers: { connection: 'close' } })).text())
  return [...seen].toSorted().join()
}

async function checked({ url }: Process): Promise<void> {
  await until(async () => {
    const { upstreams } = (await (await fetch(`${url}/targets`)).json()) as {
      upstreams: UpstreamReport[]
    }
    const all = upstreams.flatMap(({ targets }) => targets)
    return all.length === 2 && all.every(({ lastCheck }) => lastCheck !== null)
  })
}

async function edit({ url }: Process, definition: object): Promise<void> {
  const revision = async () =>
    ((await (await fetch(`${url}/status`)).json()) as { revision: number }).revision
  const before = await revision()
  await writeFile(join(fleet.dir, 'next'), yaml([definition]))
  await rename(join(fleet.dir, 'next'), join(fleet.dir, 'definitions', 'all.yaml'))
  await until(async () => (await revision()) > before)
}

test('edits and a reload keep the targets and their health, until the source changes', async () => {
  const { state, shop } = await prepare()
  const gateway = await standalone([shop()])
  await checked(gateway)
  Object.assign(state, { isListing: false, answersChecks: false })
  await edit(gateway, shop({ interval: '200ms' }))
  expect(await responders(gateway)).toBe('well')
  const first = { path: '/first', upstream: { targets: [{ url: 'http://127.0.0.1:1' }] } }
  await edit(gateway, shop({}, [first]))
  expect(await responders(gateway)).toBe('well')
  const [unedited] = shop().spec.routes
  await edit(gateway, shop({ interval: '300ms' }, [{ ...unedited, path: '/copy' }]))
  expect(await responders(gateway)).toBe('well')
  await reload(gateway)
  await until('the old process has ended', () => !gateway.isRunning)
  expect(await responders(gateway)).toBe('well')
  await edit(gateway, shop({ list: 'items' }))
  expect(await responders(gateway)).toContain('UPSTREAM_UNHEALTHY')
})

test('after a crash, the addresses are still there, and health is checked anew', async () => {
  const { state, shop } = await prepare()
  const gateway = await standalone([shop()])
  await checked(gateway)
  await until(() => existsSync(join(gateway.dataDir, 'discovered-targets')))
  await gateway.kill('SIGKILL')
  Object.assign(state, { isListing: false, answersChecks: false })
  gateway.start()
  await gateway.ready()
  expect(await responders(gateway)).toBe('sick,well')
})
