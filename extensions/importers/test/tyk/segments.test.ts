// Goal: an imported API is served only by the gateways that served it in Tyk, and with the same protection.
import { expect, test } from 'vitest'
import { textsOfGroup } from '#gateway/config/sources/definitions-dir.ts'
import { repairRefused } from '../../repair.ts'
import { importTyk } from '../../tyk/import.ts'
import { validate } from '../../validate.ts'
import { requestsFor } from '../../check/requests.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'

function classic(name: string, tags: readonly string[], more: object = {}, path = `/${name}/`) {
  const proxy = { listen_path: path, target_url: `http://${name}:80` }
  return { name, api_id: name, use_keyless: true, tags, proxy, ...more }
}

function oas(name: string, gatewayTags: object, info: object = {}) {
  const server = { listenPath: { value: `/${name}/` }, gatewayTags }
  const tyk = { info: { id: name, name, ...info }, upstream: { url: 'http://a:80' }, server }
  return { openapi: '3.0.3', tags: ['chapter'], 'x-tyk-api-gateway': tyk }
}

function segmented(...tags: readonly string[]): object {
  return { use_db_app_configs: true, db_app_conf_options: { node_is_segmented: true, tags } }
}

function imported(apis: readonly object[], conf?: object) {
  const files = apis.map((json, at) => ({ name: `apps/${at}.json`, text: JSON.stringify(json) }))
  if (conf !== undefined) files.push({ name: 'tyk.conf', text: JSON.stringify(conf) })
  const options = { defaults: false, keepErrors: false }
  const nothing = () => undefined
  const output = importTyk({
    files,
    isFolder: true,
    read: nothing,
    document: nothing,
    env: {},
    options,
  })
  const { issues, parsed } = validate(output.definitions)
  expect(issues).toEqual([])
  const specs = Object.fromEntries(
    parsed.flatMap((each) => (each.kind === 'Api' ? [[each.name, each.spec] as const] : [])),
  )
  const groups = Object.fromEntries(
    Object.entries(specs).map(([name, spec]) => [name, spec.groups?.join()]),
  )
  return {
    specs,
    groups,
    parsed,
    notes: output.notes.join('\n'),
    losses: output.losses.map(({ text }) => text),
  }
}

test('enabled tags become groups, in both forms of definitions', () => {
  const { groups, losses } = imported([
    classic('a', ['internal', 'edge']),
    classic('b', ['edge'], { tags_disabled: true }),
    oas('c', { enabled: true, tags: ['edge'] }),
    oas('d', { enabled: false, tags: ['edge'] }),
  ])
  expect(groups).toEqual({ a: 'edge,internal', b: undefined, c: 'edge', d: undefined })
  expect(losses).toEqual([])
})

test('tags are only labels if the gateway is not segmented', () => {
  expect(imported([classic('a', ['edge'])], { listen_port: 80 }).groups).toEqual({ a: undefined })
})

test('different tags never share a group, nor do they share one with APIs that have no tags', () => {
  const tags = ['EU West', 'eu-west', '*', 'default']
  const { groups, notes } = imported([
    ...tags.map((tag, at) => classic(`a${at}`, [tag])),
    classic('b', []),
  ])
  expect(groups).toEqual({
    a0: 'eu-west-2',
    a1: 'eu-west',
    a2: 'tag',
    a3: 'default-2',
    b: undefined,
  })
  expect(notes).toContain('The tag "EU West" is the gateway group eu-west-2')
})

test('a gateway with several tags gets a group that combines them', () => {
  const apis = [classic('a', ['eu']), classic('b', ['edge']), classic('c', ['us'])]
  const { groups, notes } = imported(apis, segmented('edge', 'eu'))
  expect(groups).toEqual({ a: 'edge-eu,eu', b: 'edge,edge-eu', c: 'us' })
  expect(notes).toContain('--group edge-eu')
})

test('equal listen paths conflict only within a group', () => {
  const tags = { a: ['one'], b: ['two'], c: ['two', 'three'] }
  const { groups, losses } = imported(
    Object.entries(tags).map(([name, own]) => classic(name, own, {}, '/')),
  )
  expect(groups).toEqual({ a: 'one', b: 'two', c: 'three' })
  expect(losses).toEqual(['the API is left out of the group two: b has the same listen path'])
})

test('a blocked path stays blocked in the groups that lack the API nested there', () => {
  const black_list = [{ path: '^/admin/keys', method_actions: { GET: { action: 'no_action' } } }]
  const versions = { Default: { use_extended_paths: true, extended_paths: { black_list } } }
  const outer = classic(
    'site',
    ['edge', 'office'],
    { version_data: { not_versioned: true, versions } },
    '/',
  )
  const apis = [outer, classic('admin', ['office'])]
  const { groups, specs, losses } = imported(apis, segmented('edge'))
  expect(groups).toEqual({ site: 'edge', 'site-2': 'office', admin: 'office' })
  expect(JSON.stringify(specs['site'])).toContain('/admin/keys')
  expect(JSON.stringify(specs['site-2'])).not.toContain('/admin/keys')
  expect(losses).toEqual([])
  expect(imported(apis).losses).toEqual([
    expect.stringContaining('site gets these requests on gateways with --group edge'),
  ])
  const plain = [classic('site', ['edge', 'office'], {}, '/'), classic('admin', ['office'])]
  expect(imported(plain).groups).toEqual({ site: 'edge,office', admin: 'office' })
})

test('a loop reaches only an API that is in all groups of its caller', () => {
  const caller = (name: string, tag: string) =>
    classic(name, [tag], { proxy: { listen_path: `/${name}/`, target_url: 'tyk://pay/pay/' } })
  const { specs } = imported([
    classic('pay', ['office']),
    caller('in', 'office'),
    caller('out', 'edge'),
  ])
  expect(specs['in']).toMatchObject({ groups: ['office'], upstream: { api: 'pay-internal' } })
  expect(specs['out']).toMatchObject({ groups: ['edge'], plugins: { reply: { status: 503 } } })
})

test('a version is served only where its own definition and the base are loaded', () => {
  const versions = ['v2', 'v3'].map((name) => ({ name, id: name }))
  const versioning = {
    enabled: true,
    name: 'v1',
    default: 'v1',
    location: 'header',
    key: 'x-v',
    versions,
  }
  const { groups, losses } = imported([
    oas('a', { enabled: true, tags: ['edge', 'office'] }, { versioning }),
    oas('v2', { enabled: true, tags: ['office', 'lab'] }),
    oas('v3', { enabled: true, tags: ['lab'] }),
  ])
  expect(groups).toMatchObject({ a: 'edge,office', 'a-v1': 'edge,office', 'a-v2': 'office' })
  expect(losses).toEqual(['version v3 is left out: it has none of the tags of this API'])
})

test('a comparison with the old gateway covers one group, and lists the other APIs', () => {
  const { parsed } = imported([classic('a', ['edge']), classic('b', ['office'])])
  const { requests, uncompared } = requestsFor(parsed, 'edge')
  expect(new Set(requests.map(({ api }) => api))).toEqual(new Set(['a']))
  expect(uncompared).toContainEqual({ what: 'b', why: expect.stringContaining('--check-group') })
})

test('repairs close a path in all of its groups, and in no others', () => {
  const api = (name: string, groups: readonly string[], more: object = {}) => ({
    kind: 'Api',
    name,
    spec: { groups, routes: [{ path: `/${name.slice(0, 1)}` }], upstream: 'http://a', ...more },
  })
  const given = [
    api('a1', ['one']),
    api('a2', ['one', 'two']),
    api('b1', ['one'], { unknown: 1 }),
    api('b2', ['two']),
  ]
  const { definitions } = repairRefused({ definitions: given, losses: [], notes: [] })
  const outcomes = definitions.flatMap(({ spec }) => {
    const { groups = [], routes } = spec as ApiSpec
    return routes.flatMap(({ path, plugins }) =>
      groups.map((group) => `${group} ${path} ${plugins === undefined ? 'open' : 'closed'}`),
    )
  })
  expect(outcomes.toSorted()).toEqual([
    'one /a closed',
    'one /b closed',
    'two /a closed',
    'two /b open',
  ])
})

test('Secrets reach the groups that need them, and keys stay valid in all groups', () => {
  const jwt = { keys: [{ secret: 'signing' }], algorithms: ['HS256'] }
  const api = (name: string, plugins: object) => ({
    kind: 'Api',
    name,
    spec: { groups: [name], routes: [{ path: '/' }], upstream: 'http://a', plugins },
  })
  const given = [
    api('one', { jwt }),
    api('two', { 'key-auth': {} }),
    { kind: 'Secret', name: 'signing', spec: { value: 'x' } },
    { kind: 'Plan', name: 'gold', spec: {} },
    { kind: 'Consumer', name: 'inherits', spec: { plans: ['gold'] } },
    { kind: 'Consumer', name: 'alone', spec: {} },
  ]
  const { definitions } = repairRefused({ definitions: given, losses: [], notes: [] })
  const { parsed } = validate(definitions)
  const namesIn = (group: string) =>
    textsOfGroup(parsed, group)
      .map((text): string => JSON.parse(text).name)
      .toSorted()
  expect(namesIn('one')).toEqual(['alone', 'gold', 'inherits', 'one', 'signing'])
  expect(namesIn('two')).toEqual(['alone', 'gold', 'inherits', 'two'])
})
