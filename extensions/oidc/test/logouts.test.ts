// Goal: a logout reaches every gateway, and no gateway can displace those of others. Method: real nodes, and the calls of gateways.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { ENDED_SESSIONS_MAX } from '../plugin/ended-sessions.ts'
import { COUNTS_MAX, type SharedCount } from '#shared/protocols/count-sum.ts'
import { call } from '#test/conformance/api-client.ts'
import { until } from '#test/kit/until.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { startGroups, WITH_KEYS } from '#test/nodes/group-cluster.ts'
import { putGuardedApi } from '#test/nodes/support.ts'

const DAY_MS = 86_400_000

test('an ended session is sent to all gateways that authenticate, also to those that connect later', async () => {
  const running = await startCluster(2)
  onTestFinished(() => running.close())
  await putGuardedApi(running.url(0))
  await running.settled()
  const exchange = async (node: number, gateway: string, ...counts: readonly SharedCount[]) => {
    const line = `POST /v1/gateways/${gateway}/counters`
    const { status, body } = await call(running.url(node), line, { json: { counts } })
    expect(status).toBe(200)
    return (body.counts as SharedCount[]).map(([a, b, , limit]) => [a, b, limit])
  }
  await exchange(1, 'far')
  await exchange(0, 'one', [5, 6, 0, 0, 60_000, 0, 1], [1, -1, 0, 100, 60_000, 100, 3])
  const heard = await until(async () => {
    const counts = await exchange(1, 'far')
    return counts.length > 0 && counts
  })
  expect(new Set(heard.map(([a]) => a))).toEqual(new Set([1, 5]))
  expect(await exchange(0, 'late')).toEqual([[5, 6, 0]])
  expect(await exchange(1, 'later')).toEqual([[5, 6, 0]])
  expect(await exchange(1, 'later')).toEqual([])
})

test('invented logouts displace no real ones, and leave room for later ones', async () => {
  const { api, put, as, tokenOf } = await startGroups()
  await put(api('a', ['a'], WITH_KEYS), api('b', ['b'], WITH_KEYS))
  const [a, b] = [as(await tokenOf('a')), as(await tokenOf('b'))]
  const post = (gateway: string, json: object) =>
    (gateway.startsWith('a') ? a : b)(`POST /v1/gateways/${gateway}/counters`, json)
  const logout = (id: number, half: number) => [id, half, 0, 0, DAY_MS, 0, 1]
  await post('b-1', { counts: [logout(1, -1)] })
  for (let from = 0; from <= ENDED_SESSIONS_MAX; from += COUNTS_MAX)
    await post('a-1', {
      counts: Array.from({ length: COUNTS_MAX }, (_, at) => logout(from + at, 0)),
    })
  await post('b-1', { counts: [logout(2, -1)] })
  const real: number[] = []
  for (let counts: number[][] = [[]]; counts.length > 0;) {
    counts = (await post('b-2', { counts: [] })).body.counts
    real.push(...counts.filter(([, half]) => half === -1).map(([id = 0]) => id))
  }
  expect(real).toEqual([1, 2])
})
