// Goal: `--keep-errors` and `--defaults` work for API Umbrella, nginx and OpenAPI. Method: import a small configuration with both
// options, and send requests to a gateway with the result.
import { expect, test } from 'vitest'
import { importApiUmbrella } from '../api-umbrella/import.ts'
import { importNginx } from '../nginx/import.ts'
import { importOpenapi } from '../openapi/import.ts'
import type { ImportedDefinition, ImportSource } from '../source.ts'
import { importedYaml } from '../yaml.ts'
import { runRequests, type Difference } from './support/run-requests.ts'
import type { SampleRequest } from './support/sample.ts'

function imported(source: ImportSource, text: string): readonly ImportedDefinition[] {
  const options = { defaults: true, keepErrors: true }
  const files = [{ name: 'original', text }]
  return source({ files, read: () => undefined, document: () => undefined, env: {}, options })
    .definitions
}

function defaultPlugins(definitions: readonly ImportedDefinition[]): readonly string[] {
  const spec: { plugins?: object } = definitions.find(({ kind }) => kind === 'Defaults')?.spec ?? {}
  return Object.keys(spec.plugins ?? {})
}

/** Sends a GET to each URL. No target may get it. */
async function refusals(
  definitions: readonly ImportedDefinition[],
  responses: Readonly<Record<string, SampleRequest['response']>>,
): Promise<readonly Difference[]> {
  const requests = Object.entries(responses).map(([url, response]) => ({
    send: { method: 'GET', url, headers: {}, body: '' },
    reply: { status: 200, headers: {}, body: 'ok' },
    target: 'none' as const,
    response,
  }))
  return runRequests(importedYaml(definitions), { targets: {}, documents: {}, requests })
}

test('API Umbrella: clients get its errors, and no Secret goes into Defaults', async () => {
  const definitions = imported(
    importApiUmbrella,
    `
apis:
  - frontend_host: a.example
    servers: [{ host: data.internal }]
    url_matches: [{ frontend_prefix: /data/ }]
    settings: { http_basic_auth: 'gateway:demo' }`,
  )
  expect(defaultPlugins(definitions)).toEqual([
    'require-https',
    'key-auth',
    'authentication',
    'rate-limit',
    'cache',
  ])
  const error = (code: string, message: string): string =>
    `${JSON.stringify({ error: { code, message } })}\n`
  const headers = { 'access-control-allow-origin': '*' }
  const missing = error('API_KEY_MISSING', 'No api_key was supplied. Get one at https://a.example')
  const unknown = error('NOT_FOUND', 'The requested URL was not found on this server.')
  const differences = await refusals(definitions, {
    'https://a.example/data/': { status: 403, headers, body: missing },
    'https://a.example/other': { status: 404, headers, body: unknown },
  })
  expect(differences).toEqual([])
})

test('nginx: clients get its pages whatever they accept', async () => {
  const definitions = imported(
    importNginx,
    `server {
      allow 10.0.0.0/8; deny all;
      location /a { proxy_pass http://app; }
    }
    server {
      server_name b.example;
      location /a { allow 10.0.0.0/8; deny all; proxy_pass http://app; }
      location /b { deny all; }
    }`,
  )
  expect(defaultPlugins(definitions)).toEqual(['size-limit', 'buffer'])
  const body =
    '<html>\r\n<head><title>403 Forbidden</title></head>\r\n<body>\r\n<center><h1>403 Forbidden</h1></center>\r\n' +
    '<hr><center>nginx</center>\r\n</body>\r\n</html>'
  const differences = await refusals(definitions, {
    'http://a.example/a': { status: 403, headers: { 'content-type': 'text/html' }, body },
    'http://b.example/b': { status: 403, headers: {}, body },
  })
  expect(differences).toEqual([])
})

test('nginx: a reply stays in its API, because in Defaults it would close all others', () => {
  expect(
    defaultPlugins(imported(importNginx, 'server { location / { fastcgi_pass 127.0.0.1:9000; } }')),
  ).toEqual([])
})

test('OpenAPI: clients get the errors of Google, and an open operation stays open', async () => {
  const definitions = imported(
    importOpenapi,
    `
swagger: '2.0'
x-google-backend: { address: 'https://run.internal' }
securityDefinitions: { key: { type: apiKey, in: query, name: key } }
security: [{ key: [] }]
paths: { /a: { get: {} }, /b: { get: { security: [] } } }`,
  )
  expect(defaultPlugins(definitions)).toEqual(['key-auth'])
  expect(JSON.stringify(definitions)).toContain(
    '"path":"/b","match":"exact","methods":["GET"],"plugins":{"key-auth":false}',
  )
  const body =
    '{"message":"INVALID_ARGUMENT:API key not valid. Please pass a valid API key.","code":400}'
  const differences = await refusals(definitions, {
    'http://a.example/a?key=wrong': { status: 400, headers: {}, body },
  })
  expect(differences).toEqual([])
})
