// Goal: gateways answer pending challenges, and leave everything else to the routes. Method: one worker with real sockets.
import { once } from 'node:events'
import { connect } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import type { Challenge } from '../challenge.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { startImpatientWorker } from '#test/gateway/support/one-worker.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'

const HOST = 'shop.test'

function ordering(challenge: Challenge): DefinitionInput {
  const spec = { hosts: [HOST], acme: { agreeTerms: true }, status: { challenges: [challenge] } }
  return { kind: 'Certificate', name: 'shop', spec }
}

test('the token of a challenge is served until its Certificate is deleted', async () => {
  const certificate = ordering({ type: 'http-01', token: 'a', response: 'proof' })
  const gateway = await startImpatientWorker({}, certificate)
  onTestFinished(() => gateway.stop())
  const get = (token: string) => fetch(`${gateway.url}/.well-known/acme-challenge/${token}`)
  expect(await (await get('a')).text()).toBe('proof')
  expect((await get('b')).status).toBe(404)
  gateway.remove('Certificate', 'shop')
  expect((await get('a')).status).toBe(404)
})

test('only a client that offers nothing but acme-tls/1 gets the certificate of a challenge', async () => {
  const authority = await TestAuthority.make('challenges')
  const { certificate, key } = await authority.issue([HOST])
  const challenge = { type: 'tls-alpn-01', token: 'a', serverName: HOST, certificate } as const
  // Gateways also accept a key that is not sealed.
  const gateway = await startImpatientWorker(
    { https: {} },
    ordering({ ...challenge, key: key as never }),
  )
  onTestFinished(() => gateway.stop())
  const negotiate = async (servername: string, ...ALPNProtocols: string[]): Promise<unknown> => {
    const port = gateway.httpsPort ?? 0
    const socket = connect({
      port,
      host: '127.0.0.1',
      servername,
      ALPNProtocols,
      ca: authority.pem,
    })
    onTestFinished(() => void socket.destroy())
    return once(socket, 'secureConnect').then(
      () => socket.alpnProtocol,
      () => 'refused',
    )
  }
  expect(await negotiate(HOST, 'acme-tls/1')).toBe('acme-tls/1')
  expect(await negotiate(HOST, 'acme-tls/1', 'h2')).toBe('refused')
  expect(await negotiate(HOST, 'http/1.1')).toBe('refused')
  expect(await negotiate('other.test', 'acme-tls/1')).toBe('refused')
})
