// Goal: APIs share the script thread by time. Method: count the calls that finish, not how long they take.
// @module-tag slow
import { constants } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { prometheusText } from '#gateway/base/metrics/prometheus.ts'
import { ScriptRunner } from '../sandbox/script-runner.ts'
import { connectHttp2 } from '#test/gateway/support/http2-client.ts'
import { bodyBench } from '#test/gateway/support/body-bench.ts'
import { shareEngine } from './shared-engine.ts'

await shareEngine()

/** Takes a few milliseconds: much longer than an empty call, but not long enough to count as slow. */
const HEAVY = 'for (let at = 0; at < 100000; at++);'
const SOURCE = `function request({ query }) { if (query === 'heavy') { ${HEAVY} } }`

type Call = { readonly script: number; readonly query: string; readonly caller?: string }

function start() {
  const fetch = () => Promise.reject(new Error('no script of this test fetches'))
  const runner = new ScriptRunner({ fetch, log: () => {}, warn: () => {} })
  onTestFinished(() => runner.close())
  const ended: string[] = []
  const call = async (api: string, { script, query, caller = '' }: Call): Promise<void> => {
    const request = { query, headers: [] }
    const input = JSON.stringify({ names: ['request'], request, response: null, state: {} })
    const given = { script, api, source: SOURCE, input, body: null, secrets: {} }
    const { type } = await runner.call(
      { ...given, bodyBytesMax: 1_024, isForTarget: true },
      { key: { team: '', api, caller }, upstreams: [], hasLeft: () => false, onRun: () => {} },
    )
    expect(type).toBe('done')
    ended.push(api + caller)
  }
  const times = (count: number, make: (at: number) => Promise<void>) =>
    Promise.all(Array.from({ length: count }, (_, at) => make(at)))
  return { call, ended, times }
}

test.each([
  ['one script', () => 1],
  ['many scripts', (at: number) => 10 + at],
])('cheap calls do not wait for the backlog of another API with %s', async (_what, scriptAt) => {
  const { call, ended, times } = start()
  const cheap = () => call('other', { script: 2, query: '' })
  await times(100, cheap)
  ended.length = 0
  const busy = times(60, (at) => call('busy', { script: scriptAt(at), query: 'heavy' }))
  await Promise.all([busy, times(60, cheap)])
  const before = ended.slice(0, ended.lastIndexOf('other')).filter((api) => api === 'busy')
  expect(before.length).toBeLessThan(25)
})

test('a script that suddenly becomes expensive does not keep its large batch', async () => {
  const { call, ended, times } = start()
  await times(300, () => call('busy', { script: 1, query: '' }))
  ended.length = 0
  const busy = times(40, () => call('busy', { script: 1, query: 'heavy' }))
  await new Promise(setImmediate)
  await Promise.all([busy, call('other', { script: 2, query: '' })])
  expect(ended.indexOf('other')).toBeLessThan(20)
})

test('callers of one API take turns', async () => {
  const { call, ended, times } = start()
  const heavy = (caller: string) => call('', { script: 1, query: 'heavy', caller })
  await Promise.all([times(40, () => heavy('ada')), heavy('bob')])
  expect(ended.indexOf('bob')).toBeLessThan(20)
})

test('the time of the thread counts for the API', async () => {
  const source = `function request() { ${HEAVY} }`
  const bench = await bodyBench({ script: { source } }, (response) => response.end())
  const { worker } = bench
  const seconds = (): number => {
    const counts = { revision: 1, swaps: 0, workers: 1, workerRestarts: 0, routes: 1, alarms: 0 }
    const gauges = {
      ...counts,
      quarantined: 0,
      version: '',
      group: '',
      isConnected: true,
      recordsLost: 0,
    }
    const text = prometheusText(worker.metricsMemory, gauges)
    return Number(/plugin_seconds_total\{api="shop",plugin="script"\} (\S+)/.exec(text)?.[1])
  }
  await bench.ask('HTTP/1.1')
  const atStart = seconds()
  for (let count = 0; count < 20; count++) await bench.ask('HTTP/1.1')
  expect(seconds() - atStart).toBeGreaterThan(20 * 0.001)
})

test('calls of clients that have left are dropped', async () => {
  const source = `function request({ query }) { ${HEAVY} if (query === '79' || query === 'after') console.log(query) }`
  const bench = await bodyBench({ script: { source } }, (response) => response.end())
  const { worker } = bench
  await bench.ask('HTTP/1.1')
  const session = await connectHttp2(worker.url)
  onTestFinished(() => session.destroy())
  const streams = Array.from({ length: 80 }, (_, at) =>
    session.request({ ':path': `/?${at}` }).on('error', () => {}),
  )
  await new Promise((resolve) => streams[0]?.on('response', resolve))
  for (const stream of streams) stream.close(constants.NGHTTP2_CANCEL)
  await bench.ask('HTTP/1.1', { path: '/?after' })
  expect(worker.logged.flatMap((line) => ('text' in line ? [line['text']] : []))).toEqual(['after'])
})
