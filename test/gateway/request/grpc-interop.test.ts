// Goal: the interop suite of gRPC passes through the gateway. Method: the client and the server of grpc-go. They take
// minutes to build, so CI skips this test. To run it:
//   GOBIN=~/go/bin/grpc-interop go install google.golang.org/grpc/interop/{client,server}@v1.64.0
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, test } from 'vitest'
import { freePort } from '../../free-port.ts'
import { api, targets } from '../support/definitions.ts'
import { startOneWorker, type OneWorker } from '../support/one-worker.ts'
import { goProgramOf } from '../support/programs.ts'
import { openRaw } from '../support/raw-client.ts'
import { until } from '../support/until.ts'

const CLIENT = goProgramOf('grpc-interop/client')
const SERVER = goProgramOf('grpc-interop/server')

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

describe.skipIf(CLIENT === null || SERVER === null)('grpc-go (needs its interop programs)', () => {
  let gateway: OneWorker

  beforeAll(async () => {
    const port = await freePort()
    const server = spawn(SERVER!, [`--port=${port}`], { stdio: 'ignore' })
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
    await expect(promisify(execFile)(CLIENT!, args)).resolves.toBeDefined()
  })
})
