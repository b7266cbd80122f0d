// Goal: a sidecar is ready only while its application can serve requests. Method: a whole gateway, and an application that starts later.
// @module-tag slow
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { freePort } from '../../free-port.ts'
import { api, targets } from '../support/definitions.ts'
import { sendRaw } from '../support/raw-client.ts'
import { invalidOptions } from '../support/settings.ts'
import { temporaryFolder } from '../../kit/folders.ts'

/** `check` is the value of `--ready-check`, with PORT for the port of the application. */
async function aSidecar(check: string, upstream: object = {}) {
  const port = await freePort()
  const dataDir = temporaryFolder()
  const file = join(dataDir, 'api.json')
  const spec = { ...targets(`http://127.0.0.1:${port}`), ...upstream }
  await writeFile(file, JSON.stringify(api('a', '/', spec)))
  const readyCheck = check.replace('PORT', String(port))
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const gateway = await startGateway(
    { ...ports, controlUrls: [], definitionSource: file, dataDir, workers: 1, readyCheck },
    SILENT,
  )
  onTestFinished(async () => {
    await gateway.stop()
  })
  const get = (at: number, path: string): Promise<string> =>
    sendRaw(at, `GET ${path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`)
  return {
    status: (path: string) => get(gateway.statusPort, path),
    request: () => get(gateway.httpPort, '/'),
    startApplication: async (respond: RequestListener): Promise<void> => {
      const server = createServer(respond)
      onTestFinished(() => server.close().closeAllConnections())
      await once(server.listen(port, '127.0.0.1'), 'listening')
    },
  }
}

const OK = /^HTTP\/1\.1 200 /

test('with a TCP check, the gateway is alive, but not ready before the application listens', async () => {
  const { status, request, startApplication } = await aSidecar('tcp://127.0.0.1:PORT')
  expect(await status('/healthz')).toMatch(OK)
  expect(await status('/readyz')).toMatch(/ 503 [^]*APPLICATION_NOT_READY.*: ECONNREFUSED"/)
  await startApplication((_request, response) => response.end())
  expect(await status('/readyz')).toMatch(OK)
  expect(await request()).toMatch(OK)
})

test('an HTTP check follows the status of the application, and runs only on demand', async () => {
  const { status, startApplication } = await aSidecar('http://127.0.0.1:PORT/healthz?deep')
  const paths: unknown[] = []
  const statuses = [500, 204, 404]
  await startApplication(({ url }, response) => {
    paths.push(url)
    const next = statuses.shift()
    if (next !== undefined) response.writeHead(next).end()
  })
  expect(await status('/readyz')).toContain('not ready: status 500')
  expect(await status('/readyz')).toMatch(OK)
  expect(await status('/readyz')).toContain('not ready: status 404')
  expect(await status('/readyz')).toContain('not ready: no response within')
  expect(paths).toEqual(Array.from({ length: 4 }, () => '/healthz?deep'))
})

test('the gateway is not ready while its active health checks hold the application down', async () => {
  const active = { path: '/healthz', interval: '100ms', timeout: '100ms', unhealthyAfter: 1 }
  const sidecar = await aSidecar('tcp://localhost:PORT', { health: { active } })
  await expect.poll(() => sidecar.status('/targets')).toContain('"state":"down"')
  let status = 503
  await sidecar.startApplication((_request, response) => response.writeHead(status).end())
  expect(await sidecar.status('/readyz')).toContain('its target is still down')
  status = 200
  await expect.poll(() => sidecar.status('/readyz')).toMatch(OK)
})

test.each(['127.0.0.1:3000', 'tcp://127.0.0.1', 'https://127.0.0.1/', '/healthz'])(
  '%s is not a valid check',
  (readyCheck) => expect(invalidOptions({ readyCheck })).toEqual(['readyCheck']),
)
