// Goal: each group receives exactly what it uses. Method: random changes, compared with a second implementation; then the cases that
// it does not cover.
// @module-tag slow
import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import type { DefinitionChange } from '#shared/definitions/changes.ts'
import { parseKind, SHARED_KINDS, type Definition, type Kind } from '#shared/definitions/kinds.ts'
import { hasGroup } from '#shared/base/groups.ts'
import { Random } from '#shared/base/random.ts'
import { GroupIndex, hashed, type HashedDefinition } from '#shared/routing/groups/group-index.ts'
import { tableOfGroup } from '#shared/routing/groups/group-table.ts'
import { CONSUMER_SECRETS, CONSUMERS } from '#shared/routing/groups/references.ts'
import { applyChanges, compileTable, explain } from '#shared/routing/table.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { groupView, hashOfView, PLACED_GROUPS, placementOf } from '../../checkers/group-view.ts'
import { indexOf, storedAt } from './group-indexes.ts'

const TARGETS = { targets: [{ url: 'http://127.0.0.1:9' }] }
const TEAMS = ['n0', 'n1']
/** A build may lack the kinds of extensions. */
const KINDS = [
  'Api',
  'Api',
  'Api',
  'Stream',
  'Upstream',
  'Secret',
  'Defaults',
  'Sink',
  'Webhook',
  'Plan',
  'Consumer',
  'Team',
].flatMap((name) => parseKind(name) ?? [])

function api(name: string, spec: object = {}): object {
  return { kind: 'Api', name, spec: { routes: [{ path: '/' }], upstream: TARGETS, ...spec } }
}

function randomInput(kind: Kind, at: number, random: Random): object {
  const any = () => `n${random.below(6)}`
  const maybe = (value: object) => (random.below(2) === 0 ? value : {})
  const pick = <T>(...all: T[]) => all[random.below(all.length)]
  const team = kind === 'Team' ? TEAMS[at % 2] : pick(undefined, ...TEAMS)
  const headers = () => ({ 'test-headers': { request: { set: { a: `{{secret.${any()}}}` } } } })
  const { groups } = placementOf(random.below(7)) as { readonly groups?: string[] }
  const specs: Record<string, () => object> = {
    Api: () => ({
      ...(at >= 3 ? { internal: true } : placementOf(random.below(35))),
      ...(at < 3 && random.below(4) > 0 && { hosts: [`${team}.test`] }),
      routes: [
        { path: '/', ...maybe({ plugins: { 'test-key': random.below(3) > 0 && {} } }) },
        {
          path: '/other',
          upstream: pick<unknown>(any(), TARGETS),
          ...maybe({ plugins: { 'test-headers': false } }),
        },
      ],
      // Calls go only to higher numbers, so they form no cycle.
      upstream:
        at < 5 && random.below(2) === 0
          ? { api: `n${Math.max(3, at + 1) + random.below(2)}` }
          : any(),
    }),
    Stream: () => ({ ...(groups && { groups }), port: 9_000, upstream: any() }),
    Upstream: () => TARGETS,
    Secret: () => ({ value: 'x', hosts: [] }),
    Defaults: () => ({
      plugins: { ...maybe(headers()), ...maybe({ 'test-key': {} }) },
    }),
    Sink: () => ({
      http: { url: 'http://127.0.0.1:9', authorization: { secret: any() } },
      only: { ...maybe({ apis: [any()] }), ...maybe({ labels: { team: any() } }) },
    }),
    Webhook: () => ({
      url: 'http://127.0.0.1:9',
      events: [random.below(3) === 0 ? 'leader-changed' : 'auth-failed'],
      ...maybe({ apis: [any()] }),
      ...maybe({ authorization: { secret: any() } }),
    }),
    Plan: () => pick({}, { access: [{ api: any() }] }, { access: [{ api: `n${at % 3}` }] }) ?? {},
    Consumer: () => ({
      ...maybe({ groups }),
      plans: pick([], [any()], [...new Set([any(), any()])]),
    }),
    Team: () => ({
      groups: pick(['*'], ['*'], ['a'], ['b'], ['a', 'b', 'default']),
      hosts: random.below(5) === 0 ? [] : [`${team}.test`],
      targets: random.below(5) === 0 ? [] : ['127.0.0.1'],
      accept: pick([], ['default'], ['default', ...TEAMS.filter((each) => each !== team)]),
    }),
  }
  const input = {
    kind,
    name: kind === 'Defaults' ? 'default' : kind === 'Team' ? team : `n${at}`,
    ...(kind !== 'Defaults' && kind !== 'Team' && { team }),
    ...(SHARED_KINDS.includes(kind) && {
      sharedWith: pick(undefined, ['n0'], ['default', 'n1'], ['*'], ['*']),
    }),
    labels: { team: any() },
    spec: specs[kind]?.(),
  }
  return JSON.parse(JSON.stringify(input))
}

test.each([1, 2, 3])(
  'after random changes, each group has the expected definitions (seed %i)',
  (seed) => {
    const random = new Random(seed)
    const index = new GroupIndex()
    const config = new Map<string, Definition>()
    const teams = TEAMS.map((_, at) => storedAt(randomInput('Team', at, random), 1))
    for (const team of teams) config.set(`Team/${team.name}`, team)
    runToEnd(index.apply(teams.map((team) => ({ op: 'put', definition: hashed(team) }))))
    const seen = new Set<string>()
    for (let revision = 1; revision <= 400; revision++) {
      const changes = Array.from(
        { length: 1 + random.below(4) },
        (): DefinitionChange<HashedDefinition> => {
          const kind = KINDS[random.below(KINDS.length)] ?? 'Api'
          const definition = storedAt(randomInput(kind, random.below(6), random), revision)
          const { name } = definition
          if (random.below(4) === 0 && kind !== 'Team') {
            config.delete(`${kind}/${name}`)
            return { op: 'delete', kind, name }
          }
          config.set(`${kind}/${name}`, definition)
          return { op: 'put', definition: hashed(definition) }
        },
      )
      runToEnd(index.apply(changes))
      for (const group of PLACED_GROUPS) {
        const texts = index.definitionsOf(group).map(({ text }) => text)
        const consumers = [...config.values()]
          .filter((each) => each.kind === 'Consumer')
          .filter((each) => hasGroup(index.groupsOfConsumer(each), group))
        const found = [...texts, ...consumers.map((each) => JSON.stringify(each))].map(summarize)
        const wanted = [...groupView(config.values(), group).values()].map(summarize)
        expect(found.toSorted(), `${group} at ${revision}`).toEqual(wanted.toSorted())
        expect(index.hashOf(group).toHex()).toBe(
          hashOfView(new Map(texts.map((text) => [text, text]))),
        )
        for (const each of found) seen.add(each.replace(/\/\S+ \d+/, ''))
      }
    }
    expect([...seen]).toEqual(
      expect.arrayContaining(['Api ', 'Api 0', 'Api 1', 'Api 0,1', 'Consumer ', 'Team ']),
    )
  },
)

/** The version of a definition, and its closed routes. */
function summarize(text: string): string {
  const { kind, name, revision, closed } = JSON.parse(text) as Definition
  return `${kind}/${name} ${revision} ${closed?.routes.join() ?? ''}`
}

test('a group receives the Secrets and Upstreams that plugins name', () => {
  const plugins = {
    'test-headers': { request: { set: { 'x-key': '{{secret.header}}' } } },
    'test-token': { keys: [{ secret: 'signing' }] },
  }
  const routes = [
    {
      path: '/',
      mirror: { upstream: 'copy' },
      split: { branches: [{ upstream: 'new', weight: 1 }] },
    },
  ]
  const index = indexOf([api('shop', { groups: ['a'], plugins, routes })])
  for (const key of ['Secret/header', 'Secret/signing', 'Upstream/copy', 'Upstream/new', CONSUMERS])
    expect([key, index.groupsOf(key)]).toEqual([key, ['a']])
})

test('only groups that verify signatures receive the secrets of Consumers', () => {
  const index = indexOf([
    api('keys', { groups: ['a'], plugins: { 'test-key': {} } }),
    api('signed', { groups: ['b'], plugins: { 'test-signature': {} } }),
  ])
  expect([index.groupsOf(CONSUMERS), index.groupsOf(CONSUMER_SECRETS)]).toEqual([['a', 'b'], ['b']])
})

test('a bucket of rate limits belongs to the groups whose routes count in it', () => {
  const limits = [{ name: 'minute', limit: 1, window: '1m', by: 'ip', bucket: 'shared' }]
  const index = indexOf([
    api('one', { groups: ['a'], plugins: { 'test-limit': { limits } } }),
    api('two', { groups: ['b'], plugins: { 'test-limit': { limits } } }),
    api('keys', { groups: ['c'], plugins: { 'test-key': {} } }),
    api('open', { groups: ['d'] }),
  ])
  const groupsOf = (bucket: string) => index.groupsOfBucket(bucket).toSorted()
  expect(['one', 'two', '*', 'shared'].map(groupsOf)).toEqual([['a'], ['b'], [], ['a', 'b']])
})

test.each([
  [undefined, undefined, false],
  [['a'], ['b'], true],
  [['a'], undefined, true],
  [['a', 'b'], ['b', 'c'], false],
  [['a'], ['*'], false],
  [['default'], undefined, false],
])('equal routes and ports in the groups %j and %j are valid: %j', (first, second, isValid) => {
  const both = [first, second].map((groups) => (groups === undefined ? {} : { groups }))
  const apis = both.map((groups, at) => api(`n${at}`, groups))
  const streams = both.map((groups, at) => ({
    kind: 'Stream',
    name: `n${at}`,
    spec: { ...groups, port: 9_000, upstream: TARGETS },
  }))
  for (const inputs of [apis, streams])
    expect(compileTable(inputs.map((each) => storedAt(each, 1))).ok).toBe(isValid)
})

test('an API cannot move into a group that has its route, and each group explains its own', () => {
  const compiled = compileTable(
    ['a', 'b'].map((group) => storedAt(api(`of-${group}`, { groups: [group] }), 1)),
  )
  if (!compiled.ok) throw new Error(JSON.stringify(compiled.issues))
  const moved = { op: 'put', definition: storedAt(api('of-b', { groups: ['a'] }), 2) } as const
  expect(applyChanges(compiled.table, [moved])).toMatchObject({
    ok: false,
    issues: [{ name: 'of-b' }],
  })

  const request = { method: 'GET', host: '', path: '/', query: '', header: () => undefined }
  const explained = ['a', 'b', 'c'].map((group) =>
    explain(runToEnd(tableOfGroup(compiled.table, group)), request),
  )
  expect(explained).toMatchObject([
    { matched: { api: 'of-a' }, candidates: [] },
    { matched: { api: 'of-b' }, candidates: [] },
    { matched: null, candidates: [] },
  ])
})

test('options that a manifest cannot read do not stop the index', () => {
  const spec = { routes: [{ path: '/' }], plugins: { 'test-limit': { limits: 5 } } }
  const definition = hashed({ ...storedAt(api('odd'), 1), spec } as unknown as Definition)
  const index = new GroupIndex()
  runToEnd(index.apply([{ op: 'put', definition }]))
  expect(index.definitionsOf('default')).toEqual([definition])
})
