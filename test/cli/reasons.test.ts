// Goal: an operator finds out why requests fail, also after the config has changed. Method: a real node, and a real gateway with two
// workers and a target that is down.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { call } from '../conformance/api-client.ts'
import { deadUrl, startTarget } from '../gateway/support/target.ts'
import { LineLogger } from '../nodes/line-logger.ts'
import { clusterForTest } from '../nodes/support.ts'
import { addTeam, callAs } from '../nodes/tokens.ts'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { raftway } from './terminal.ts'

function apiOf(path: string, url = 'http://127.0.0.1:9') {
  return { spec: { routes: [{ path }], upstream: { targets: [{ url }] } } }
}

test('a target that fails is shown by the status port, the log and `raftway get targets`', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1)
  const url = cluster.url(0)
  const [dead, alive] = [await deadUrl(), await startTarget((_request, response) => response.end())]
  onTestFinished(() => alive.close())
  await call(url, 'PUT /v1/apis/cart', { json: apiOf('/cart', alive.url) })
  await call(url, 'PUT /v1/apis/shop', { json: apiOf('/shop', dead) })
  const log = new LineLogger()
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const dataDir = temporaryFolder()
  const gateway = await startGateway(
    { name: 'gw1', controlUrls: [url], dataDir, workers: 2, ...ports },
    log,
  )
  onTestFinished(() => gateway.stop())
  for (const path of ['cart', 'shop', 'shop', 'shop'])
    await (await fetch(`http://127.0.0.1:${gateway.httpPort}/${path}`)).text()

  const lastFailure = {
    time: expect.stringMatching(/Z$/),
    reason: expect.stringContaining('ECONNREFUSED'),
  }
  expect(
    await (await fetch(`http://127.0.0.1:${gateway.statusPort}/targets`)).json(),
  ).toMatchObject({
    upstreams: [
      { targets: [{ state: 'up', lastFailure: null }] },
      { targets: [{ state: 'failing', lastFailure }] },
    ],
  })
  const shown = async (...more: string[]) =>
    (await raftway(['get', 'targets', '--control', url, ...more])).out
  await until('the report', async () => (await shown()).includes('failing'))
  expect((await shown()).split('\n').slice(1, 3)).toEqual([
    expect.stringMatching(
      /^Api\/shop +http\S+ +failing +1 of 1 +\S+Z on gw1 +the connection was refused/,
    ),
    expect.stringMatching(/^Api\/cart +http\S+ +up +1 of 1 +- +-$/),
  ])
  expect(await shown('--group', 'other')).toBe('')
  expect((await call(url, 'GET /v1/targets')).body.items[0]).toMatchObject({
    url: dead,
    lastFailure,
  })
  expect(log.lines.filter((line) => line.includes('a target failed'))).toEqual([
    expect.stringContaining('ECONNREFUSED'),
  ])
})

test('targets shows backups and zones', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1)
  const url = cluster.url(0)
  const targets = [
    { url: 'http://127.0.0.1:1', zone: 'eu-1' },
    { url: 'http://127.0.0.1:2', backup: true },
  ]
  const spec = { routes: [{ path: '/' }], upstream: { targets } }
  await call(url, 'PUT /v1/apis/shop', { json: { spec } })
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const gateway = await startGateway(
    { name: 'gw1', controlUrls: [url], dataDir: temporaryFolder(), workers: 1, ...ports },
    new LineLogger(),
  )
  onTestFinished(() => gateway.stop())
  await until('the config', async () => {
    const response = await fetch(`http://127.0.0.1:${gateway.httpPort}/`)
    return (await response.text()).includes('UPSTREAM_UNREACHABLE')
  })

  expect(
    await (await fetch(`http://127.0.0.1:${gateway.statusPort}/targets`)).json(),
  ).toMatchObject({ upstreams: [{ targets }] })
  const items = async () => (await call(url, 'GET /v1/targets')).body.items
  await expect.poll(items).toMatchObject(targets)
  expect((await raftway(['get', 'targets', '--control', url])).out.split('\n').slice(0, 3)).toEqual(
    [
      expect.stringMatching(/^UPSTREAM +TARGET +BACKUP +ZONE +STATE /),
      expect.stringMatching(/^Api\/shop +http:\S+:1 +- +eu-1 /),
      expect.stringMatching(/^Api\/shop +http:\S+:2 +yes +- /),
    ],
  )
})

test('explain decides under an earlier revision', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1)
  const url = cluster.url(0)
  const { revision } = (await call(url, 'PUT /v1/apis/shop', { json: apiOf('/orders') })).body
  await call(url, 'PUT /v1/apis/shop', { json: apiOf('/order') })
  const explain = (...more: string[]) => raftway(['explain', ...more, '--control', url])
  expect(await explain('GET', '/orders')).toMatchObject({ exit: 5 })
  expect(await explain('GET', '/orders', '--revision', `${revision}`)).toMatchObject({
    exit: 0,
    out: expect.stringContaining('Api/shop route 0: prefix /orders'),
  })
  expect((await call(url, `GET /v1/explain?url=/orders&revision=${revision}`)).body).toMatchObject({
    revision,
    matched: { api: 'shop' },
  })
  expect((await call(url, 'GET /v1/explain?url=/orders&revision=999')).body.code).toBe(
    'REVISION_NOT_FOUND',
  )
  for (const wrong of [[], ['GET'], ['GET', '/', '--request', 'a']])
    expect(await explain(...wrong)).toMatchObject({
      exit: 2,
      said: expect.stringContaining('METHOD URL'),
    })
})

test('a team sees neither the targets nor the past routes of other teams', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1, { auth: 'on' })
  const url = cluster.url(0)
  const put = (team: string, path: string) =>
    callAs(cluster.adminToken, url, 'PUT /v1/apis/shop', {
      json: { team, spec: { groups: ['a'], routes: [{ path }], upstream: 'http://a' } },
    })
  const team = await addTeam(cluster, 'a', { groups: ['a'], targets: ['a'] })
  const { revision } = (await put('default', '/old')).body
  await put('a', '/new')
  const past = await callAs(team, url, `GET /v1/explain?url=/old&group=a&revision=${revision}`)
  expect(past.body).toMatchObject({ matched: null, hidden: true })

  const spec = { groups: ['a'], routes: [{ path: '/other' }], upstream: 'http://a' }
  await callAs(cluster.adminToken, url, 'PUT /v1/apis/other', { json: { spec } })
  const targets = ['Api/shop', 'Api/other'].map((upstream) => ({
    upstream,
    url: 'http://a',
    state: 'up',
  }))
  const since = new Date().toISOString()
  const discoveryFailures = targets.map(({ upstream }) => ({ upstream, reason: 'refused', since }))
  const report = {
    revision,
    hash: '0'.repeat(64),
    version: '1',
    quarantined: [],
    targets,
    discoveryFailures,
  }
  await callAs(cluster.adminToken, url, 'POST /v1/gateways/gw1/report?group=a', {
    json: report,
  })
  const seenBy = async (token: string) => (await callAs(token, url, 'GET /v1/targets')).body.items
  expect(await seenBy(cluster.adminToken)).toHaveLength(2)
  expect(await seenBy(team)).toMatchObject([{ upstream: 'Api/shop' }])
  expect((await callAs(team, url, 'GET /v1/targets')).body.discoveryFailures).toMatchObject([
    { upstream: 'Api/shop', gateways: ['gw1'] },
  ])
})
