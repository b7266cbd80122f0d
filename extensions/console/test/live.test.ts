// Goal: the console is notified of every change immediately, and a restricted caller receives only what it may see. Method: read the
// stream of real APIs that require tokens.
// @module-tag slow
import { afterAll, beforeAll, expect, test } from 'vitest'
import { request } from 'undici'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'

let running: Cluster

beforeAll(async () => {
  running = await startCluster(1, { auth: 'on' })
})

afterAll(async () => {
  await running.close()
})

type Line = {
  readonly type: string
  readonly changes?: readonly object[]
  readonly isAll?: boolean
}

/** Opens the stream, and returns the lines that carry data. */
async function* follow(token: string): AsyncGenerator<Line> {
  const { body } = await request(`${running.url(0)}/v1/live`, {
    headers: { authorization: `Bearer ${token}` },
  })
  let text = ''
  for await (const chunk of body.setEncoding('utf8')) {
    const lines = `${text}${String(chunk)}`.split('\n')
    text = lines.pop() ?? ''
    yield* lines.map((line) => JSON.parse(line) as Line).filter(isChanged)
  }
}

const isChanged = ({ type, changes = [], isAll = false }: Line): boolean =>
  type !== 'changed' || isAll || changes.length > 0

const next = async (lines: AsyncGenerator<Line>): Promise<Line | undefined> =>
  (await lines.next()).value as Line | undefined

test('lists the changed definitions, except to the token of a team', async () => {
  await callAs(running.adminToken, running.url(0), 'PUT /v1/teams/a', { json: { spec: {} } })
  const limited = await addToken(running, 'team-a', { role: 'viewer', team: 'a' })
  const [all, some] = [follow(running.adminToken), follow(limited)]
  expect([await next(all), await next(some)]).toMatchObject([{ type: 'hello' }, { type: 'hello' }])
  const spec = { targets: [{ url: 'http://127.0.0.1:9' }] }
  await callAs(running.adminToken, running.url(0), 'PUT /v1/upstreams/pets', { json: { spec } })
  expect(await next(all)).toMatchObject({ changes: [{ kind: 'Upstream', name: 'pets' }] })
  expect(await next(some)).toMatchObject({ changes: [], isAll: true })
  await all.return(undefined)
  await some.return(undefined)
})

test('ends when the token is revoked', async () => {
  const lines = follow(await addToken(running, 'eve', { role: 'viewer' }))
  expect(await next(lines)).toMatchObject({ type: 'hello' })
  await callAs(running.adminToken, running.url(0), 'DELETE /v1/tokens/eve')
  const rest = await Array.fromAsync(lines)
  expect(rest.at(-1)).toMatchObject({ type: 'refused' })
})
