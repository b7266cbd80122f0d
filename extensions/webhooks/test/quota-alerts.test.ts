// Goal: Webhooks get the alerts of quotas. Method: a real node, and a real HTTP server.
import { expect, test } from 'vitest'
import { SILENT } from '#shared/base/logger.ts'
import { alerting, hookUrl, use } from '#test/control-plane/fleet/quota-receiver.ts'
import { put } from '#test/kit/put.ts'
import { until } from '#test/kit/until.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { putGuardedApi } from '#test/nodes/support.ts'
import { call } from '#test/conformance/api-client.ts'

const state = alerting()

test('Webhooks for quota events get alerts in batches, with their Secret, even if the quota has no url', async () => {
  const authorization = { secret: 'hook' }
  await put(state.running.url(0), 'secrets/hook', { value: 'Bearer s3cret' })
  await put(state.running.url(0), 'webhooks/billing', {
    url: hookUrl('/all'),
    events: ['quota'],
    authorization,
  })
  await put(state.running.url(0), 'webhooks/on-call', {
    url: hookUrl('/none'),
    events: ['over-quota'],
  })
  const lacking = { secret: 'gone' }
  await put(state.running.url(0), 'webhooks/closed', {
    url: hookUrl('/x'),
    events: ['quota'],
    authorization: lacking,
  })
  // Written before the Secret was limited to a host.
  const bound = { secret: 'bound' }
  await put(state.running.url(0), 'webhooks/elsewhere', {
    url: hookUrl('/y'),
    events: ['quota'],
    authorization: bound,
  })
  await put(state.running.url(0), 'secrets/bound', {
    value: 'Bearer s3cret',
    hosts: ['hooks.example.com'],
  })
  const alerts = { percents: [50, 100] }
  await put(state.running.url(0), 'plans/gold', {
    quotas: [{ name: 'calls', limit: 10, period: 'day', alerts }],
  })
  await use(1, 10)
  await until(() => state.told.length > 0)
  const about = { event: 'quota', consumer: 'ada', quota: 'calls', used: 10, limit: 10 }
  const at = expect.stringMatching(/^20.*Z$/) as string
  const events = [50, 100].map((percent) => expect.objectContaining({ ...about, percent, at }))
  expect(state.told).toEqual([
    { shown: 'Bearer s3cret', body: { webhook: 'billing', events, dropped: 0 } },
  ])
  expect(state.heard).toEqual([])
})

test('no alert is sent to ports of the node itself or to denied addresses', async () => {
  await state.running.close()
  const denials: object[] = []
  state.running = await startCluster(1, {
    logger: { ...SILENT, warn: (about) => denials.push(about) },
    denyTargets: ['10.9.9.9'],
  })
  const api = state.running.url(0).replace('127.0.0.1', 'localhost')
  const { peer } = state.running.node(0)
  const urls = [`${api}/v1/cluster/leader`, `http://${peer}/`, 'https://10.9.9.9/']
  for (const [at, url] of urls.entries())
    await put(state.running.url(0), `webhooks/w${at}`, { url, events: ['quota'] })
  const alerts = { percents: [50] }
  await put(state.running.url(0), 'plans/gold', {
    quotas: [{ name: 'calls', limit: 10, period: 'day', alerts }],
  })
  await put(state.running.url(0), 'consumers/ada', { plans: ['gold'] })
  await putGuardedApi(state.running.url(0))
  await use(1, 5)
  await until(() => denials.length === 3)
  expect(denials).toEqual(
    expect.arrayContaining([
      {
        target: new URL(api).host,
        reason: expect.stringMatching(/^localhost resolves to .* is the API of this node$/),
      },
      { target: peer, reason: `${peer} is the peer port of this node` },
      { target: '10.9.9.9:443', reason: expect.stringContaining('--deny-targets') },
    ]),
  )
  expect(state.heard).toEqual([])
})

test('the URL of a quota gets no alert once its team has lost that target', async () => {
  const url = state.running.url(0)
  await put(url, 'teams/a', { targets: ['127.0.0.1'] })
  await put(url, 'webhooks/all', { url: hookUrl('/all'), events: ['quota'] })
  const { spec } = (await call(url, 'GET /v1/plans/gold')).body
  await call(url, 'PUT /v1/plans/gold', { json: { team: 'a', sharedWith: ['default'], spec } })
  await put(url, 'teams/a', {})
  await use(1, 5)
  await until(() => state.told.length > 0)
  expect(state.heard).toEqual([])
  await put(url, 'teams/a', { targets: ['127.0.0.1'] })
  await use(2, 5)
  await until(() => state.heard.some(({ percent }) => percent === 100))
})
