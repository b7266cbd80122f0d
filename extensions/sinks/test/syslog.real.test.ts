// Goal: a syslog server gets each record whole, over TCP and UDP. Method: a real rsyslog.
// @module-tag smoke
import { readFile } from 'node:fs/promises'
import { expect, test, type TestContext } from 'vitest'
import { sharedServer } from '#test/servers/shared-server.ts'
import { until } from '#test/kit/until.ts'
import { batchOf, openTestSink, type LineRecord } from './support.ts'

const server = sharedServer('syslog')

type Received = Readonly<Record<'time' | 'host' | 'app' | 'message', string>> & {
  readonly priority: number
}

/** Waits for `count` messages about paths that begin like this. */
async function received(
  context: TestContext,
  beginning: string,
  count: number,
): Promise<readonly Received[]> {
  return until(`${count} messages`, async () => {
    const text = await readFile(server.of(context)['file'] ?? '', 'utf8')
    const lines = text.split('\n').slice(0, -1)
    const messages = lines.map((line) => JSON.parse(line) as Received)
    const found = messages.filter(({ message }) => message.includes(`"path":"${beginning}`))
    return found.length >= count ? found : null
  })
}

test.for(['url', 'udpUrl'])('each record is a message: %s', async (name, context) => {
  const url = server.of(context)[name] ?? ''
  const sender = await openTestSink({ syslog: { url, facility: 17 } })
  const beginning = `/${name}/`
  const paths = Array.from({ length: 50 }, (_, at) => `${beginning}${100 + at} ü"`)
  await sender.deliver(batchOf(...paths.map((path) => ({ path }))))
  const messages = await received(context, beginning, 50)
  expect(messages[0]).toMatchObject({
    priority: 17 * 8 + 6,
    time: '2026-12-23T07:01:02.345Z',
    host: 'gw1',
    app: 'raftway',
  })
  const records = messages.map(({ message }) => JSON.parse(message) as LineRecord)
  expect(records.map(({ path }) => path).toSorted()).toEqual(paths)
})

test('a long record is truncated, and remains valid JSON', async (context) => {
  const sender = await openTestSink({ syslog: { url: server.of(context)['url'] ?? '' } })
  const userAgent = 'ü"\\'.repeat(680)
  await sender.deliver(
    batchOf({ path: `/long/${'🐶'.repeat(1_000)}`, userAgent, referer: userAgent }),
  )
  const [found] = await received(context, '/long/', 1)
  const record = JSON.parse(found?.message ?? '') as LineRecord
  expect(record).toMatchObject({ status: 200, route: 'petstore /pets/' })
  expect(record.path.startsWith('/long/🐶')).toBe(true)
})

test('an unavailable server delays the batch', async (context) => {
  const { port } = server.of(context)
  const sender = await openTestSink({ syslog: { url: `tcp://127.0.0.1:${port}` } })
  const batch = batchOf({ path: '/away/1' })
  await server.stop()
  await expect(sender.deliver(batch)).rejects.toThrow('ECONNREFUSED')
  await server.start()
  await sender.deliver(batch)
  expect(await received(context, '/away/', 1)).toHaveLength(1)
})
