import { CALLS } from '../../control-plane/api/rights-table.ts'
import {
  SLOW_KINDS,
  slowValidation,
  yamlWithAliases,
} from '#plugins/validate/test/slow-documents.ts'
import {
  largeApis,
  largeConsumer,
  largeUpstream,
  manyCounts,
  manyOperations,
  muchUsage,
  slowYaml,
  wrongBodies,
} from './bodies.ts'

const MIB = 1024 * 1024
/** Bytes left for the rest of the body. */
const SPARE = 1_000
const HOST = 'Host: 127.0.0.1\r\n'

/** One request of a type of call. `make` creates its bytes for each use. */
export type HostileRequest = {
  readonly call: string
  readonly what: string
  readonly make: () => Buffer
}

/** Requests that create the definitions needed by others. */
export function preparation(): readonly HostileRequest[] {
  const apis = [...largeApis()].map(([what, json]) =>
    withJson(
      `PUT /v1/apis/${what.replace(/[^a-z]+/g, '-').replace(/^-|-$/g, '')}`,
      what,
      () => json,
    ),
  )
  return [withJson('PUT /v1/upstreams/all', '', largeUpstream), ...apis]
}

/** Every type of call with its most expensive bodies. */
export function* hostileRequests(): Generator<HostileRequest> {
  yield get('/{unknown}', '31,000 letters', `/${'x'.repeat(31_000)}`)
  yield get('/v1/apis', '10,000 parameters', `/v1/apis?${'ab&'.repeat(10_000)}`)
  yield get('/v1/apis', 'all of the largest', '/v1/apis?limit=1000')
  yield get('/v1/config', 'all', '/v1/config')
  yield get('/v1/diff', 'everything', '/v1/diff?from=0')
  yield get('/v1/history', 'all', '/v1/history?limit=1000')
  yield get('/v1/explain', 'a long path', `/v1/explain?url=/${'a/'.repeat(4_000)}`)
  yield get('/v1/explain', 'a long path in capitals', `/v1/explain?url=/${'A/'.repeat(4_000)}`)
  yield get('/metrics', 'all', '/metrics')
  const large = [...largeApis().keys()]
  for (const what of large) {
    yield withJson('PUT /v1/apis/{name}', what, () => largeApis().get(what) ?? {})
  }
  yield withJson('PUT /v1/upstreams/{name}', '1,000 targets', largeUpstream)
  yield withJson('PUT /v1/consumers/{name}', '10,000 networks', largeConsumer)
  yield withJson('POST /v1/transactions', '7,000 operations', manyOperations)
  yield withJson('POST /v1/gateways/{name}/counters', '10,000 counts', manyCounts)
  yield withJson('POST /v1/gateways/{name}/usage', '5,000 counts', muchUsage)
  yield withBody('PUT /v1/apis/{name}', 'YAML', () => slowYaml(), 'yaml')
  yield* slowDocuments()
  const wrong = wrongBodies(MIB - SPARE)
  for (const call of CALLS) {
    if (!/^(PUT|POST) /.test(call)) continue
    for (const [what, body] of wrong) yield withBody(call, what, () => body)
  }
}

/** OpenAPI documents and JSON Schemas for `validate`. */
function* slowDocuments(): Generator<HostileRequest> {
  const specWith = (validate: object | undefined, path = '/slow/'): object => ({
    routes: [{ path, plugins: { validate } }],
    upstream: 'all',
  })
  for (const kind of SLOW_KINDS) {
    const make = () => ({ spec: specWith(slowValidation(kind)) })
    yield withJson('PUT /v1/apis/{name}', kind, make)
  }
  const yaml = () => ({ spec: specWith({ openapi: yamlWithAliases() }) })
  yield withJson('PUT /v1/apis/{name}', 'YAML with aliases', yaml)
  yield withJson('POST /v1/transactions', 'OpenAPI documents', () => {
    const documents = ['allOf in allOf', 'wide anyOf', 'references to one schema']
    const operations = documents.map((kind, at) => ({
      op: 'put',
      kind: 'Api',
      name: `slow-${at}`,
      spec: specWith(slowValidation(kind), `/slow/${at}`),
    }))
    return { operations }
  })
}

function get(path: string, what: string, target: string): HostileRequest {
  return {
    call: `GET ${path}`,
    what,
    make: () => Buffer.from(`GET ${target} HTTP/1.1\r\n${HOST}\r\n`),
  }
}

function withJson(call: string, what: string, make: () => object): HostileRequest {
  return withBody(call, what, () => JSON.stringify(make()))
}

function withBody(call: string, what: string, make: () => string, type = 'json'): HostileRequest {
  const line = call.replace(/\{\w+\}/g, 'x')
  return {
    call,
    what,
    make() {
      const body = Buffer.from(make())
      const fields = `${HOST}Content-Type: application/${type}\r\nContent-Length: ${body.length}\r\n`
      return Buffer.concat([Buffer.from(`${line} HTTP/1.1\r\n${fields}\r\n`), body])
    },
  }
}
