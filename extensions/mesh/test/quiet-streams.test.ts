// Goal: a gRPC stream lives as long as both sidecars do, and no longer. Method: the real timeouts, and a relay that stops passing bytes.
// @module-tag processes
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { status } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { freePort } from '#test/free-port.ts'
import { connectGrpc, startGrpcApplication } from './applications.ts'
import { TestMesh } from './test-mesh.ts'

test(
  'a quiet stream outlasts the default timeouts, unless its sidecar freezes',
  { timeout: 120_000 },
  async () => {
    const mesh = await TestMesh.start()
    onTestFinished(() => mesh.close())
    const [grpcPort, relayPort] = [await freePort(), await freePort()]
    mesh.onClose((await startGrpcApplication(grpcPort)).close)
    const routes = [
      { path: '/' },
      { path: '/test.Echo/', upstream: `http://127.0.0.1:${grpcPort}` },
    ]
    for (const name of ['alive', 'frozen'])
      await mesh.addService(name, { callers: ['orders'], routes })
    const clients = { idleMs: 10_000 }
    await mesh.addSidecar('alive', { clients })
    const frozen = await mesh.addSidecar('frozen', {
      mesh: { inbound: '127.0.0.1:0', advertised: `127.0.0.1:${relayPort}` },
    })
    const sockets: Socket[] = []
    const relay = createServer((caller) => {
      const callee = connect(frozen.otherPorts['mesh'] ?? 0, '127.0.0.1')
      for (const socket of [caller, callee]) sockets.push(socket.on('error', () => {}))
      caller.pipe(callee).pipe(caller)
    }).listen(relayPort, '127.0.0.1')
    mesh.onClose(() => {
      relay.close()
      for (const socket of sockets) socket.destroy()
    })
    for (const name of ['alive', 'frozen']) await mesh.whenReady(name, 1)
    const orders = await mesh.addSidecar('orders', { clients })

    const errors: Record<string, unknown> = {}
    const open = (service: string) => {
      const client = connectGrpc(orders.outbound, service)
      mesh.onClose(client.close)
      return client
        .chat()
        .on('error', ({ code }: Error & { code?: number }) => (errors[service] = code))
    }
    const [quiet, lost] = [open('alive'), open('frozen')]
    lost.write(Buffer.from('first'))
    await once(lost, 'data')
    for (const socket of sockets) socket.unpipe().pause()

    // This request began after both streams, and ends with the default timeout.
    expect((await orders.call('http://alive/silent')).status).toBe(504)
    await expect.poll(() => errors).toEqual({ frozen: status.UNAVAILABLE })
    quiet.end(Buffer.from('late'))
    expect((await quiet.toArray()).join()).toBe('late')
  },
)
