// Goal: the API closes a connection immediately after a TLS error. It lingers only for a client that can still read a refusal. Method:
// two clients are refused one after the other, and never close their side.
// @module-tag slow
import { once } from 'node:events'
import { connect } from 'node:net'
import { Duplex } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { until } from '../../kit/until.ts'
import { tlsCluster } from './client.ts'

const nodes = tlsCluster()
afterEach(() => nodes.close())

/** A connection that has carried one call. */
async function openClient(url: string) {
  const carrier = connect({
    host: '127.0.0.1',
    port: Number(new URL(url).port),
    allowHalfOpen: true,
  })
  onTestFinished(() => void carrier.destroy())
  const between = new Duplex({
    read() {},
    write: (bytes, _, done) => void carrier.write(bytes, done),
  })
  carrier.on('data', (bytes: Buffer) => between.push(bytes))
  const secure = connectTls({ socket: between, rejectUnauthorized: false })
  for (const stream of [carrier, between, secure]) stream.on('error', () => {})
  secure.write('GET /v1/authority HTTP/1.1\r\nHost: localhost\r\n\r\n')
  await once(secure, 'data')
  return { carrier, secure }
}

test('a connection is closed immediately after a record that cannot be decrypted', async () => {
  const { server } = await nodes.start('n1')
  await server.formed
  const [refused, damaged] = [await openClient(server.apiUrl), await openClient(server.apiUrl)]
  for (const { carrier, secure } of [refused, damaged]) {
    secure.write('no request\r\n\r\n')
    await once(carrier, 'end')
  }
  damaged.carrier.write(Buffer.concat([Buffer.of(23, 3, 3, 0, 32), Buffer.alloc(32)]))
  // Only a write shows that a connection is closed.
  await until('the end', () => {
    refused.secure.write(' ')
    damaged.carrier.write(' ')
    return damaged.carrier.destroyed
  })
  expect(refused.carrier.destroyed).toBe(false)
})
