// Goal: the rewrites of a route apply behind the cache too.
import { expect, onTestFinished, test } from 'vitest'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { startImpatientWorker } from '#test/gateway/support/one-worker.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'
import { startTarget } from '#test/gateway/support/target.ts'

/** Starts a target that redirects. The test is a trusted proxy, so it can say whether the client uses https. */
async function start(rewrite: { readonly prefix: string; readonly method?: string }) {
  const headers = { Location: 'http://target.internal:8080/back/x', 'Cache-Control': 'max-age=60' }
  const target = await startTarget((_request, response) => response.writeHead(302, headers).end())
  onTestFinished(() => target.close())
  const upstream = { ...targets(target.url), hostHeader: 'target.internal:8080' }
  const worker = await startImpatientWorker(
    { trusted: { networks: ['127.0.0.0/8'], field: 'x-forwarded-for' } },
    api('a', '/', upstream, { routes: [{ path: '/front/', rewrite, plugins: { cache: {} } }] }),
  )
  onTestFinished(() => worker.stop())
  const get = (scheme: string): Promise<string> =>
    sendRaw(
      worker.port,
      `GET /front/y HTTP/1.1\r\nHost: api.example\r\nConnection: close\r\nX-Forwarded-Proto: ${scheme}\r\n\r\n`,
    )
  return { target, get }
}

test('each client of a stored response gets the address that it called', async () => {
  const { get } = await start({ prefix: '/back/' })
  for (const scheme of ['https', 'https', 'http'])
    expect(await get(scheme)).toContain(`\r\nLocation: ${scheme}://api.example/front/x\r\n`)
})

test('the target is called with the rewritten method', async () => {
  const { get, target } = await start({ prefix: '/back/', method: 'POST' })
  await get('https')
  expect(target.requests).toMatchObject([{ method: 'POST', url: '/back/y' }])
})
