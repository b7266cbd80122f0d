// Goal: the OTLP Sink handles a partial success. Method: a target that responds like a collector.
import { expect, test } from 'vitest'
import { startTarget } from '#test/gateway/support/target.ts'
import { manyRecords, openTestSink } from './support.ts'

const REJECTED = { partialSuccess: { rejectedLogRecords: '2', errorMessage: 'too old' } }

test.for([
  ['application/x-protobuf', {}, '\x0a\x0b\x08\x02\x12\x07too old'],
  ['application/json', { encoding: 'json' }, JSON.stringify(REJECTED)],
] as const)(
  'records that a collector rejects in %s are counted, and not sent again',
  async ([type, options, body]) => {
    const collector = await startTarget(({ headers }, response) => {
      response.setHeader('content-type', type).end(headers['content-type'] === type ? body : '')
    })
    const sender = await openTestSink({ otlp: { url: `${collector.url}/v1/logs`, ...options } })
    await sender.deliver(manyRecords(5))
    expect(sender.refused).toEqual([{ records: 2, reason: 'too old' }])
    expect(collector.requests).toHaveLength(1)
    await sender.close()
    await collector.close()
  },
)
