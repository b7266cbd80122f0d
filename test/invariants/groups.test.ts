// Goal: an editor who is limited to groups cannot receive the traffic or the Secrets of other groups through Sinks and Webhooks.
import { expect, test } from 'vitest'
import { operationsOf, startGroups, type Input } from '../nodes/group-cluster.ts'
import { addToken } from '../nodes/tokens.ts'

const TEAM = { team: 'b' }

test('an editor who is limited to groups can neither change nor borrow what Sinks and Webhooks receive', async () => {
  const { cluster, api, put, as } = await startGroups()
  const secret = (name: string) => ({ kind: 'Secret', name, spec: { groups: ['b'], value: 'x' } })
  const secretly = (name: string) => ({
    url: 'http://127.0.0.1:9',
    authorization: { secret: name },
  })
  const sink = (only: object) => ({
    kind: 'Sink',
    name: 'logs',
    spec: { http: { url: 'http://127.0.0.1:9' }, only },
  })
  await put(
    api('theirs', ['b']),
    { kind: 'Sink', name: 'theirs', spec: { http: secretly('token'), only: { labels: TEAM } } },
    { kind: 'Sink', name: 'all', spec: { http: secretly('shared') } },
    { ...api('labeled', ['b'], { hosts: ['labeled.test'] }), labels: TEAM } as Input,
    secret('token'),
    secret('shared'),
  )
  const editor = as(await addToken(cluster, 'team', { role: 'editor', groups: ['a'] }))
  const write = (...definitions: Input[]) =>
    editor('POST /v1/transactions', { operations: operationsOf(definitions) })
  expect((await write(api('mine', ['a']), sink({ apis: ['mine'] }))).status).toBe(200)
  const refused: readonly Input[] = [
    { ...api('mine', ['a']), labels: TEAM } as Input,
    sink({}),
    sink({ apis: ['theirs'] }),
    {
      kind: 'Webhook',
      name: 'all',
      spec: { url: 'http://127.0.0.1:9', events: ['definition-changed'] },
    },
  ]
  for (const definition of refused) {
    const { status, text } = await write(definition)
    expect([definition, status, text]).toEqual([
      definition,
      403,
      expect.stringContaining('limited to the group a'),
    ])
  }
  const plugins = { headers: { request: { set: { 'x-key': '{{secret.shared}}' } } } }
  expect((await write(api('mine', ['a'], { plugins }))).status).toBe(422)
  expect((await editor('DELETE /v1/apis/mine')).status).toBe(403)
})
