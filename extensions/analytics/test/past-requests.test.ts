// Goal: requests can be followed as they arrive, and explained afterwards. Method: a real node and a real gateway.
// @module-tag slow
import { expect, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { raftway } from '#test/cli/terminal.ts'
import { call } from '#test/conformance/api-client.ts'
import { deadUrl } from '#test/gateway/support/target.ts'
import { clusterForTest } from '#test/nodes/support.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { until } from '#test/kit/until.ts'
import { put } from '#test/kit/put.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { ANALYTICS } from './store/store-options.ts'
import { putRecordedDefinitions } from './recorded-definitions.ts'

test.concurrent('a recorded request is explained under the config that served it', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1, { analytics: ANALYTICS })
  const url = cluster.url(0)
  const run = (line: string) => raftway([...line.split(' '), '--control', url])
  const upstream = await deadUrl()
  const putRoute = async (path: string): Promise<number> =>
    (await put(url, 'apis/shop', { routes: [{ path }], upstream })).body.revision
  const served = await putRoute('/orders')
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const dataDir = temporaryFolder()
  const gateway = await startGateway(
    { name: 'gw1', controlUrls: [url], dataDir, workers: 1, ...ports },
    SILENT,
  )
  context.onTestFinished(() => gateway.stop())
  // The gateway sends records once it knows that the node keeps them.
  await until('a record', async () => {
    const headers = { 'x-request-id': 'r-1' }
    await (await fetch(`http://127.0.0.1:${gateway.httpPort}/orders/7`, { headers })).text()
    return /r-1 +the connection was refused/.test((await run('traffic requests')).out)
  })
  expect((await run('traffic stats --by code,reason')).out).toMatch(
    /UNREACHABLE +the connection was/,
  )
  const typo = await putRoute('/order')

  const { exit, out } = await run('explain --request r-1')
  expect(exit).toBe(0)
  expect(out).toContain(`on gw1, revision ${served}: 502 UPSTREAM_UNREACHABLE`)
  expect(out).toContain('reason: the connection was refused')
  expect(out).toContain('Api/shop route 0: prefix /orders')
  const later = await run(`explain --request r-1 --revision ${typo} -o json`)
  expect(JSON.parse(later.out)).toMatchObject({
    revision: typo,
    matched: null,
    request: { revision: served },
  })
  expect(await run('explain --request r-*')).toMatchObject({
    exit: 5,
    said: expect.stringContaining('no record'),
  })
})

test.concurrent('--follow prints each matching request once, including late and long ones', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1, { analytics: ANALYTICS })
  const url = cluster.url(0)
  await putRecordedDefinitions(url)
  const send = (requestId: string, agoMs: number, more = {}) =>
    call(url, 'POST /v1/gateways/gw1/records', {
      text: Buffer.from(
        encodeRecords([accessRecord({ requestId, time: Date.now() - agoMs, ...more })]),
      ),
      headers: { 'raftway-batch': requestId },
    })
  await send('older', 2_000)
  await send('old', 1_000)
  const ids: string[] = []
  const stop = new AbortController()
  context.onTestFinished(() => stop.abort())
  const ran = raftway(
    [
      ...'traffic requests --follow --limit 1 --filter status:200 -o json --control'.split(' '),
      url,
    ],
    {
      stop: stop.signal,
      onOut: (line) => void ids.push(JSON.parse(line).requestId),
    },
  )
  await until('the newest record', () => ids.length > 0)
  await send('other', 1, { status: 404 })
  await send('late', 3_000)
  await until('the late record', () => ids.includes('late'))
  await send('long', 600_000, { durationMs: 599_000 })
  await until('the long record', () => ids.includes('long'))
  stop.abort()
  expect(await ran).toMatchObject({ exit: 0 })
  expect(ids).toEqual(['old', 'late', 'long'])
})
