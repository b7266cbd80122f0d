// @module-tag slow
import { describe, expect, test } from 'vitest'
import { kindNames } from '#shared/definitions/kinds.ts'
import { raftway } from './terminal.ts'

// Mistakes of first-time users. Each gets one line with the location, the reason and a suggested fix.

const URL = 'http://127.0.0.1:5000'
const api = (more: string, upstream = URL, routes = '[{ path: /pets }]'): string =>
  `kind: Api\nname: pets\nspec:\n  upstream: ${upstream}\n  routes: ${routes}\n  ${more}\n`
const upstream = (text: string): string => api('', text)
const routes = (text: string): string => api('', URL, text)
const flat = (...lines: readonly string[]): string => `${lines.join('\n')}\n`

async function said(text: string): Promise<readonly string[]> {
  const ran = await raftway(['validate', '-f', '-'], { stdin: text })
  expect([ran.exit, ran.out]).toEqual([8, ''])
  const lines = ran.said.replaceAll('<stdin>:', '').split('\n')
  expect(lines.pop()).toMatch(/^\d+ issues? in the input; nothing was changed$/)
  return lines
}

describe('definitions', () => {
  test.each<[string, string, string]>([
    [
      'no scheme',
      upstream('127.0.0.1:5000'),
      '4:3: spec.upstream: must be the name of an Upstream, or one URL such as http://10.0.0.7:9001',
    ],
    [
      'a host alone',
      upstream('example.com'),
      '4:3: spec.upstream: no Upstream "example.com"; a target begins with http:// or https://',
    ],
    [
      'urls in a list',
      upstream(`[${URL}]`),
      '4:3: spec.upstream: must be text or an object such as { targets: [{ url: … }] }',
    ],
    [
      'targets that are urls',
      upstream(`{ targets: [${URL}] }`),
      '4:25: spec.upstream.targets.0: must be an object such as { url: … }',
    ],
    [
      'a url beside targets',
      upstream(`{ url: ${URL} }`),
      '4:15: spec.upstream.url: belongs in "targets"',
    ],
    [
      'a variable in a url',
      upstream('http://${HOST}:80'),
      '4:3: spec.upstream.targets.0.url: is the literal text ${HOST}: use --env HOST to substitute the variable, or set it in a file of -e or --variables',
    ],
    [
      'a variable in a host',
      api("hosts: ['${HOST}']"),
      '6:11: spec.hosts.0: is the literal text ${HOST}: use --env HOST to substitute the variable, or set it in a file of -e or --variables',
    ],
    [
      'routes that are paths',
      routes('[/pets]'),
      '5:12: spec.routes.0: must be an object such as { path: … }',
    ],
    [
      'one route without a list',
      routes('{ path: /pets }'),
      '5:3: spec.routes: must be a list such as [{ path: … }]',
    ],
    [
      'a path without a slash',
      routes('[{ path: pets }]'),
      '5:14: spec.routes.0.path: must begin with "/"',
    ],
    [
      'a single method',
      routes('[{ path: /, methods: GET }]'),
      '5:23: spec.routes.0.methods: must be a list: [ … ]',
    ],
    [
      'a duration without a unit',
      routes('[{ path: /, timeouts: { request: 60 } }]'),
      '5:35: spec.routes.0.timeouts.request: must be a duration such as 60ms or 1m',
    ],
    [
      'a unit in the name of a duration',
      routes('[{ path: /, timeouts: { requestMs: 5000 } }]'),
      '5:35: spec.routes.0.timeouts.requestMs: unknown field: write "request: 5s"',
    ],
    [
      'a number in quotation marks',
      routes('[{ path: /, priority: "5" }]'),
      '5:23: spec.routes.0.priority: must be a number: remove the quotation marks',
    ],
    [
      'a word that is none',
      routes('[{ path: /, match: glob }]'),
      '5:23: spec.routes.0.match: must be one of prefix, text-prefix, exact, template, regex',
    ],
    [
      'hosts of a route',
      routes('[{ path: /, hosts: [a.test] }]'),
      '5:23: spec.routes.0.hosts: belongs in "spec"',
    ],
    [
      'a field of the route in a part of it',
      routes('[{ path: /, rewrite: { path: /b } }]'),
      '5:34: spec.routes.0.rewrite.path: unknown field: expected one of prefix, regex, to, query, method',
    ],
    ['a plugin beside plugins', api('key-auth: {}'), '6:3: spec.key-auth: belongs in "plugins"'],
    [
      'a plugin without options',
      api('plugins: { key-auth: }'),
      '6:14: spec.plugins.key-auth: has no value: write {} for the defaults',
    ],
    [
      'a plugin that is switched on',
      api('plugins: { key-auth: true }'),
      '6:14: spec.plugins.key-auth: must be an object with its options: write {} for the defaults',
    ],
    [
      'a plugin with one value',
      api('plugins: { reply: 503 }'),
      '6:14: spec.plugins.reply: must be an object such as { status: … } or false',
    ],
    [
      'an OpenAPI document by its name',
      api('plugins: { reply: { openapi: pets.yaml } }'),
      '6:23: spec.plugins.reply.openapi: is the name of a file: write {file: pets.yaml}',
    ],
    [
      'a misspelt plugin',
      api('plugins: { rateLimit: {} }'),
      '6:14: spec.plugins.rateLimit: unknown field, did you mean "rate-limit"?',
    ],
    [
      'a misspelt option',
      api('plugins: { cors: { origin: [a] } }'),
      '6:22: spec.plugins.cors.origin: unknown field, did you mean "origins"?',
    ],
    [
      'a star without quotation marks',
      api('hosts: [*.example.com]'),
      '6:11: a text that begins with "*" must be in quotation marks',
    ],
    [
      'a template without them',
      api('plugins: { reply: { body: {{client.address}} } }'),
      '6:30: a text that begins with "{{" must be in quotation marks',
    ],
    [
      'a colon in a text',
      flat('kind: Consumer', 'name: a', 'spec:', '  description: one: two'),
      '4:16: has a second ": " in one value: put the text in quotation marks, or check how the next line is indented',
    ],
    [
      'no space behind a colon',
      flat('kind: Consumer', 'name: a', 'spec:', '  enabled:true'),
      '3:1: spec: must be an object such as { enabled: … }: a space is missing after a colon',
    ],
    [
      'tabs',
      flat('kind: Consumer', 'name: a', 'spec:', '\tenabled: true', '\troles: [a]'),
      '4:1: is indented with a tab: use spaces',
    ],
    [
      'a bracket that stays open',
      flat('kind: Consumer', 'name: a', 'spec:', '  roles: [a'),
      '5:1: a "[" before this is not closed',
    ],
    [
      'lines out of line',
      flat('kind: Consumer', 'name: a', 'spec:', '  enabled: true', ' roles: [a]'),
      '5:1: is indented differently from its sibling fields',
    ],
    [
      'a field twice',
      flat('kind: Consumer', 'name: a', 'name: b', 'spec: {}'),
      '3:1: is a duplicate key',
    ],
    [
      '@ at the beginning',
      flat('kind: Consumer', 'name: a', 'spec: { description: @home }'),
      '3:22: must be in quotation marks: unquoted text cannot begin with this character',
    ],
    [
      'a kind in lower case',
      flat('kind: consumer', 'name: a', 'spec: {}'),
      `1:1: kind: must be one of ${kindNames().join(', ')}; did you mean "Consumer"?`,
    ],
    [
      'no kind',
      flat('name: a', 'spec: {}'),
      `1:1: kind: is required: one of ${kindNames().join(', ')}`,
    ],
    [
      'a name with capitals',
      flat('kind: Consumer', 'name: AdaLove_lace', 'spec: {}'),
      '2:1: name: must be 1 to 63 characters of a-z, 0-9, "." and "-", starting and ending with a letter or digit; how about "ada-love-lace"?',
    ],
    [
      'no spec around it',
      flat('kind: Consumer', 'name: a', 'enabled: true'),
      '3:1: enabled: belongs in "spec"',
    ],
    [
      'not a key file',
      flat('services:', '  web: { image: x }'),
      '1:1: must be an object with kind, name and spec',
    ],
    [
      'a secret that is a boolean',
      flat('kind: Secret', 'name: a', 'spec: { value: true }'),
      '3:9: spec.value: must be text: put the boolean in quotation marks',
    ],
    [
      'a secret that is nothing',
      flat('kind: Secret', 'name: a', 'spec: { value: }'),
      '3:9: spec.value: is empty: provide the secret as text',
    ],
    [
      'a secret that is a list',
      flat('kind: Secret', 'name: a', 'spec: { value: [a] }'),
      '3:9: spec.value: must be text, not a list: put it in quotation marks',
    ],
  ])('%s', async (_, text, issue) => {
    expect(await said(text)).toEqual([issue])
  })

  test('Kubernetes syntax gets a suggested fix', async () => {
    const spec = `spec: { upstream: "${URL}", routes: [{ path: / }] }`
    const text = flat('apiVersion: v1', 'kind: Api', 'metadata: { name: pets }', spec)
    expect(await said(text)).toEqual([
      '1:1: apiVersion: remove it: definitions have no version',
      '3:1: metadata: remove it: name and labels belong next to kind',
    ])
  })

  test('a valid but suspicious text gets a note', async () => {
    const text = api(
      'plugins: { reply: { body: "${GREETING} ${name}" } }',
      URL,
      '[{ path: /a/* }, { path: "/b/:id" }, { path: "/c/.*" }, { path: "^/d.*", match: regex }, { path: "/e/{id}", match: template }]',
    ).replace(/plugins.*\n/, 'errors: { pages: { NOT_FOUND: "${GREETING} ${name}" } }\n')
    const ran = await raftway(['validate', '-f', '-'], { stdin: text })
    expect(ran.exit).toBe(0)
    expect(ran.said.replaceAll('note: <stdin>:', '').split('\n')).toEqual([
      '6:22: spec.errors.pages.NOT_FOUND: is the literal text ${GREETING}: use --env GREETING to substitute the variable, or set it in a file of -e or --variables',
      '5:14: spec.routes.0.path: "*" is matched literally: a prefix already matches everything below it',
      '5:30: spec.routes.1.path: ":" is matched literally: write a parameter as {name}',
      '5:50: spec.routes.2.path: is not treated as a regular expression without `match: regex`',
    ])
  })
})
