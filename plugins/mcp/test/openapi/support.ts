import type { IncomingHttpHeaders, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { api, consumer, targets, testGateway, withKey, type TestSettings } from 'raftway/testing'
import type { McpFromOpenapiOptions } from '../../openapi/options.ts'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginsOrOff } from '#shared/registry/schema.ts'
import { startTarget } from '#test/gateway/support/target.ts'

/** A request as the target received it. */
type Received = {
  readonly method: string
  readonly url: string
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

const STRING = { type: 'string' }
const ref = (name: string) => ({ $ref: `#/components/schemas/${name}` })
const body = (schema: unknown, type = 'application/json', encoding?: object) => ({
  required: true,
  content: { [type]: { schema, encoding } },
})

/** Has each construct that costs some client its tools. */
export const PETS = {
  openapi: '3.0.3',
  info: { title: 'Pets', version: '1' },
  paths: {
    '/pets': {
      get: {
        operationId: 'pets/list',
        summary: 'List pets',
        description: 'Newest first.',
        parameters: [
          {
            name: 'limit',
            in: 'query',
            description: 'Page size',
            schema: { type: 'integer', minimum: 0, exclusiveMinimum: true },
          },
          { name: 'filter', in: 'query', schema: true },
          { name: 'X-Tenant', in: 'header', schema: STRING },
          ...[
            'Authorization',
            'Host',
            'X-Consumer-Name',
            'X_Forwarded_For',
            'X-Key',
            'X-HTTP-Method-Override',
          ].map((name) => ({ name, in: 'header', schema: STRING })),
          { name: 'session', in: 'cookie', schema: STRING },
          { name: 'secret', in: 'query', schema: STRING },
        ],
        responses: { 200: { description: 'the pets' } },
      },
      post: { operationId: 'createPet', requestBody: body(ref('Pet')) },
    },
    '/pets/{id}': {
      parameters: [{ name: 'id', in: 'path', required: true, schema: STRING }],
      get: { operationId: 'getPet' },
      put: {
        operationId: 'putPet',
        requestBody: body({ oneOf: [ref('Pet'), { type: 'array', items: {} }] }),
      },
      delete: { operationId: 'deletePet' },
    },
    '/pets/export': { get: { operationId: 'exportPets' } },
    '/pets/{id}/owner': { get: {} },
    '/forms': {
      post: {
        operationId: 'sendForm',
        requestBody: body({ type: 'object' }, 'application/x-www-form-urlencoded', {
          expand: { style: 'deepObject' },
          spread: { explode: true },
        }),
      },
      put: {
        operationId: 'upload',
        requestBody: body(
          { properties: { file: { ...STRING, format: 'binary' }, note: STRING } },
          'multipart/form-data',
        ),
      },
    },
  },
  components: {
    securitySchemes: {
      header: { type: 'apiKey', in: 'header', name: 'X-Key' },
      query: { type: 'apiKey', in: 'query', name: 'secret' },
    },
    schemas: {
      Pet: {
        type: 'object',
        required: ['created', 'name'],
        properties: {
          created: { ...STRING, readOnly: true },
          name: { ...STRING, maxLength: 5, example: 'Rex', 'x-mcp-header': 'Name' },
          chip: { type: 'integer', nullable: true },
          parent: ref('Pet'),
        },
      },
    },
  },
}

type ToolResult = {
  readonly content: readonly Record<string, string>[]
  readonly isError: boolean
}
type RpcResponse = {
  readonly result: ToolResult & { readonly tools: readonly { readonly name: string }[] }
  readonly error?: { readonly code: number }
}

type BenchOptions = {
  readonly options?: Partial<McpFromOpenapiOptions>
  /** Further plugins of the route `/mcp`. */
  readonly own?: PluginsOrOff
  readonly route?: Partial<RouteSpec>
  /** `routes` are those beside `/mcp`. Default: `/`. */
  readonly spec?: Partial<ApiSpec>
  readonly definitions?: (targetUrl: string) => readonly DefinitionInput[]
  readonly respond?: (request: Received, response: ServerResponse) => void
  readonly gatewayOptions?: TestSettings['options']
}

/** Starts an API with all operations of PETS as tools at `/mcp`. By default, its target responds with the request line and the body. */
export async function toolBench(given: BenchOptions = {}) {
  const received: Received[] = []
  const target = await startTarget((request, response) => {
    const { method = '', url = '', headers } = request
    void text(request).then((sent) => {
      received.push({ method, url, headers, body: sent })
      if (given.respond) return given.respond({ method, url, headers, body: sent }, response)
      return response.end(`${method} ${url} ${sent}`.trim())
    })
  })
  const options = { openapi: JSON.stringify(PETS), tools: ['*'], ...given.options }
  const own = {
    path: '/mcp',
    ...given.route,
    plugins: { 'mcp-from-openapi': options, ...given.own },
  }
  const routes = [...(given.spec?.routes ?? [{ path: '/' }]), own]
  const definitions = [
    consumer('ada', { ...withKey('ada'), roles: ['editor'] }),
    consumer('bob', withKey('bob')),
    api('pets', '/', targets(target.url), { ...given.spec, routes }),
    ...(given.definitions?.(target.url) ?? []),
  ]
  const worker = await testGateway({
    definitions,
    options: given.gatewayOptions ?? {},
    clock: Date.now,
  })
  onTestFinished(async () => {
    await Promise.all([worker.stop({ drainMs: 0 }), target.close()])
  })
  type More = { headers?: Record<string, string>; query?: string }
  const post = (sent: string, { headers, query = '' }: More = {}) =>
    fetch(`${worker.url}/mcp${query}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body: sent,
    })
  const rpc = async (method: string, params: object = {}, more?: More) =>
    (await (
      await post(JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }), more)
    ).json()) as RpcResponse
  const result = async (name: string, values: object = {}, more?: More) =>
    (await rpc('tools/call', { name, arguments: values }, more)).result
  /** Returns the texts of the result, after `error: ` for a tool error. */
  const call = async (...all: Parameters<typeof result>): Promise<string> => {
    const { content, isError } = await result(...all)
    return (isError ? 'error: ' : '') + content.map((item) => item['text']).join('\n')
  }
  return { worker, received, post, rpc, result, call }
}

/** The options of a request with the API key of a Consumer. */
export function as(name: string): { readonly headers: Record<string, string> } {
  return { headers: { 'x-api-key': name } }
}
