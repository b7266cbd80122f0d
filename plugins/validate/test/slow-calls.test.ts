// Goal: no OpenAPI document and no JSON Schema blocks a node for more than 50 ms, in any call that accepts definitions.
// @module-tag processes
import { afterAll, beforeAll, expect, test } from 'vitest'
import { SILENT } from '#shared/base/logger.ts'
import { SLOW_KINDS, slowValidation, yamlWithAliases } from './slow-documents.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { HOLD_MS_MAX, type Call, holdOf } from '#test/control-plane/longest-turn.ts'

const UPSTREAM = { targets: [{ url: 'http://127.0.0.1:9' }] }

function specWith(plugins: object, path = '/'): object {
  return { routes: [{ path, plugins }], upstream: UPSTREAM }
}

/** An API with the slowest document, plus some other APIs. */
function slowApis(): readonly object[] {
  return ['allOf in allOf', 'wide anyOf', 'references to one schema'].map((kind, at) => ({
    kind: 'Api',
    name: `slow-${at}`,
    spec: specWith({ validate: slowValidation(kind) }, `/slow/${at}`),
  }))
}

/** Each route has a document of its own. */
function manyDocuments(): object {
  const openapi = slowValidation('large patterns').openapi
  const routes = Array.from({ length: 300 }, (_, at) => ({
    path: `/${at}`,
    plugins: { validate: { openapi: `${String(openapi)}${' '.repeat(at)}` } },
  }))
  return { spec: { routes, upstream: UPSTREAM } }
}

const CALLS: readonly (readonly [string, () => Call])[] = [
  [
    'a transaction',
    () => ({
      line: 'POST /v1/transactions',
      json: { operations: slowApis().map((each) => ({ op: 'put', ...each })) },
      statuses: [200],
    }),
  ],
  [
    'a replacement of all definitions',
    () => ({ line: 'PUT /v1/config', json: { definitions: slowApis() }, statuses: [200] }),
  ],
  [
    'a dry run',
    () => ({
      line: 'PUT /v1/apis/slow-0?dryRun=true',
      json: slowApis()[0] ?? {},
      statuses: [200, 201],
    }),
  ],
  [
    'a mock',
    () => {
      const openapi = slowValidation('many operations').openapi
      const json = { spec: specWith({ reply: { openapi } }) }
      return { line: 'PUT /v1/apis/mock', json, statuses: [200, 201] }
    },
  ],
  [
    'a document in YAML that repeats a part by aliases',
    () => {
      const json = { spec: specWith({ validate: { openapi: yamlWithAliases() } }) }
      return { line: 'PUT /v1/apis/yaml', json, statuses: [400, 422] }
    },
  ],
  [
    'a document for each route',
    () => ({ line: 'PUT /v1/apis/many', json: manyDocuments(), statuses: [200, 201] }),
  ],
]

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster(1, { logger: SILENT })
})

afterAll(() => cluster.close())

test.each(SLOW_KINDS)('%s', async (name) => {
  const hold = await holdOf(cluster, () => {
    const validate = slowValidation(name)
    return {
      line: 'PUT /v1/apis/slow',
      json: { spec: specWith({ validate }) },
      statuses: [200, 201],
    }
  })
  expect(hold).toBeLessThan(HOLD_MS_MAX)
})

test.each(CALLS)('%s', async (_, makeCall) => {
  expect(await holdOf(cluster, makeCall)).toBeLessThan(HOLD_MS_MAX)
})
