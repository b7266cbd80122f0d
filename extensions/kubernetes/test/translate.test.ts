// @module-tag slow
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { stringify } from 'yaml'
import { nextStatus } from '../controller/status.ts'
import { buildCondition } from '../translate/output.ts'
import { matchRoute, effectivePlugins } from '#shared/routing/table.ts'
import { request } from '#test/shared/routing/samples.ts'
import { BASE, manifestsOf, tableOf, translated } from './support.ts'

const GOLDEN = join(import.meta.dirname, 'golden')

test.each(globSync('*.in.yaml', { cwd: GOLDEN }))(
  '%s translates to valid definitions, as recorded',
  async (file) => {
    const output = translated([...BASE, ...manifestsOf(readFileSync(join(GOLDEN, file), 'utf8'))])
    expect(() => tableOf(output)).not.toThrow()
    const definitions = Array.from(
      output.definitions,
      ([key, { spec }]) => `${key}: ${JSON.stringify(spec)}`,
    )
    // Conditions that hold without remarks are left out.
    const brief = (key: string, value: unknown): unknown => {
      if (key === 'supportedFeatures' || key === 'supportedKinds') return undefined
      if (key !== 'conditions') return value
      const all = value as ReturnType<typeof buildCondition>[]
      return all.flatMap(({ type, status, reason, message }) =>
        message === '' ? [] : `${type}=${status} ${reason}: ${message}`,
      )
    }
    const statuses = Array.from(output.statuses, ([id, { status }]) => [
      id,
      JSON.parse(JSON.stringify(status, brief)),
    ])
    const text = `${definitions.join('\n')}\n\n${stringify(Object.fromEntries(statuses), { lineWidth: 0 })}`
    await expect(text).toMatchFileSnapshot(join(GOLDEN, file.replace('.in.yaml', '.out.txt')))
  },
)

const some = <T>(...values: T[]) => fc.option(fc.constantFrom(...values), { nil: undefined })
const conditions = (...names: string[]) =>
  fc
    .subarray(names)
    .chain((chosen) =>
      fc.tuple(
        ...chosen.map((name) =>
          fc.record({ name: fc.constant(name), value: fc.constantFrom('1', '2') }),
        ),
      ),
    )
const HOST = 'a.example.com'

const ROUTE = fc.record({
  hostname: some(HOST, '*.example.com', '*.com'),
  path: fc.record({
    type: fc.constantFrom('Exact', 'PathPrefix', 'PathPrefix'),
    value: fc.constantFrom('/', '/a', '/a/b'),
  }),
  method: some('GET', 'POST'),
  headers: conditions('x', 'y'),
  queryParams: conditions('p', 'q'),
})
const REQUEST = fc.record({
  path: fc.constantFrom('/', '/a', '/ab', '/a/b', '/a/b/c'),
  method: fc.constantFrom('GET', 'POST'),
  headers: conditions('x', 'y'),
  queryParams: conditions('p', 'q'),
})

type Of<A> = A extends fc.Arbitrary<infer T> ? T : never

/** The precedence of the Gateway API, word for word. Returns the position of the winner. */
function winnerOf(
  routes: readonly Of<typeof ROUTE>[],
  asked: Of<typeof REQUEST>,
): number | undefined {
  const has = (wanted: typeof asked.headers, given: typeof asked.headers) =>
    wanted.every((each) =>
      given.some(({ name, value }) => name === each.name && value === each.value),
    )
  const ranked = routes.flatMap(({ hostname = '', path, method, headers, queryParams }, at) => {
    const isPath =
      asked.path === path.value ||
      (path.type === 'PathPrefix' &&
        (path.value === '/' || asked.path.startsWith(`${path.value}/`)))
    if (
      !isPath ||
      (method ?? asked.method) !== asked.method ||
      !has(headers, asked.headers) ||
      !has(queryParams, asked.queryParams)
    )
      return []
    const ranks = [
      hostname === HOST ? 99 : hostname.length,
      Number(path.type === 'Exact'),
      path.value.length,
      Number(method !== undefined),
      headers.length,
      queryParams.length,
      99 - at,
    ]
    return { at, rank: ranks.map((each) => String(each).padStart(2, '0')).join('') }
  })
  return ranked.sort((a, b) => (a.rank < b.rank ? 1 : -1))[0]?.at
}

test('gateways choose the route that the precedence of the Gateway API chooses', () => {
  const cases = fc.property(
    fc.array(ROUTE, { minLength: 1, maxLength: 8 }),
    some(HOST, '*.example.com'),
    fc.array(REQUEST, { minLength: 20, maxLength: 20 }),
    (routes, hostname, requests) => {
      const gateway = {
        kind: 'Gateway',
        metadata: { name: 'edge', namespace: 'shop' },
        spec: {
          gatewayClassName: 'raftway',
          listeners: [{ name: 'http', port: 80, protocol: 'HTTP', hostname }],
        },
      }
      const objects = routes.map(({ hostname: own, ...match }, at) => {
        const filters = [{ type: 'RequestRedirect', requestRedirect: { hostname: `route-${at}` } }]
        const spec = {
          parentRefs: [{ name: 'edge' }],
          hostnames: own && [own],
          rules: [{ matches: [match], filters }],
        }
        return { kind: 'HTTPRoute', metadata: { name: `r${at}`, namespace: 'shop' }, spec }
      })
      const table = tableOf(translated([...BASE, gateway, ...objects]))
      for (const asked of requests) {
        const headers = Object.fromEntries(asked.headers.map(({ name, value }) => [name, value]))
        const query = asked.queryParams.map(({ name, value }) => `${name}=${value}`).join('&')
        const route = matchRoute(table, {
          ...request(asked.path, { method: asked.method, host: HOST, headers, query }),
          localPort: 80,
        })
        const chosen =
          route &&
          /route-(\d+)/.exec(effectivePlugins(table.defaults, route)?.reply?.redirect ?? '')?.[1]
        expect(chosen === null ? undefined : Number(chosen)).toBe(winnerOf(routes, asked))
      }
    },
  )
  fc.assert(cases, { numRuns: 150 })
})

test('a status keeps the entries and conditions of others, and is stable', () => {
  const source = { kind: 'HTTPRoute', object: { metadata: { name: 'a', generation: 2 } } } as const
  const foreign = {
    type: 'example.com/Audited',
    status: 'True',
    reason: 'Done',
    message: '',
    lastTransitionTime: 'then',
  } as const
  const stored = {
    parents: [
      { controllerName: 'example.com/other', parentRef: { name: 'theirs' }, conditions: [foreign] },
      { controllerName: 'raftway.dev/gateway', parentRef: { name: 'edge' }, conditions: [foreign] },
      { controllerName: 'raftway.dev/gateway', parentRef: { name: 'gone' }, conditions: [] },
    ],
  }
  const wanted = {
    parents: [{ parentRef: { name: 'edge' }, conditions: [buildCondition('Accepted')] }],
  }
  const at = (now: string, before: object) =>
    nextStatus(source, wanted, before, { now, settle: (each) => each, addressesOf: () => [] })
  const accepted = {
    ...buildCondition('Accepted'),
    observedGeneration: 2,
    lastTransitionTime: 'first',
  }
  const first = at('first', stored)
  expect(first).toEqual({
    parents: [stored.parents[0], { ...stored.parents[1], conditions: [foreign, accepted] }],
  })
  expect(at('later', first)).toEqual(first)
})
