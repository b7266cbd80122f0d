// Goal: if a target's host name moves to a new address, the gateway follows even under constant traffic. Method: a
// server stops listening but serves its open connections, and another one takes its address.
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { createServer as createHttp2Server, type Http2Server } from 'node:http2'
import { Server as NetServer, type AddressInfo } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { api, targets } from '../support/definitions.ts'
import { startOneWorker } from '../support/one-worker.ts'
import { until } from '../../kit/until.ts'

const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Protocol = 'http1' | 'http2'

/** Responds with a name. A path of `/slow` takes half a second. */
async function listen(protocol: Protocol, name: string, port = 0): Promise<Server | Http2Server> {
  const answer = (path: string | undefined, say: (text: string) => void): void => {
    if (path === '/slow') setTimeout(() => say(name), 500)
    else say(name)
  }
  const server =
    protocol === 'http1'
      ? createServer((request, response) => answer(request.url, (text) => response.end(text)))
      : createHttp2Server((request, response) => answer(request.url, (text) => response.end(text)))
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', () => resolve()))
  closing.push(() => void server.close())
  return server
}

test.each(['http1', 'http2'] as const)(
  'a connection in steady use is retired in time, without aborting a request (%s)',
  async (protocol) => {
    const before = await listen(protocol, 'before')
    const { port } = before.address() as AddressInfo
    const gateway = await startOneWorker(
      api('a', '/', {
        ...targets(`http://localhost:${port}`),
        protocol,
        keepAlive: { maxAge: '200ms' },
      }),
    )
    closing.push(() => gateway.stop())
    const ask = async (path = '/') => (await fetch(gateway.url + path)).text()
    expect(await ask()).toBe('before')
    const slow = ask('/slow')
    await once(before, 'request')
    // An HTTP server would close connections too.
    NetServer.prototype.close.call(before)
    await listen(protocol, 'after', port)
    await until('the new address', async () => (await ask()) === 'after')
    expect(await slow).toBe('before')
  },
)
