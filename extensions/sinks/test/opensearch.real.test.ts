// Goal: OpenSearch has each record once. Method: a real node, queried over HTTP.
import { afterEach, expect, test, type TestContext } from 'vitest'
import { sharedServer } from '#test/servers/shared-server.ts'
import { batchOf, manyRecords, openTestSink, type LineRecord, type TestSender } from './support.ts'

const server = sharedServer('opensearch')
const closing: (() => Promise<unknown>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function open(context: TestContext, index: string): Promise<TestSender> {
  const { url = '' } = server.of(context)
  const sender = await openTestSink({ opensearch: { url, index } })
  closing.push(() => sender.close())
  return sender
}

async function call(context: TestContext, line: string, json?: object): Promise<unknown> {
  const [method = '', path = ''] = line.split(' ')
  const headers = { 'content-type': 'application/json' }
  const body = json === undefined ? null : JSON.stringify(json)
  const response = await fetch(`${server.of(context)['url']}${path}`, { method, headers, body })
  const text = await response.text()
  expect({ status: response.status, text }).toMatchObject({ status: 200 })
  return JSON.parse(text)
}

type Found = { readonly _index: string; readonly _source: LineRecord }

async function documents(context: TestContext, index: string): Promise<readonly Found[]> {
  await call(context, `POST /${index}/_refresh`)
  const found = await call(context, `GET /${index}/_search?size=100&sort=path.keyword`)
  return (found as { readonly hits: { readonly hits: readonly Found[] } }).hits.hits
}

test('a batch that is sent again adds no documents, and each day has its index', async (context) => {
  const sender = await open(context, 'access-{date}')
  const batch = batchOf({ path: '/a' }, { path: '/b', time: '2026-12-24T00:00:00.000Z' })
  await sender.deliver(batch)
  await sender.deliver(batch)
  const found = await documents(context, 'access-*')
  expect(found.map(({ _index, _source }) => [_index, _source.path])).toEqual([
    ['access-2026.12.23', '/a'],
    ['access-2026.12.24', '/b'],
  ])
  expect(found[0]?._source).toMatchObject({ '@timestamp': '2026-12-23T07:01:02.345Z', status: 200 })
  expect(sender.refused).toEqual([])
})

test('documents that the index refuses are counted and left out', async (context) => {
  const properties = {
    status: { type: 'byte' },
    path: { type: 'text', fields: { keyword: { type: 'keyword' } } },
  }
  await call(context, 'PUT /strict', { mappings: { properties } })
  const sender = await open(context, 'strict')
  const statuses = [100, 503, 101, 404, 102]
  await sender.deliver(batchOf(...statuses.map((status) => ({ status, path: `/${status}` }))))
  const found = await documents(context, 'strict')
  expect(found.map(({ _source }) => _source.status)).toEqual([100, 101, 102])
  expect(sender.refused).toEqual([
    { records: 2, reason: expect.stringContaining('mapper_parsing_exception') as string },
  ])
})

test('a data stream accepts records', async (context) => {
  const template = { index_patterns: ['stream-*'], data_stream: {} }
  await call(context, 'PUT /_index_template/streams', template)
  const sender = await open(context, 'stream-access')
  await sender.deliver(manyRecords(3))
  expect(await documents(context, 'stream-access')).toHaveLength(3)
})

test('an index that is closed for writes delays its records', async (context) => {
  await call(context, 'PUT /full')
  await call(context, 'PUT /full/_settings', { 'index.blocks.read_only_allow_delete': true })
  const sender = await open(context, 'full')
  const batch = manyRecords(3)
  await expect(sender.deliver(batch)).rejects.toThrow('status 429')
  await call(context, 'PUT /full/_settings', { 'index.blocks.read_only_allow_delete': null })
  await sender.deliver(batch)
  expect(await documents(context, 'full')).toHaveLength(3)
  expect(sender.refused).toEqual([])
})
