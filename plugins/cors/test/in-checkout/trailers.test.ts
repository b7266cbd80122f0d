// Goal: a target cannot allow an origin in its trailers.
import { expect, onTestFinished, test } from 'vitest'
import { api } from '#test/gateway/support/definitions.ts'
import { startOneWorker } from '#test/gateway/support/one-worker.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'
import { startTarget } from '#test/gateway/support/target.ts'

test("a target's trailers cannot contain CORS fields", async () => {
  const target = await startTarget((_request, response) => {
    response.write('ok')
    response.addTrailers({ 'Access-Control-Allow-Origin': 'https://evil.test', 'X-Sum': '1' })
    response.end()
  })
  onTestFinished(() => target.close())
  const plugins = { cors: { origins: ['https://shop.test'] } }
  const gateway = await startOneWorker(
    api('a', '/', { targets: [{ url: target.url }] }, { plugins }),
  )
  onTestFinished(() => gateway.stop())
  const answer = await sendRaw(
    gateway.port,
    'GET / HTTP/1.1\r\nHost: a.test\r\nOrigin: https://evil.test\r\nTE: trailers\r\nConnection: close\r\n\r\n',
  )
  expect(answer).toMatch(/\r\n0\r\nX-Sum: 1\r\n\r\n$/)
  expect(answer).not.toMatch(/access-control/i)
})
