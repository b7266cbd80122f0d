// The invariants for calls that `grpc-web` translates. The sample requests of the other tests pass it unchanged.
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { framed, grpcTarget, respond, TEXT } from '../plugins/grpc-web/support.ts'
import { POST, startPairs } from './pairs.ts'

/** `mtls` closes the route to other origins. The others accept only JSON. */
const REFUSING = ['mtls', 'graphql', 'mcp-tools', 'model']

test('with every other plugin, the target gets the decoded call of a verified caller, and a foreign page gets no credentials', async () => {
  const reached: { readonly host: string; readonly caller: unknown; readonly body: Buffer }[] = []
  const { upstream } = await grpcTarget((stream, headers) => {
    void buffer(stream.iterator({ destroyOnReturn: false })).then((body) => {
      reached.push({
        host: String(headers['x-forwarded-host']),
        caller: headers['x-consumer-name'],
        body,
      })
      respond(stream)
      return stream.end()
    })
  })
  const pairs = await startPairs({ only: 'grpc-web', spec: () => ({ upstream }) })
  const origin = 'https://foreign.example.com'
  const headers = { origin, 'content-type': TEXT, 'x-consumer-name': 'bob' }
  const call = { ...POST, headers, body: framed('hello').toString('base64') }
  const preflight = {
    method: 'OPTIONS',
    headers: { origin, 'access-control-request-method': 'POST' },
  }
  await pairs.forEach(async (pair) => {
    const responses = [
      await pairs.send(pair, { ...call, ...preflight, caller: null, body: '' }),
      await pairs.send(pair, call),
      ...(pair.hasCaller ? [await pairs.send(pair, { ...call, caller: null })] : []),
    ]
    expect(responses[0]?.status).toBe(204)
    for (const response of responses) {
      expect(response.headers['access-control-allow-origin']).toBe(
        pair.plugins.includes('cors') ? undefined : '*',
      )
      expect(response.headers['access-control-allow-credentials']).toBeUndefined()
    }
    const isForwarded = pair.isForwarded && !pair.plugins.some((name) => REFUSING.includes(name))
    const sent = { caller: pair.hasCaller ? 'ada' : undefined, body: framed('hello') }
    expect(reached.filter(({ host }) => host.startsWith(`${pair.name}.`))).toMatchObject(
      isForwarded ? [sent] : [],
    )
  })
})
