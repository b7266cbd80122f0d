// Goal: `send` has the same request and the same response for each destination. Method: a plugin in a real worker sends one request
// to each, and responds with the result.
// @module-tag slow
import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { reply } from '#gateway/http/reply.ts'
import { RequestState } from '#gateway/request/context.ts'
import { Envelope } from '#gateway/request/forward/envelope.ts'
import type { InnerRequest } from '#gateway/request/forward/inner-request.ts'
import type { CompiledPlugin, PluginHost } from '#gateway/request/phases/plugin.ts'
import { loadPluginCode } from '#gateway/request/phases/code.ts'
import { api, targets } from '../support/definitions.ts'
import { startImpatientWorker } from '../support/one-worker.ts'
import { startTarget } from '../support/target.ts'

type Common = Pick<InnerRequest, 'method' | 'headers' | 'body' | 'timeoutMs' | 'responseBytesMax'>

async function send(destination: string, path: string, common: Common): Promise<unknown> {
  const target = await startTarget((request, response) => {
    if (request.url === '/silent') return
    response.setHeader(
      'X-Seen',
      `${request.method} ${request.url} ${String(request.headers['x-a'])}`,
    )
    request.pipe(response)
  })
  const envelopes = new RequestState<Envelope>()
  const setup = (_options: object, host: PluginHost): CompiledPlugin => ({
    request(context) {
      if (context.access.sentBy === null) envelopes.set(context, new Envelope(context))
      return undefined
    },
    async respond(context) {
      const [envelope, { upstream }] = [envelopes.get(context), context]
      if (envelope === undefined || upstream === null) return undefined
      const own = destination === 'upstream' ? { upstream, path } : { envelope, path }
      const to = destination === 'url' ? { url: target.url + path } : own
      const { status, headers, body, failure } = await host.send({
        timeoutMs: 60_000,
        ...common,
        ...to,
      })
      return reply({
        body: JSON.stringify(failure?.type ?? [status, headers.get('X-Seen'), body.toString()]),
      })
    },
  })
  const pluginCode = new Map(await loadPluginCode()).set('test-code', setup)
  const plugins = { 'test-code': {} }
  const worker = await startImpatientWorker(
    { pluginCode },
    api('a', '/', targets(target.url), { plugins }),
  )
  return (await fetch(`http://127.0.0.1:${worker.port}/`)).json()
}

const DESTINATIONS = ['url', 'upstream', 'envelope']

test.each(DESTINATIONS)('a request to the %s gets the whole response', async (destination) => {
  const request = { method: 'POST', headers: { 'X-A': '1' }, body: 'café' }
  expect(await send(destination, '/b?c=d', request)).toEqual([200, 'POST /b?c=d 1', 'café'])
})

test.each(DESTINATIONS)(
  'a request to the %s reports the bound that it exceeds',
  async (destination) => {
    expect(
      await send(destination, '/', { method: 'POST', body: 'long', responseBytesMax: 3 }),
    ).toBe('too-large')
    expect(await send(destination, '/silent', { timeoutMs: 20 })).toBe('timeout')
  },
)

test.each(['upstream', 'envelope'])(
  'a path cannot add a line to a request to the %s',
  async (destination) => {
    expect(await send(destination, '/ HTTP/1.1\r\nX-A: 1', {})).toBe('refused')
  },
)
