// @module-tag slow
import * as fc from 'fast-check'
import { getIntrospectionQuery } from 'graphql'
import { expect, test } from 'vitest'
import { api, consumer, plan, targets, withKey } from 'raftway/testing'
import { analyze } from '../analysis.ts'
import { computeCost } from '../cost.ts'
import { schema, type GraphqlOptions } from '../options.ts'
import { graphqlBench } from './support.ts'

const LIMIT = 'GRAPHQL_LIMIT_EXCEEDED'
const FORBIDDEN = 'GRAPHQL_FORBIDDEN'
const MALFORMED = 'GRAPHQL_PARSE_FAILED'
const INTROSPECTION = getIntrospectionQuery({
  specifiedByUrl: true,
  directiveIsRepeatable: true,
  inputValueDeprecation: true,
  oneOf: true,
})
const PAGE = 'query($n: Int = 50) { a(first: $n) { b c } }'
const TWO = 'query Flat { a } query Deep { a { b { c } } }'
/** Expands to 2^40 fields. */
const DOUBLING = `{ ...f0 } fragment f40 on T { a } ${Array.from({ length: 40 }, (_, at) => `fragment f${at} on T { ...f${at + 1} ...f${at + 1} }`).join(' ')}`

const SCHEMA = `
  schema { query: Root }
  type Root { me: User, node: Node, shop: Shop }
  interface Node { id: ID, email: String }
  type User implements Node { id: ID, email: String, friends: [User!]! }
  type Shop { id: ID, email: String }
  extend type Shop { owner: User }`

type Case = readonly [request: string | object, outcome: string]

test.each<[string, GraphqlOptions, readonly Case[]]>([
  [
    'depth counts fields, not fragments',
    { depthMax: 2 },
    [
      ['{ a { ... { ...f } } } fragment f on T { ... on T { b } }', 'ok'],
      ['{ a { ...f } } fragment f on T { b { c } }', LIMIT],
      ['{ ...f a { ...f } } fragment f on T { b { c } }', LIMIT],
      ['{ a { } }', 'ok'],
    ],
  ],
  [
    'operationName selects what is measured',
    { depthMax: 2 },
    [
      [{ query: TWO, operationName: 'Flat' }, 'ok'],
      [{ query: TWO, operationName: 'Deep' }, LIMIT],
      [{ query: TWO }, 'GRAPHQL_BAD_REQUEST'],
      [{ query: 'query A { a } query A { b }', operationName: 'A' }, MALFORMED],
    ],
  ],
  [
    'aliases count for each use of a fragment, and across a batch',
    { aliasesMax: 2 },
    [
      ['{ x: a y: a }', 'ok'],
      ['{ a { ...f } b { ...f } c { ...f } } fragment f on T { x: a }', LIMIT],
      [[{ query: '{ x: a y: a }' }, { query: '{ x: a }' }], LIMIT],
    ],
  ],
  [
    'cost follows page sizes',
    { costMax: 21 },
    [
      ['{ a(first: 10) { b c } }', 'ok'],
      ['{ a(first: 1, last: 11) { b c } }', LIMIT],
      ['{ a(limit: -1) { b } }', LIMIT],
      ['{ tags(first: 20) }', 'ok'],
      ['{ tags(first: 21) }', LIMIT],
      ['{ a(first: 5) { tags(first: 5) } }', LIMIT],
      [{ query: PAGE, variables: { n: 10 } }, 'ok'],
      [{ query: PAGE, variables: { n: 11 } }, LIMIT],
      [{ query: PAGE, variables: { n: '11' } }, LIMIT],
      [{ query: PAGE }, LIMIT],
      [[{ query: PAGE, variables: { n: 10 } }, { query: '{ a }' }], LIMIT],
      [DOUBLING, LIMIT],
    ],
  ],
  [
    'a page size may be in an input object',
    { costMax: 11, sizeArguments: ['page.size'] },
    [
      ['{ a(page: { size: 10 }, first: 99) { b } }', 'ok'],
      ['{ a(page: { size: 11 }) { b } }', LIMIT],
      [{ query: 'query($p: P) { a(page: $p) { b } }', variables: { p: { size: 11 } } }, LIMIT],
      ['query($p: P = { size: 11 }) { a(page: $p) { b } }', LIMIT],
    ],
  ],
  [
    'a list as a page size counts with its length',
    { costMax: 3, sizeArguments: ['ids'] },
    [
      ['{ names(ids: [1, 2]) }', 'ok'],
      ['{ names(ids: [1, 2, 3]) }', LIMIT],
      [{ query: 'query($i: [ID]) { a(ids: $i) { b } }', variables: { i: [1, 2, 3] } }, LIMIT],
    ],
  ],
  [
    'tokens and batches are limited',
    { tokensMax: 8, batchMax: 2 },
    [
      ['{ a b c d e f }', 'ok'],
      ['{ a b c d e f g }', LIMIT],
      [`${'#\n'.repeat(9)}{ a }`, LIMIT],
      [[{ query: '{ a }' }, { query: '{ a }' }], 'ok'],
      [[{ query: '{ a b c }' }, { query: '{ a b c }' }], LIMIT],
      [[{ query: '{}' }, { query: '{}' }, { query: '{}' }], LIMIT],
    ],
  ],
  [
    'without options, a query must be finite and unambiguous',
    {},
    [
      [DOUBLING, 'ok'],
      ['"A description" query { a(b: "\\u{1F600}") }', 'ok'],
      ['{ ...f } fragment f on T { a { ...g } } fragment g on T { ...f }', MALFORMED],
      ['{ ...f }', MALFORMED],
      ['{ ...f } fragment f on T { a } fragment f on T { b }', MALFORMED],
      ['query($n: Int = 1, $n: Int = 2) { a }', MALFORMED],
      ['{ a } type T { a: Int }', MALFORMED],
      ['{ a', MALFORMED],
      [`${'{a'.repeat(300)}${'}'.repeat(300)}`, LIMIT],
      [`{ a(b: ${'['.repeat(9_900)}`, LIMIT],
      [`{ a(b: "${'c'.repeat(140_000)}") }`, LIMIT],
    ],
  ],
  [
    'standard introspection passes the limits, and nothing hides in it',
    { depthMax: 3, costMax: 10, deniedFields: ['User.name'] },
    [
      [INTROSPECTION, 'ok'],
      [INTROSPECTION.replace('__schema {', 'a { b { c { d } } } __schema {'), LIMIT],
      [INTROSPECTION.replace('__schema {', 'types { name } __schema {'), LIMIT],
      [INTROSPECTION.replace('__schema {', '__schema { users { id }'), LIMIT],
      [INTROSPECTION.replace('__schema {', 'again: __schema {'), LIMIT],
      ['{ __schema { types { fields { type { fields { name } } } } } }', LIMIT],
      ['query IntrospectionQuery { a { b { c { d } } } }', LIMIT],
      [[{ query: INTROSPECTION }, { query: INTROSPECTION }], LIMIT],
    ],
  ],
  [
    'introspection can be switched off',
    { introspection: false },
    [
      ['{ __typename a { __typename } }', 'ok'],
      [INTROSPECTION, FORBIDDEN],
      ['{ a { ...f } } fragment f on Query { x: __type(name: "A") { name } }', FORBIDDEN],
      ['{ _service { sdl } }', FORBIDDEN],
    ],
  ],
  [
    'without a schema, a field is denied on every type',
    { deniedFields: ['User.email'] },
    [
      ['{ me { email: id } }', 'ok'],
      ['{ me { id: email } }', FORBIDDEN],
      ['{ node { ...f } } fragment f on Node { email }', FORBIDDEN],
      ['{ shop { email } }', FORBIDDEN],
    ],
  ],
  [
    'with a schema, a field is denied on its type and its interfaces',
    { deniedFields: ['User.email'], schema: SCHEMA },
    [
      ['{ shop { email } me { id } }', 'ok'],
      ['{ shop { owner { friends { x: email } } } }', FORBIDDEN],
      ['{ node { email } }', FORBIDDEN],
      ['{ me { ... on Node { email } } }', FORBIDDEN],
      ['{ addedLater { email } }', FORBIDDEN],
    ],
  ],
  [
    'a field of an interface is denied on its implementations',
    { deniedFields: ['Node.*'], schema: SCHEMA },
    [
      ['{ me { friends { __typename } } }', 'ok'],
      ['{ me { id } }', FORBIDDEN],
    ],
  ],
  [
    'allowedFields denies all others',
    { allowedFields: ['Root.shop', 'Shop.*'], schema: SCHEMA },
    [
      ['{ shop { id email __typename } }', 'ok'],
      ['{ shop { owner { id } } }', FORBIDDEN],
      ['{ shop { addedLater } }', FORBIDDEN],
    ],
  ],
])('%s', async (_name, options, cases) => {
  const bench = await graphqlBench(options)
  // The second round finds the analyses in the cache.
  for (const [request, outcome] of [...cases, ...cases]) {
    const status = outcome === 'ok' ? 200 : 400
    expect(
      await bench.post(request),
      `request ${JSON.stringify(request).slice(0, 200)}`,
    ).toMatchObject({
      outcome,
      status,
    })
  }
  expect(bench.reached).toHaveLength(2 * cases.filter(([, outcome]) => outcome === 'ok').length)
})

type Tree = { readonly size: number; readonly form: number; readonly children: readonly Tree[] }

const { tree: anyTree } = fc.letrec<{ tree: Tree }>((tie) => ({
  tree: fc.record({
    size: fc.integer({ min: 1, max: 5 }),
    form: fc.nat(3),
    children: fc.oneof({ maxDepth: 4 }, fc.constant([]), fc.array(tie('tree'), { maxLength: 3 })),
  }),
}))

const plainCost = ({ children, size }: Tree): number =>
  1 +
  size *
    Math.max(
      1,
      children.reduce((sum, each) => sum + plainCost(each), 0),
    )
const plainDepth = ({ children }: Tree): number => 1 + Math.max(0, ...children.map(plainDepth))

test('fragments and variables change neither the cost nor the depth of a query', () => {
  fc.assert(
    fc.property(anyTree, (tree) => {
      const fragments: string[] = []
      const write = ({ children, form, size }: Tree): string => {
        const subfields = children.length === 0 ? '' : `{ ${children.map(write).join(' ')} }`
        const field = `a(first: ${form % 2 === 0 ? size : `$n${size}`}) ${subfields}`
        if (form < 2) return field
        return `...f${fragments.push(`fragment f${fragments.length + 1} on T { ${field} }`)}`
      }
      const root = write(tree)
      const settings = { tokensMax: 20_000, sizePaths: [['first']], schema: null }
      const { cost, depth } = analyze(`{ ${root} ${root} } ${fragments.join(' ')}`, '', settings)
      expect(computeCost(cost, { n1: 1, n2: 2, n3: 3, n4: 4, n5: 5 })).toBe(2 * plainCost(tree))
      expect(depth).toBe(plainDepth(tree))
    }),
  )
})

test('the first rule that matches the Consumer, a role or a Plan replaces the common settings', async () => {
  const rules: GraphqlOptions['rules'] = [
    { consumers: ['eve'], deniedFields: ['Query.a'] },
    { roles: ['developer'], introspection: true },
    { plans: ['gold'], operations: ['query', 'mutation'] },
  ]
  const bench = await graphqlBench(
    { introspection: false, operations: ['query'], rules },
    { 'key-auth': {} },
    plan('gold', {}),
    consumer('ada', withKey('ada')),
    consumer('bob', { ...withKey('bob'), plans: ['gold'] }),
    consumer('dev', { ...withKey('dev'), roles: ['developer'], plans: ['gold'] }),
    consumer('eve', { ...withKey('eve'), roles: ['developer'] }),
  )
  const statuses = async (key: string): Promise<string> => {
    const queries = ['{ a }', 'mutation { b }', INTROSPECTION]
    const all = await Promise.all(queries.map((query) => bench.post(query, { 'x-api-key': key })))
    return all.map(({ status }) => status).join(' ')
  }
  expect(await statuses('bob')).toBe('200 200 400')
  expect(await statuses('dev')).toBe('200 400 200')
  expect(await statuses('ada')).toBe('200 400 400')
  expect(await statuses('eve')).toBe('400 400 400')
})

test.each(['limits', 'quotas'] as const)(
  '%s of a Plan can count cost, and only on GraphQL routes',
  async (list) => {
    const counted = { name: 'cost', limit: 30, count: 'query-cost' } as const
    const spec =
      list === 'limits'
        ? { limits: [{ ...counted, window: '1h' }] }
        : { quotas: [{ ...counted, period: 'forever' as const }] }
    const bench = await graphqlBench(
      {},
      { 'key-auth': {} },
      plan('gold', spec),
      consumer('ada', { ...withKey('ada'), plans: ['gold'] }),
      api('rest', '/rest', targets('http://127.0.0.1:1'), {
        plugins: { 'key-auth': {}, reply: { body: 'ok' } },
      }),
    )
    const headers = { 'x-api-key': 'ada' }
    const send = (n: number) => bench.post({ query: PAGE, variables: { n } }, headers)
    const first = await send(10)
    expect(first.headers.get('ratelimit') ?? first.headers.get('x-quota-remaining')).toMatch(
      /^("cost";r=)?9\b/,
    )
    expect(await send(5)).toMatchObject({
      status: 429,
      outcome: list === 'limits' ? 'OVER_RATE_LIMIT' : 'OVER_QUOTA',
    })
    expect((await send(-1)).status).toBe(429)
    expect((await send(4)).status).toBe(200)
    expect((await bench.post('{ a }', headers)).status).toBe(429)
    expect((await bench.send('/rest', { headers })).status).toBe(200)
  },
)

test('a refused query counts against limits of requests', async () => {
  const limits = [{ name: 'all', limit: 1, window: '1h' }]
  const bench = await graphqlBench({}, { 'rate-limit': { limits } })
  expect((await bench.post('{')).status).toBe(400)
  expect((await bench.post('{ a }')).status).toBe(429)
})

test('a limit of query cost needs the plugin', async () => {
  const limits = [{ name: 'cost', limit: 1, window: '1s', count: 'query-cost' as const }]
  const { worker } = await graphqlBench({})
  const rest = api('rest', '/rest', targets('http://127.0.0.1:1'), {
    plugins: { 'rate-limit': { limits } },
  })
  expect(() => worker.apply(rest)).toThrow('would never count: add the plugin `graphql`')
})

test.each<[GraphqlOptions, string]>([
  [{ deniedFields: ['User.*'] }, 'deniedFields.0 requires `schema`'],
  [
    { rules: [{ roles: ['a'], allowedFields: ['User.id'] }] },
    'rules.0.allowedFields.0 requires `schema`',
  ],
  [{ schema: SCHEMA, deniedFields: ['User.mail'] }, 'deniedFields.0 User.mail is not in `schema`'],
  [{ schema: 'type A {\n a }' }, 'schema is not a GraphQL schema: line 2'],
  [{ operationNames: ['A'] }, 'operationNames requires `persistedQueries`'],
  [{ rules: [{ depthMax: 1 }] }, 'rules.0 needs `consumers`, `roles` or `plans`'],
])('options that would protect less than they appear to are invalid: %#', (options, issue) => {
  const issues = schema.safeParse(options).error?.issues ?? []
  expect(issues.map(({ path, message }) => `${path.join('.')} ${message}`).join()).toContain(issue)
})
