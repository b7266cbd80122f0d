// Goal: load balancers notice a stop before the gateway refuses connections. Method: a whole gateway, and a new
// connection for each request.
// @module-tag slow
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { api, targets } from '../support/definitions.ts'
import { sendRaw } from '../support/raw-client.ts'
import { startTarget } from '../support/target.ts'
import { temporaryFolder } from '../../kit/folders.ts'

const STOP_DELAY_MS = 3_000
const GET = 'GET /a HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'

test('a stopping gateway keeps serving for a while, and reports that it is not ready', async () => {
  const target = await startTarget((_request, response) => response.end('served'))
  const dataDir = temporaryFolder()
  const file = join(dataDir, 'api.json')
  await writeFile(file, JSON.stringify(api('a', '/', targets(target.url))))
  const gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [],
      definitionSource: file,
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir,
      workers: 1,
      stopDelayMs: STOP_DELAY_MS,
    },
    SILENT,
  )
  const readiness = (): Promise<string> => sendRaw(gateway.statusPort, GET.replace('/a', '/readyz'))
  expect(await readiness()).toMatch(/^HTTP\/1\.1 200 /)

  const startMs = performance.now()
  const stopped = gateway.stop()
  expect(await readiness()).toMatch(/^HTTP\/1\.1 503 [^]*GATEWAY_STOPPING/)
  // Later ones might come too late on a busy machine.
  do expect(await sendRaw(gateway.httpPort, GET)).toMatch(/^HTTP\/1\.1 200 [^]*served/)
  while (performance.now() - startMs < STOP_DELAY_MS / 6)
  await stopped
  expect(performance.now() - startMs).toBeGreaterThanOrEqual(STOP_DELAY_MS - 1)
  await expect(sendRaw(gateway.httpPort, GET)).rejects.toThrow('ECONNREFUSED')
  await target.close()
})
