// The invariants for calls that `grpc-web` translates. The sample requests of the other tests pass it unchanged.
// @module-tag slow
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { framed, grpcTarget, respond, TEXT } from '../gateway/support/grpc-web.ts'
import { POST, startPairs } from './pairs.ts'

/** These accept only JSON. */
const REFUSING = ['graphql', 'mcp-tools', 'model']

test('with every other plugin, the target gets the decoded call of a verified caller, and none of a foreign page', async () => {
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
  const headers = { 'content-type': TEXT, 'x-consumer-name': 'bob' }
  const call = { ...POST, headers, body: framed('hello').toString('base64') }
  const foreign = { ...call, headers: { ...headers, origin: 'https://foreign.example.com' } }
  await pairs.forEach(async (pair) => {
    const responses = [
      // With `cors`, the browser would not have sent it.
      ...(pair.plugins.includes('cors') ? [] : [await pairs.send(pair, foreign)]),
      await pairs.send(pair, call),
      ...(pair.hasCaller ? [await pairs.send(pair, { ...call, caller: null })] : []),
    ]
    for (const response of responses)
      expect(response.headers['access-control-allow-origin']).toBeUndefined()
    const isForwarded = pair.isForwarded && !pair.plugins.some((name) => REFUSING.includes(name))
    const sent = { caller: pair.hasCaller ? 'ada' : undefined, body: framed('hello') }
    expect(reached.filter(({ host }) => host.startsWith(`${pair.name}.`))).toMatchObject(
      isForwarded ? [sent] : [],
    )
  })
})
