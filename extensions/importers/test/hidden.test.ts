// Whatever the old gateway overwrote, filtered or hid is treated the same way after an import, even with `--partial`.
// @module-tag slow
import { expect, test } from 'vitest'
import { importApiUmbrella } from '../api-umbrella/import.ts'
import { importKong } from '../kong/import.ts'
import { importTyk } from '../tyk/import.ts'
import { importText, runCalls } from './support/run-calls.ts'
import { importFiles } from './tyk/import-files.ts'

const TARGETS = { 'http://shop:80': 'shop' }

test('a transformer of Kong never reads from the client what a login overwrites', async () => {
  const add = (value: string): object => ({ add: { headers: [`x-who:${value}`] } })
  const configs = [
    add("$(headers['x-consumer-username'])"),
    add('$(headers.x_consumer_username:upper())'),
    add("$(headers['X-Consumer-ID']:lower())"),
    add("$(headers['x-consumer-groups'])"),
    { add: { querystring: ["who:$(headers['x-credential-identifier'])"] } },
    { rename: { headers: ['X-Consumer-Custom-ID:x-who'] } },
  ]
  const routes = configs.map((config, at) => ({
    paths: [`/${at}`],
    plugins: [{ name: 'key-auth' }, { name: 'request-transformer', config }],
  }))
  const original = {
    consumers: [{ username: 'ada', keyauth_credentials: [{ key: 'key-of-ada' }] }],
    services: [{ name: 'shop', url: 'http://shop:80', routes }],
  }
  const headers = { apikey: 'key-of-ada', 'x-consumer-id': 'bob', 'x-consumer-username': 'bob' }
  const calls = configs.map((_, at) => {
    const who = ['ada', 'ADA'][at]
    const target = who === undefined ? ('none' as const) : { headers: { 'x-who': who } }
    return { send: { url: `http://gw.example/${at}`, headers }, target }
  })
  const definitions = importText(importKong, JSON.stringify(original))
  expect(await runCalls(definitions, TARGETS, calls)).toEqual([])
})

test('the script for ai-proxy of Kong reads the largest body that it can', () => {
  const config = { route_type: 'llm/v1/chat', model: { provider: 'openai', name: 'small' } }
  const routes = [{ paths: ['/chat'], plugins: [{ name: 'ai-proxy', config }] }]
  const text = JSON.stringify({ services: [{ name: 'chat', url: 'http://shop:80', routes }] })
  expect(importText(importKong, text).find(({ name }) => name === 'model-small')).toMatchObject({
    spec: { plugins: { script: { bodyBytesMax: 4_194_304 } } },
  })
})

const schema = { type: 'object', required: ['name'] }

function tykApi(paths: object): object {
  const versions = { Default: { use_extended_paths: true, extended_paths: paths } }
  return {
    api_id: 'shop',
    proxy: { listen_path: '/x/', target_url: 'http://shop:80' },
    version_data: { not_versioned: true, versions },
  }
}

test('checks and filters of Tyk apply within the paths of rights and of other endpoints', async () => {
  const right = { allowed_urls: [{ url: '/lines/', methods: ['POST'] }] }
  const definitions = importFiles({
    'apps/shop.json': tykApi({
      validate_json: [{ path: '/people', method: 'POST', schema }],
      transform_headers: [{ path: '/hid', method: 'POST', delete_headers: ['x-role'] }],
      hard_timeouts: [{ path: '/slow/{id}/all', method: 'POST', timeout: 5 }],
    }),
    'keys.json': {
      narrow: { access_rights: { shop: right } },
      wide: { access_rights: { shop: {} } },
    },
  })
  const paths = [
    ...'lines/4/people lines/people hid/people hidden/7/people people/hid 7/hid/people'.split(' '),
    ...'7/people/hid lines/4/hid/people lines/people/4/hid slow/people/all'.split(' '),
    ...'slow/7/all/people slow/hid/all/people'.split(' '),
  ]
  const calls = paths.flatMap((path) => {
    const authorization = path.startsWith('lines') ? 'narrow' : 'wide'
    const headers = { authorization, 'content-type': 'application/json', 'x-role': 'boss' }
    const send = { method: 'POST', url: `http://gw.example/x/${path}`, headers }
    const target = { headers: { 'x-role': path.includes('hid') ? null : 'boss' } }
    return [
      { send: { ...send, body: '{}' }, target: 'none' as const },
      { send: { ...send, body: '{"name":"a"}' }, target },
    ]
  })
  expect(await runCalls(definitions, TARGETS, calls)).toEqual([])
})

test('where endpoints of Tyk overlap in too many ways, the overlaps are closed', async () => {
  const some = (name: string, more: object): object[] =>
    Array.from('abcdefghijklmnop', (each) => ({
      path: `/${name}-${each}`,
      method: 'POST',
      ...more,
    }))
  const api = tykApi({
    validate_json: some('people', { schema }),
    transform_headers: some('hid', { delete_headers: ['x-role'] }),
  })
  const definitions = importText(importTyk, JSON.stringify({ ...api, use_keyless: true }))
  const send = (path: string) => ({ method: 'POST', url: `http://gw.example/x/${path}` })
  const differences = await runCalls(definitions, TARGETS, [
    { send: send('hid-a/people-b'), target: 'none' },
    { send: send('hid-a/7'), target: { headers: {} } },
  ])
  expect(differences).toEqual([])
})

test('a rewrite of a host of API Umbrella that is lost closes its paths', async () => {
  const original = {
    hosts: [{ hostname: 'gw.example', default: true, rewrites: ['^/hide/(.*) /gone/$1 last'] }],
    apis: ['/', '/hide/', '/hide/more/'].map((prefix) => ({
      name: prefix,
      frontend_host: 'gw.example',
      servers: [{ host: 'shop', port: 80 }],
      url_matches: [{ frontend_prefix: prefix, backend_prefix: '/' }],
      settings: { disable_api_key: true, require_https: 'optional' },
    })),
  }
  const differences = await runCalls(
    importText(importApiUmbrella, JSON.stringify(original)),
    TARGETS,
    [
      { send: { url: 'http://gw.example/hide/1' }, target: 'none' },
      { send: { url: 'http://gw.example/hide/more/1' }, target: 'none' },
      { send: { url: 'http://other.example/hide/1' }, target: 'none' },
      { send: { url: 'http://gw.example/open' }, target: { headers: {} } },
    ],
  )
  expect(differences).toEqual([])
})

test.each([
  ['[0-9]+/people', 1],
  ['/[0-9]+/people', 0],
])('a check of Tyk at %s next to another expression has %i losses', (path, count) => {
  const api = tykApi({
    validate_json: [{ path, method: 'POST', schema }],
    hard_timeouts: [{ path: '/slow/{id}', method: 'POST', timeout: 5 }],
  })
  const files = [{ name: 'shop.json', text: JSON.stringify({ ...api, use_keyless: true }) }]
  const options = { defaults: false, keepErrors: false }
  const { losses } = importTyk({
    files,
    read: () => undefined,
    document: () => undefined,
    env: {},
    options,
  })
  expect(losses).toHaveLength(count)
})
