// Goal: the task of a former leader sends no further request. Method: real nodes, and a plain HTTP server.
import { expect, test } from 'vitest'
import { runAsLeader } from '#control-plane/base/leader-task.ts'
import { httpRequest } from '#shared/net/http-client.ts'
import { startTarget } from '../../gateway/support/target.ts'
import { clusterForTest } from '../../nodes/support.ts'

test('a task stays cancelled after its term, even if its node leads again', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(2)
  const paths: unknown[] = []
  const target = await startTarget(({ url }, response) => {
    paths.push(url)
    response.end()
  })
  context.onTestFinished(() => target.close())
  const send = (path: string) =>
    httpRequest({ url: target.url + path, guard: null, timeoutMs: 30_000 })
  const { plane } = cluster.node(0)
  await runAsLeader(plane, async () => {
    await send('/leading')
    await cluster.lead(1)
    await expect(send('/following')).rejects.toMatchObject({ code: 'NOT_LEADER' })
    await cluster.lead(0)
    await expect(send('/leading-again')).rejects.toMatchObject({ code: 'NOT_LEADER' })
  })
  await runAsLeader(plane, () => send('/new-task'))
  expect(paths).toEqual(['/leading', '/new-task'])
})
