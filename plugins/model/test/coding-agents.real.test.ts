// Goal: Codex and Claude Code work as docs/guides/coding-agents.md says. Method: the real programs, and stand-ins as providers.
import { execFile } from 'node:child_process'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { failWith, TEXT } from './stand-in.ts'
import { modelBench, type ModelBench } from './support.ts'

const MODELS = { 'openai-codex': 'gpt-6-luna', 'claude-code': 'claude-opus-5' }
const PRICE = { input: 1, output: 1, webSearch: 1 }
const budget = (limit: number): PluginSet => ({
  quota: { quotas: [{ name: 'month', period: 'month', count: 'cost', limit }] },
})

async function run(
  agent: keyof typeof MODELS,
  { worker }: ModelBench,
  more: string[] = [],
  key = 'key-of-ann',
) {
  const home = temporaryFolder()
  const env = {
    PATH: process.env['PATH'],
    HOME: home,
    CODEX_API_KEY: key,
    ANTHROPIC_API_KEY: key,
    ANTHROPIC_BASE_URL: worker.url,
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  }
  const settings = [
    `openai_base_url="${worker.url}/v1"`,
    'analytics.enabled=false',
    'features.plugins=false',
  ]
  const own =
    agent === 'claude-code'
      ? ['-p']
      : ['exec', '--skip-git-repo-check', ...settings.flatMap((each) => ['-c', each])]
  const { promise, resolve } = Promise.withResolvers<{ isFailed: boolean; output: string }>()
  const child = execFile(
    pathOf(agent),
    [...own, ...more, 'Hello'],
    { cwd: home, env },
    (error, out, errors) => resolve({ isFailed: error !== null, output: out + errors }),
  )
  child.stdin?.end()
  onTestFinished(() => void child.kill())
  const result = await promise
  const calls = worker
    .records()
    .filter(({ path, status }) => status !== 426 && /responses|messages/.test(path ?? ''))
  return { ...result, statuses: calls.map(({ status }) => status) }
}

describe.each(['openai-codex', 'claude-code'] as const)('%s', (agent) => {
  const name = MODELS[agent]
  const isCodex = agent === 'openai-codex'

  test('connects, fails over, and stops when its budget is spent', needs(agent), async () => {
    const providers = { a: { upstream: 'first' }, b: { upstream: 'second' } }
    const models = { [name]: [{ provider: 'a' }, { provider: 'b' }] }
    const bench = await modelBench({
      ...budget(1e-6),
      model: { providers, models, prices: { [name]: PRICE } },
    })
    bench.first.respond = failWith(503)
    expect(await run(agent, bench, ['--model', name])).toEqual({
      isFailed: false,
      output: expect.stringContaining(TEXT),
      statuses: [200],
    })
    expect(await run(agent, bench, ['--model', name])).toEqual({
      isFailed: true,
      output: expect.stringMatching(/quota/i),
      statuses: [200, 429],
    })
  })

  test.for<readonly [RegExp, number, PluginSet, string?]>([
    [/has no price/, 402, { ...budget(9), model: { prices: { 'claude-opus-5': PRICE } } }],
    [
      /is not served/,
      402,
      { model: { models: { 'claude-opus-5': [{ model: 'claude-opus-5' }] } } },
    ],
    [/role/, 402, { roles: { any: ['coder'] } }],
    [/API key/, 401, {}, 'wrong'],
    [/refused the key/, 502, { model: { key: { secret: 'first' } } }],
  ])('stops at the refusal %s', needs(agent), async ([text, status, plugins, key]) => {
    const bench = await modelBench(plugins)
    // Without access, Codex gets no further than its two WebSocket handshakes.
    const ofCodex = plugins.model === undefined ? [400, 400] : [400]
    if (status === 502) bench.first.respond = failWith(401)
    expect(await run(agent, bench, [], key)).toEqual({
      isFailed: true,
      output: expect.stringMatching(text),
      statuses: isCodex ? ofCodex : [status],
    })
  })
})
