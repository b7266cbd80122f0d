// @module-tag slow
/**
 * Goal: what Kong refused does not reach a target after the import, and what it let pass reaches the same one. Method: random
 * configurations and requests, a small model of Kong, and a real gateway with what was imported, as with `--partial`.
 * IMPORT_RUNS=1000 tries more configurations.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { importKong } from '../../kong/import.ts'
import { checkImported } from '../../command.ts'
import { explain } from '#shared/routing/match/explain.ts'
import { compileTable } from '#shared/routing/table.ts'
import { importText, runCalls, type KnownCall } from '../support/run-calls.ts'
import { decide, type Call, type Plugin, type Route, type Service } from './model.ts'

const plugin = (name: string, ...configs: readonly Plugin['config'][]): fc.Arbitrary<Plugin> =>
  fc.record({ name: fc.constant(name), config: fc.constantFrom(...configs) })

const anyGroups = plugin(
  'acl',
  { allow: ['staff'] },
  { deny: ['staff'] },
  { allow: ['Big boss', 'guests'] },
)

const anyPlugin: fc.Arbitrary<Plugin> = fc.oneof(
  plugin('key-auth', {}, { anonymous: 'guest' }, { key_names: ['x-key', 'apikey'] }),
  anyGroups,
  plugin('ip-restriction', { allow: ['10.0.0.0/8'] }, { deny: ['127.0.0.1'] }),
  plugin('request-termination', { status_code: 403 }),
  plugin('own-check', { level: 1 }),
  plugin('cors', {}),
  plugin('response-transformer', { remove: { json: ['salary'] } }, { add: { json: ['a:1'] } }),
  plugin('response-transformer-advanced', { remove: { json: ['salary'] } }),
  plugin('jq', { response_jq_program: 'del(.salary)' }),
  plugin('request-transformer', { add: { headers: ['x-a:1'] } }, { remove: { body: ['role'] } }),
)
const anyPlugins = fc
  .uniqueArray(anyPlugin, { maxLength: 2, selector: ({ name }) => name })
  .chain((plugins) =>
    fc
      .array(fc.constantFrom(undefined, undefined, undefined, false), {
        minLength: 2,
        maxLength: 2,
      })
      .map((enabled) =>
        plugins.map((each, at) => (enabled[at] === false ? { ...each, enabled: false } : each)),
      ),
  )

const PATHS = [
  '/',
  '/a',
  '/a/',
  '/a/b',
  '/a/b/c',
  '/ab',
  '~/a/\\d+',
  '~/[ab]/c$',
  '~/a/(?<x>[^/]+)$',
  '~/(?<x>[^/]+)/b$',
  '~/a/[a-z]+',
  '~/a/b/(c|d)',
]
const anyRoute: fc.Arbitrary<Route> = fc.record(
  {
    paths: fc.uniqueArray(fc.constantFrom(...PATHS), { minLength: 1, maxLength: 2 }),
    methods: fc.uniqueArray(fc.constantFrom('GET', 'POST', 'PUT'), { minLength: 1, maxLength: 2 }),
    hosts: fc.uniqueArray(fc.constantFrom('one.example', 'two.example', '*.example'), {
      minLength: 1,
      maxLength: 2,
    }),
    headers: fc.constant({ 'x-v': ['1'] }),
    strip_path: fc.boolean(),
    regex_priority: fc.constantFrom(1, 2),
    plugins: anyPlugins,
  },
  { requiredKeys: ['paths'] },
)
const anyService: fc.Arbitrary<Omit<Service, 'url' | 'name'>> = fc.record(
  {
    path: fc.constantFrom('/v1', '/v1/'),
    routes: fc.array(anyRoute, { minLength: 1, maxLength: 3 }),
    plugins: anyPlugins,
  },
  { requiredKeys: ['routes'] },
)
const anyConfig = fc.record({
  services: fc.array(anyService, { minLength: 1, maxLength: 3 }),
  // Groups apply only after authentication.
  plugins: fc.oneof(anyPlugins, fc.tuple(plugin('key-auth', {}), anyGroups)),
  ofAda: fc.subarray<Plugin>([
    { name: 'response-transformer', config: { remove: { json: ['a'] } } },
  ]),
})

const anyCall: fc.Arbitrary<Call> = fc.record({
  method: fc.constantFrom('GET', 'POST', 'PUT'),
  host: fc.constantFrom('one.example', 'two.example', 'three.example', 'other.test'),
  path: fc.constantFrom(
    '/',
    '/a',
    '/a/',
    '/a/7',
    '/a/b',
    '/a/bc',
    '/a/b/c',
    '/a/b/c/d',
    '/a/7/x',
    '/b/c',
    '/abc',
    '/x',
  ),
  key: fc.constantFrom(null, 'key-of-ada', 'key-of-bob', 'wrong'),
  hasHeader: fc.boolean(),
})

const CONSUMERS = [
  { username: 'ada', keyauth_credentials: [{ key: 'key-of-ada' }], acls: [{ group: 'staff' }] },
  { username: 'bob', keyauth_credentials: [{ key: 'key-of-bob' }], acls: [{ group: 'Big boss' }] },
  { username: 'guest', acls: [{ group: 'guests' }] },
]

function named(services: readonly Omit<Service, 'url' | 'name'>[]): readonly Service[] {
  return services.map(({ path, ...service }, at) => ({
    ...service,
    name: `s${at}`,
    url: `http://s${at}:80${path ?? ''}`,
  }))
}

// This test needs no gateway, so it can try many more routes.
test('each request takes the route that it took in Kong', () => {
  const anyServices = fc.array(fc.tuple(anyService, anyRoute), { minLength: 2, maxLength: 4 })
  fc.assert(
    fc.property(anyServices, fc.array(anyCall, { minLength: 40 }), (given, calls) => {
      const bare = given.map(([service, route]) => ({
        ...service,
        plugins: [],
        routes: [{ ...route, plugins: [] }],
      }))
      const original = { services: named(bare), plugins: [] }
      const compiled = compileTable(checkImported(importText(importKong, JSON.stringify(original))))
      if (!compiled.ok) throw new Error(JSON.stringify(compiled.issues))
      for (const call of calls) {
        const decision = decide(original, call)
        if (decision === 'unclear') continue
        const header = (name: string): string | undefined =>
          name === 'x-v' && call.hasHeader ? '1' : undefined
        const { matched } = explain(compiled.table, { ...call, query: '', header })
        const seen = matched && `${matched.api.slice(0, 2)} ${matched.targetPath}`
        const wanted = decision === 'none' ? null : `${decision.name} ${decision.url}`
        expect({ call, target: seen }).toEqual({ call, target: wanted })
      }
    }),
    { numRuns: 300 },
  )
})

test('access is exactly as permissive as in Kong', async () => {
  const calls = fc.array(anyCall, { minLength: 20, maxLength: 30 })
  await fc.assert(
    fc.asyncProperty(anyConfig, calls, async ({ ofAda, ...config }, all) => {
      const services = named(config.services)
      const consumers = CONSUMERS.map((each) => ({
        ...each,
        plugins: each.username === 'ada' ? ofAda : [],
      }))
      const original = { ...config, services, consumers, _format_version: '3.0' }
      const targets = Object.fromEntries(services.map(({ name }) => [`http://${name}:80`, name]))
      const known = all.flatMap((call): KnownCall[] => {
        const decision = decide({ ...original, ofAda }, call)
        if (decision === 'unclear') return []
        const headers = {
          ...(call.key !== null && { apikey: call.key }),
          ...(call.hasHeader && { 'x-v': '1' }),
        }
        const send = { method: call.method, url: `http://${call.host}${call.path}`, headers }
        return [{ send, target: decision }]
      })
      const definitions = importText(importKong, JSON.stringify(original))
      const differences = await runCalls(definitions, targets, known)
      // A path that a target may read as a protected one is refused here.
      const isRefused = ({ request }: { readonly request: number }): boolean =>
        differences.some(
          (each) =>
            each.request === request && each.path === 'response.status' && each.actual === 400,
        )
      expect(differences.filter((difference) => !isRefused(difference))).toEqual([])
    }),
    { numRuns: Number(process.env['IMPORT_RUNS'] ?? 30) },
  )
})
