// Goal: a damaged TLS record from a target ends the connection immediately. Method: the target writes one below its TLS.
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { api, targets } from '../../support/definitions.ts'
import { startOneWorker } from '../../support/one-worker.ts'
import { TestAuthority } from '../../support/test-authority.ts'

const DAMAGED_RECORD = Buffer.concat([Buffer.of(23, 3, 3, 0, 32), Buffer.alloc(32)])

test('a record that cannot be decrypted gets 502, without waiting for a timeout', async () => {
  const authority = await TestAuthority.make('targets')
  const { certificate, key } = await authority.issue(['127.0.0.1'])
  let damaged = 0
  const server = createServer((carrier) => {
    const between = new Duplex({
      read() {},
      write: (bytes, _, done) => void carrier.write(bytes, done),
    })
    const socket = new TLSSocket(between, { isServer: true, cert: certificate, key })
    const pass = (bytes: Buffer) => between.push(bytes)
    carrier.on('data', pass).on('error', () => {})
    socket.on('error', () => {})
    socket.once('data', () => {
      damaged += 1
      // The target does not see the gateway's alert, so it does not close the connection itself.
      carrier.off('data', pass).write(DAMAGED_RECORD)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo // A TCP server has a TCP address.
  const upstream = { ...targets(`https://127.0.0.1:${port}`), tls: { ca: authority.pem } }
  const gateway = await startOneWorker(api('a', '/', upstream))
  onTestFinished(async () => {
    await gateway.stop({ drainMs: 0 })
    server.close()
  })
  expect((await fetch(gateway.url)).status).toBe(502)
  expect(damaged).toBeGreaterThan(0)
})
