// Goal: the Webhook of a team learns only of requests to that team's APIs. Method: a node, a gateway that serves two teams, and a receiver.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { textOf } from '#test/gateway/support/openid-provider.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { ownedBy, team } from '#test/kit/team-definitions.ts'
import { until } from '#test/kit/until.ts'
import { startGroups, WITH_KEYS } from '#test/nodes/group-cluster.ts'

test('a Webhook covers the APIs of its team, and that of the default team covers all', async () => {
  const { admin, api, put, gateway } = await startGroups()
  const told: Record<string, string[]> = { '/a': [], '/default': [] }
  const receiver = await startTarget((request, response) => {
    void textOf(request).then((text) => {
      for (const event of JSON.parse(text).events) told[request.url ?? '']?.push(event.api)
      return response.end()
    })
  })
  onTestFinished(() => receiver.close())
  const webhook = (owner: string, events = ['auth-failed']) =>
    ownedBy(owner, {
      kind: 'Webhook',
      name: owner,
      spec: { url: `${receiver.url}/${owner}`, events },
    })
  await put(
    ...['a', 'b'].flatMap((name) => [
      team(name, { hosts: [`127.0.0.1/${name}/`] }),
      ownedBy(
        name,
        api(name, ['default'], {
          ...WITH_KEYS,
          hosts: ['127.0.0.1'],
          routes: [{ path: `/${name}/` }],
        }),
      ),
    ]),
    webhook('a'),
    webhook('default'),
  )
  const { get } = await gateway('default')
  for (const path of ['/b/', '/a/']) expect(await get({ 'x-api-key': 'wrong' }, path)).toBe(401)
  await until('the events', () => told['/default']?.length === 2 && told['/a']?.includes('a'))
  expect(told['/a']).toEqual(['a'])

  for (const event of ['quota', 'target-down', 'certificate-expires', 'definition-changed'])
    expect((await admin('PUT /v1/webhooks/a', webhook('a', [event]))).status).toBe(422)
})
