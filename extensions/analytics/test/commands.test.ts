// @module-tag slow
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import stringWidth from 'string-width'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { encodeRecords } from '#shared/records/codec.ts'
import { call } from '#test/conformance/api-client.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { ANALYTICS } from './store/store-options.ts'
import { put } from '#test/kit/put.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { raftway } from '#test/cli/terminal.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { putRecordedDefinitions } from './recorded-definitions.ts'

let dir: string
let running: Cluster

beforeAll(async () => {
  dir = temporaryFolder()
  running = await startCluster(1, { analytics: ANALYTICS })
  await putRecordedDefinitions(running.url(0))
  const time = Date.now() - 5_000
  const records = [
    accessRecord({ time, durationMs: 10 }),
    accessRecord({ time: time + 1, durationMs: 1_000, status: 502, code: 'UPSTREAM_UNREACHABLE' }),
  ]
  const unmatched = { time: time + 2, api: null, route: null, upstream: null, consumer: null }
  const send = (group: string, batch: typeof records) =>
    call(running.url(0), `POST /v1/gateways/gw1/records?group=${group}`, {
      text: Buffer.from(encodeRecords(batch)),
      headers: { 'raftway-batch': group },
    })
  await send('default', records)
  await send('edge', [accessRecord({ ...unmatched, status: 404 })])
})
afterAll(async () => {
  await running.close()
})

function run(line: string, around = {}) {
  return raftway([...line.split(' '), '--control', running.url(0)], around)
}

test('stats counts by any field', async () => {
  const { exit, out } = await run('traffic stats --by api,status')
  expect(exit).toBe(0)
  expect(out).toMatch(/^API +STATUS +REQUESTS +ERRORS +P50 MS +P95 MS +P99 MS +SENT\n/)
  expect(out).toMatch(/^petstore +502 +1 +1 \(100%\) +\d{3,4}/m)
  expect(out).toMatch(/^- +404 +1 +0/m)
  const wrong = await run('traffic stats --by key')
  expect(wrong).toMatchObject({ exit: 8 })
  expect(wrong.said).toContain('did you mean credential?')
})

test('stats, top and requests group and filter by gateway group', async () => {
  expect((await run('traffic stats --by group')).out).toMatch(/^GROUP .*\ndefault +2 .*\nedge +1 /)
  expect((await run('traffic top --by group,status --filter group:edge')).out).toMatch(
    /^edge +404 /m,
  )
  const { out } = await run('traffic requests --filter group:edge -o json')
  expect(JSON.parse(out).items).toMatchObject([{ group: 'edge', status: 404 }])
})

test('individual requests are listed, newest first', async () => {
  const { out } = await run('traffic requests --filter status:>=500 -o json')
  expect(JSON.parse(out).items).toMatchObject([{ status: 502, path: '/pets/7' }])
  expect((await run('traffic requests')).out.split('\n')[1]).toContain('404')
})

test('requests are saved in the format that the file name implies', async () => {
  const file = join(dir, 'out.jsonl')
  expect(await run(`traffic requests save ${file} --filter api:petstore`)).toMatchObject({
    exit: 0,
  })
  const lines = (await readFile(file, 'utf8')).trim().split('\n')
  expect(lines.map((line) => JSON.parse(line).status)).toEqual([200, 502])
  expect(await run(`traffic requests save ${join(dir, 'out.txt')}`)).toMatchObject({ exit: 2 })
  expect((await readdir(dir)).filter((name) => name.startsWith('out'))).toEqual(['out.jsonl'])
})

test('a saved file that lacks the requests of a node comes with a note', async () => {
  const two = await startCluster(2, { analytics: ANALYTICS })
  await two.node(1).stop()
  const file = join(dir, 'some.csv')
  const { exit, said } = await raftway([
    'traffic',
    'requests',
    'save',
    file,
    '--control',
    two.url(0),
  ])
  expect([exit, said]).toEqual([0, expect.stringContaining('without the requests of n2')])
  await two.close()
})

test('top fits a terminal of 80 columns, and q ends it', async () => {
  const pages: string[] = []
  const { exit } = await run('traffic top --by api,path', {
    screen: (onKey: (key: string) => void) => ({
      size: { columns: 80, rows: 24 },
      show(text: string) {
        pages.push(text)
        onKey('q')
      },
      close: () => pages.push('closed'),
    }),
  })
  expect(exit).toBe(0)
  expect(pages).toHaveLength(2)
  expect(pages[0]).toContain('petstore')
  for (const line of pages[0]?.split('\n') ?? []) expect(stringWidth(line)).toBeLessThanOrEqual(80)
  expect((await run('traffic top')).out).toContain('requests/s')
})

test('a key changes the order of top', async () => {
  const keys = ['e', 'l', 'q']
  const pages: string[] = []
  await run('traffic top --by status', {
    screen: (onKey: (key: string) => void) => ({
      // One row: it must be chosen from all groups.
      size: { columns: 80, rows: 6 },
      show(text: string) {
        pages.push(text)
        onKey(keys.shift() ?? 'q')
      },
      close: () => {},
    }),
  })
  expect(pages.map((page) => /Sorted by (\w+)/.exec(page)?.[1])).toEqual([
    'requests',
    'errors',
    'latency',
  ])
  expect(pages.slice(0, 2).map((page) => /^(\d{3}) /m.exec(page)?.[1])).toEqual(['200', '502'])
})

test('stats has a column for each total of a plugin that the rows contain', async () => {
  // Outside the hour that the other tests look at.
  const time = Date.now() - 2 * 3_600_000
  const used = { model: 'small', inputTokens: 7, outputTokens: 3, firstTokenMs: 500, cost: 0.25 }
  await call(running.url(0), 'POST /v1/gateways/gw1/records', {
    text: Buffer.from(encodeRecords([accessRecord({ time, ...used })])),
    headers: { 'raftway-batch': 'b' },
  })
  const { out } = await run('traffic stats --by model --since 3h')
  expect(out).toMatch(/SENT +TOKENS IN +TOKENS OUT +FIRST MS +COST USD\n/)
  expect(out).toMatch(/^small .* 7 +3 +\d{3} +0\.250000$/m)
  expect(out).toMatch(/^- .* - +- +- +-$/m)
})

test('costs and budgets have the currency of Defaults', async () => {
  const quotas = [{ name: 'budget', count: 'cost', limit: 200, period: 'month' }]
  await put(running.url(0), 'defaults/default', { currency: 'EUR' })
  await put(running.url(0), 'plans/budget', { quotas })
  await put(running.url(0), 'consumers/spender', { plans: ['budget'] })
  await call(running.url(0), 'POST /v1/gateways/gw1/records', {
    text: Buffer.from(
      encodeRecords([accessRecord({ time: Date.now() - 7_200_000, model: 'm', cost: 1 })]),
    ),
    headers: { 'raftway-batch': 'euros' },
  })
  expect((await run('traffic stats --by model --since 3h')).out).toContain('COST EUR')
  expect((await run('get plans')).out).toContain('200 EUR/month')
  expect((await run('consumer usage spender')).out).toMatch(/^budget +200 EUR /m)
})

test('requests shows what `enforce: false` has let pass, and stats groups by it', async () => {
  const time = Date.now() - 5 * 3_600_000
  const records = [accessRecord({ time }), accessRecord({ time, wouldRefuse: 'OVER_QUOTA' })]
  await call(running.url(0), 'POST /v1/gateways/gw1/records', {
    text: Buffer.from(encodeRecords(records)),
    headers: { 'raftway-batch': 'tried' },
  })
  const selection = '--since 6h --until 4h --filter wouldRefuse:*'
  expect((await run(`traffic requests ${selection}`)).out).toMatch(
    /^TIME.*\n.* 200 .*would refuse: OVER_QUOTA +\S+ +-\n$/,
  )
  expect((await run(`traffic stats --by wouldRefuse ${selection}`)).out).toMatch(
    /^WOULD REFUSE .*\nOVER_QUOTA +1 /,
  )
})
