// Goal: an OpenTelemetry collector accepts each record as a log. Method: a real collector.
import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { sharedServer } from '#test/servers/shared-server.ts'
import { until } from '#test/kit/until.ts'
import { batchOf, openTestSink } from './support.ts'

const server = sharedServer('otel-collector')

test('each record is a log record with the names of OpenTelemetry', async (context) => {
  const { file = '', url } = server.of(context)
  const sender = await openTestSink({ otlp: { url: `${url}/v1/logs` } })
  const traceId = '0af7651916cd43dd8448eb211c80319c'
  await sender.deliver(
    batchOf({ path: '/a', traceId }, { path: '/b', status: 503, consumer: null }),
  )
  const text = await until('the logs', async () => (await readFile(file, 'utf8')) || null)
  const received = JSON.parse(text.split('\n')[0] ?? '') as {
    resourceLogs: { scopeLogs: { logRecords: object[] }[] }[]
  }
  const [first, second] = received.resourceLogs[0]?.scopeLogs[0]?.logRecords ?? []
  const attribute = (key: string, value: object) =>
    expect.objectContaining({ key, value }) as object
  expect(first).toMatchObject({
    timeUnixNano: `${Date.parse('2026-12-23T07:01:02.345Z')}000000`,
    body: { stringValue: 'GET /a 200' },
    severityText: 'INFO',
    traceId,
    attributes: expect.arrayContaining([
      attribute('url.path', { stringValue: '/a' }),
      attribute('http.response.status_code', { intValue: '200' }),
      attribute('raftway.consumer', { stringValue: 'ada' }),
      attribute('raftway.durationMs', { doubleValue: 3.25 }),
    ]) as object[],
  })
  expect(second).toMatchObject({ severityText: 'ERROR' })
  expect(JSON.stringify(second)).not.toContain('raftway.consumer')
  await sender.close()
})
