/** Goal: definitions for models are refused with a path and a reason if they could not work, or would leak a key. */
import { expect, test } from 'vitest'
import { api, targets } from 'raftway/testing'
import { secretHostIssues } from '#control-plane/admission/rules/secret-rules.ts'
import { schema } from '../options.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { rateLimitsSchema } from '#shared/schemas/rate-limit.ts'
import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import { withRevision } from '#shared/definitions/parse.ts'
import { compileTable } from '#shared/routing/table.ts'
import { runToEnd } from '#shared/base/steps.ts'

const OPENAI = targets('https://api.openai.com')
const UPSTREAM: DefinitionInput = { kind: 'Upstream', name: 'openai', spec: OPENAI }
const LIMITS = [{ name: 'a', limit: 1, window: '1ms', count: 'tokens' as const }]
const QUOTAS = [{ name: 'a', limit: 1, period: 'day' as const, models: ['large'] }]
const MODEL = {
  providers: { main: { upstream: 'openai', key: { secret: 'key' } } },
  models: { small: [{ provider: 'main' }] },
}

function stored(definition: DefinitionInput): Definition {
  return withRevision(definition, { revision: 1, createdRevision: 1 })
}

function withoutUpstream(plugins: PluginSet): DefinitionInput {
  return { kind: 'Api', name: 'a', spec: { routes: [{ path: '/' }], plugins } }
}

test.each<readonly [readonly DefinitionInput[], string]>([
  [[withoutUpstream({ model: MODEL })], 'spec.plugins.model.providers.main.upstream: no Upstream'],
  [[withoutUpstream({ model: {} })], 'spec.routes.0.upstream: is required'],
  [
    [withoutUpstream({ model: { models: { small: [{}] } } })],
    'spec.routes.0.upstream: is required',
  ],
  [
    [api('a', '/', OPENAI, { plugins: { 'rate-limit': { limits: LIMITS } } })],
    'spec.plugins.rate-limit.limits.0: is for calls to models',
  ],
  [
    [api('a', '/', OPENAI, { routes: [{ path: '/', plugins: { quota: { quotas: QUOTAS } } }] })],
    'spec.routes.0.plugins.quota.quotas.0: is for calls to models',
  ],
  [
    [{ kind: 'Defaults', name: 'default', spec: { plugins: { model: {} } } }],
    'spec.plugins.model: is for APIs and routes',
  ],
])('definitions that could not work are refused: %#', (definitions, expected) => {
  const result = compileTable(definitions.map(stored))
  const issues = result.ok ? [] : result.issues.map(({ path, message }) => `${path}: ${message}`)
  expect(issues).toEqual([expect.stringContaining(expected)])
})

test('options that contradict each other are refused', () => {
  const misspelt = { ...MODEL, models: { small: [{ provider: 'mian' }] } }
  expect(schema.safeParse(misspelt).error?.issues).toMatchObject([
    { path: ['models', 'small', 0, 'provider'], message: expect.stringContaining('"main"?') },
  ])
  expect(schema.safeParse({ providers: MODEL.providers }).success).toBe(false)
  expect(rateLimitsSchema.safeParse([{ ...LIMITS[0], cost: 2 }]).success).toBe(false)
  const concurrent = { name: 'a', limit: 1, algorithm: 'concurrency', count: 'tokens' }
  expect(rateLimitsSchema.safeParse([concurrent]).success).toBe(false)
})

test.each([
  [withoutUpstream({ model: MODEL }), 'spec.plugins.model.providers.main.upstream'],
  [api('a', '/', 'openai', { plugins: { model: { key: { secret: 'key' } } } }), 'spec.upstream'],
])('a key may go only to the `hosts` of its Secret: %#', (definition, path) => {
  const pathsFor = (host: string): readonly string[] => {
    const secret = stored({ kind: 'Secret', name: 'key', spec: { value: 'x', hosts: [host] } })
    const find = (kind: string): Definition => (kind === 'Secret' ? secret : stored(UPSTREAM))
    const write = { edited: [stored(definition)], after: find } as unknown as Parameters<
      typeof secretHostIssues
    >[0]
    const issues = runToEnd(secretHostIssues(write))
    return issues.map((issue) => issue.path)
  }
  expect(pathsFor('api.openai.com')).toEqual([])
  expect(pathsFor('api.anthropic.com')).toEqual([path])
})
