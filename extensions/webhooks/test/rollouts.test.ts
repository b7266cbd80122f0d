// @module-tag slow
import { text as textOf } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { startTarget } from '#test/gateway/support/target.ts'
import { until } from '#test/kit/until.ts'
import { answers, load, start } from '#test/nodes/rollout-cluster.ts'

test('apply promotes a harmless change and halts a bad one, and Webhooks hear each step', async () => {
  const { api, put, gateway, run } = await start()
  const heard: string[] = []
  const receiver = await startTarget((request, response) => {
    void textOf(request).then((body) => {
      const { events } = JSON.parse(body) as { events: { state: string; step: number }[] }
      heard.push(...events.map(({ state, step }) => `${state} ${step}`))
      return response.end()
    })
  })
  onTestFinished(() => receiver.close())
  await put(api('old'), {
    kind: 'Webhook',
    name: 'chat',
    spec: { url: receiver.url, events: ['rollout-changed'] },
  })
  const fleet = [await gateway('a'), await gateway('b'), await gateway('c'), await gateway('d')]
  load(fleet)
  const good = await run('apply -f - --rollout 25,50 --bake 1s --wait -o json', [api('new')])
  expect(good.said).toMatch(/step 1 of 2, on 1 of 4 gateways\n[^]*step 2 of 2, on 2 of 4 gateways/)
  expect([good.exit, JSON.parse(good.out).state]).toEqual([0, 'promoted'])
  expect(new Set(await answers(fleet))).toEqual(new Set(['/new/']))

  const bad = await run('apply -f - --rollout 25,50 --wait', [
    api('typo', { hosts: ['typo.test'] }),
  ])
  expect(bad.said).toMatch(
    /is halted: \d+ of \d+ requests got 404: .* with the change, 0 % without it/,
  )
  expect(bad.exit).toBe(1)
  expect(new Set(await answers(fleet))).toEqual(new Set(['/new/']))
  await until('all events', () => heard.length === 7)
  expect(heard.join()).toBe('running 0,running 1,running 2,promoted 2,running 0,running 1,halted 1')
})
