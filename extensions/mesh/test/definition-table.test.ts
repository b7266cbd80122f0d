import { expect, onTestFinished, test } from 'vitest'
import { raftway } from '#test/cli/terminal.ts'
import { call } from '#test/conformance/api-client.ts'
import { startCluster } from '#test/nodes/cluster.ts'

test('`get apis` shows who may call an API, and which service it forwards to', async () => {
  const cluster = await startCluster(1)
  onTestFinished(() => cluster.close())
  const upstream = 'http://127.0.0.1:3000'
  const routes = [{ path: '/' }]
  const specs = {
    closed: { groups: ['closed'], callers: [], routes, upstream },
    edge: { routes, upstream: { discover: { group: 'payments' } } },
    payments: {
      groups: ['payments'],
      callers: ['orders'],
      routes: [...routes, { path: '/refunds', callers: ['support'] }],
      upstream,
    },
  }
  for (const [name, spec] of Object.entries(specs))
    await call(cluster.url(0), `PUT /v1/apis/${name}`, { json: { spec } })
  const { out } = await raftway(['get', 'apis', '--control', cluster.url(0)])
  expect(out.trimEnd().split('\n')).toEqual([
    expect.stringMatching(/^NAME +GROUPS +HOSTS +ROUTES +UPSTREAM +CALLERS +REVISION$/),
    expect.stringMatching(/^closed +closed +none +\/ +\S+ +none +\d+$/),
    expect.stringMatching(/^edge +default +any +\/ +group payments +\d+$/),
    expect.stringMatching(/^payments +payments +none +\/, \/refunds +\S+ +orders, support +\d+$/),
  ])
})
