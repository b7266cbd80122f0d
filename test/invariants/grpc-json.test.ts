// The invariants for requests that `grpc-json` translates. The sample requests of the other tests do not reach its route.
// @module-tag slow
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { framed, grpcTarget, respond } from '../gateway/support/grpc-web.ts'
import { startPairs } from './pairs.ts'

/** These accept only requests of their own protocol. The sample of `transform` changes responses, which `grpc-json` refuses. */
const REFUSING = ['graphql', 'model', 'transform']

test('with every other plugin, the target gets the call of a verified caller, with the id of the path', async () => {
  const reached: { readonly host: string; readonly caller: unknown; readonly body: Buffer }[] = []
  const { upstream } = await grpcTarget((stream, headers) => {
    void buffer(stream.iterator({ destroyOnReturn: false })).then((body) => {
      const host = String(headers['x-forwarded-host'])
      reached.push({ host, caller: headers['x-consumer-name'], body })
      respond(stream)
      return stream.end(body)
    })
  })
  const pairs = await startPairs({ only: 'grpc-json', spec: () => ({ upstream }) })
  const request = { path: '/v1/books/7?id=8', headers: { 'x-consumer-name': 'bob' } }
  await pairs.forEach(async (pair) => {
    const { body } = await pairs.send(pair, request)
    if (pair.hasCaller) await pairs.send(pair, { ...request, caller: null })
    const isForwarded = pair.isForwarded && !pair.plugins.some((name) => REFUSING.includes(name))
    const sent = { caller: pair.hasCaller ? 'ada' : undefined, body: framed('\u0008\u0007') }
    expect(reached.filter(({ host }) => host.startsWith(`${pair.name}.`))).toMatchObject(
      isForwarded ? [sent] : [],
    )
    expect(body === '{"id":"7"}').toBe(isForwarded)
  })
})
