// Goal: the interop suite of gRPC passes through the gateway. Method: the client and the server of grpc-go.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, test } from 'vitest'
import { freePort } from '../../free-port.ts'
import { pathOf } from '../../programs.ts'
import { needs } from '../../skips/needs.ts'
import { api, targets } from '../support/definitions.ts'
import { startOneWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw } from '../support/raw-client.ts'
import { until } from '../../kit/until.ts'

const CASES = [
  'empty_unary',
  'large_unary',
  'client_streaming',
  'server_streaming',
  'ping_pong',
  'empty_stream',
  'timeout_on_sleeping_server',
  'cancel_after_begin',
  'cancel_after_first_response',
  'status_code_and_message',
  'special_status_message',
  'custom_metadata',
  'unimplemented_method',
  'unimplemented_service',
]

describe('grpc-go', needs('grpc-interop-client', 'grpc-interop-server'), () => {
  let gateway: OneWorker

  beforeAll(async () => {
    const port = await freePort()
    const server = spawn(pathOf('grpc-interop-server'), [`--port=${port}`], { stdio: 'ignore' })
    const upstream = { ...targets(`http://127.0.0.1:${port}`), protocol: 'http2' } as const
    gateway = await startOneWorker(api('a', '/', upstream))
    const socket = await until('the server listens', () => openRaw(port).catch(() => null))
    socket.destroy()
    return async () => {
      await gateway.stop()
      server.kill()
      await once(server, 'exit')
    }
  })

  test.each(CASES)('the case %s passes', async (name) => {
    const args = ['--server_host=127.0.0.1', `--server_port=${gateway.port}`, `--test_case=${name}`]
    await expect(promisify(execFile)(pathOf('grpc-interop-client'), args)).resolves.toBeDefined()
  })
})
