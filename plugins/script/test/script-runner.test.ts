// @module-tag slow
import { afterEach, expect, test } from 'vitest'
import { SCRIPT_CPU_MS_MAX, WARM_UP_MS } from '../sandbox/bounds.ts'
import { ScriptRunner, type CallResult } from '../sandbox/script-runner.ts'

const runners: ScriptRunner[] = []

afterEach(async () => {
  await Promise.all(runners.splice(0).map((runner) => runner.close()))
})

function start(slower: ScriptRunner | null): ScriptRunner {
  const fetch = () => Promise.reject(new Error('no script of this test fetches'))
  const runner = new ScriptRunner({ fetch, log: () => {}, warn: () => {} }, slower)
  runners.push(runner)
  return runner
}

function call(runner: ScriptRunner, script: number, code: string): Promise<CallResult> {
  const request = { headers: [] }
  return runner.call({
    script,
    api: 'shop',
    source: `function request() { ${code} }`,
    input: JSON.stringify({ names: ['request'], request, response: null, state: {}, seed: 1 }),
    body: null,
    secrets: {},
    bodyBytesMax: 1_024,
    isForTarget: true,
  })
}

test('other scripts wait for one call of a slow script, not for all that came at once', async () => {
  const runner = start(start(null))
  const ended: string[] = []
  const slow = Array.from({ length: 20 }, async () => {
    await call(runner, 1, 'while (true) {}')
    ended.push('slow')
  })
  const { type } = await call(runner, 2, '')
  expect([type, ended.length]).toEqual(['done', 1])
  await Promise.all(slow)
})

test('the time in which a new engine warms up does not count against a call, but only once', async () => {
  const runner = start(null)
  const spin = `const end = Date.now() + ${SCRIPT_CPU_MS_MAX + WARM_UP_MS / 2}; while (Date.now() < end) {}`
  expect(await call(runner, 1, spin)).toMatchObject({ type: 'done' })
  await call(runner, 2, 'while (true) {}')
  const { type, cpuMs } = await call(runner, 2, 'while (true) {}')
  expect([type, cpuMs < SCRIPT_CPU_MS_MAX + WARM_UP_MS / 2]).toEqual(['failed', true])
})
