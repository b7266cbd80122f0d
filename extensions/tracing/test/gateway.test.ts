// Goal: a whole gateway exports the spans of all its threads. Method: `startGateway`, as the command line calls it.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'
import { invalidOptions } from '#test/gateway/support/settings.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

test('after a stop the collector has the spans of every worker', async () => {
  const bodies: string[] = []
  const collector = await startTarget((request, response) => {
    request.on('data', (piece: Buffer) => bodies.push(piece.toString()))
    request.on('end', () => response.end('{}'))
  })
  onTestFinished(() => collector.close())
  const behind = await startTarget((_request, response) => response.end('x'))
  onTestFinished(() => behind.close())
  const directory = temporaryFolder()
  const definitionSource = join(directory, 'a.json')
  await writeFile(definitionSource, JSON.stringify(api('a', '/', targets(behind.url))))
  const places = { http: '127.0.0.1:0', status: '127.0.0.1:0', dataDir: join(directory, 'data') }
  const gateway = await startGateway(
    { ...places, definitionSource, workers: 2, tracing: { url: collector.url } },
    SILENT,
  )
  onTestFinished(() => gateway.stop())
  const get = 'GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n'
  await Promise.all(Array.from({ length: 20 }, () => sendRaw(gateway.httpPort, get)))
  await gateway.stop()
  expect(collector.requests[0]?.url).toBe('/v1/traces')
  expect(collector.requests[0]?.headers['content-type']).toBe('application/x-protobuf')
  expect(bodies.join('').split('client.address').length - 1).toBe(20)
})

test('a share above 1, and a URL with a password, are refused', () => {
  const tracing = { url: 'http://a:b@collector', sample: 1.5 }
  expect(invalidOptions({ tracing })).toEqual(['tracing.url', 'tracing.sample'])
})
