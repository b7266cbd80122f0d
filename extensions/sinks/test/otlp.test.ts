// Goal: the OTLP Sink handles a partial success. Method: a target that responds like a collector.
import { expect, test } from 'vitest'
import { startTarget } from '#test/gateway/support/target.ts'
import { manyRecords, openTestSink } from './support.ts'

test('records that a collector rejects are counted, and not sent again', async () => {
  const rejected = { partialSuccess: { rejectedLogRecords: '2', errorMessage: 'too old' } }
  const collector = await startTarget((_request, response) => {
    response.setHeader('content-type', 'application/json').end(JSON.stringify(rejected))
  })
  const sender = await openTestSink({ otlp: { url: `${collector.url}/v1/logs` } })
  await sender.deliver(manyRecords(5))
  expect(sender.refused).toEqual([{ records: 2, reason: 'too old' }])
  expect(collector.requests).toHaveLength(1)
  await sender.close()
  await collector.close()
})
