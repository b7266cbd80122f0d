/**
 * Goal: no OpenAPI document and no JSON Schema blocks a node for more than 50 ms. Method: a complete node gets documents that take
 * long to check, through each call that accepts definitions. Between two turns of its event loop, its thread may use only so much
 * processor time. Wall time would measure what else runs on the machine.
 */
import { request } from 'undici'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { SILENT } from '#shared/logger.ts'
import { largeUpstream, manyOperations } from '../bench/hostile/bodies.ts'
import { leastMs, longestTurnMs } from '../processor-time.ts'
import { SLOW_KINDS, slowValidation, yamlWithAliases } from '../slow-documents.ts'
import { startCluster, type Cluster } from '../nodes/cluster.ts'

const HOLD_MS_MAX = 50
const UPSTREAM = { targets: [{ url: 'http://127.0.0.1:9' }] }

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster(1, { logger: SILENT })
})

afterAll(() => cluster.close())

type Call = { readonly line: string; readonly json: object; readonly statuses: readonly number[] }

/** Returns the longest turn of the event loop during a call. A long one gets two more attempts, because the first also compiles code. */
async function holdOf(makeCall: () => Call): Promise<number> {
  return leastMs(HOLD_MS_MAX, async () => {
    const { line, json, statuses } = makeCall()
    const [method = '', path = ''] = line.split(' ')
    const body = JSON.stringify(json)
    const headers = { 'content-type': 'application/json' }
    return longestTurnMs(async () => {
      const reply = await request(cluster.url(0) + path, {
        method: method as 'PUT',
        headers,
        body,
        reset: true,
      })
      await reply.body.dump()
      expect(statuses).toContain(reply.statusCode)
    })
  })
}

function specWith(plugins: object, path = '/'): object {
  return { routes: [{ path, plugins }], upstream: UPSTREAM }
}

test.each(SLOW_KINDS)('%s', async (name) => {
  const hold = await holdOf(() => {
    const validate = slowValidation(name)
    return {
      line: 'PUT /v1/apis/slow',
      json: { spec: specWith({ validate }) },
      statuses: [200, 201],
    }
  })
  expect(hold).toBeLessThan(HOLD_MS_MAX)
})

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

test.each(CALLS)('%s', async (_, makeCall) => {
  expect(await holdOf(makeCall)).toBeLessThan(HOLD_MS_MAX)
})

test('many APIs that reference an Upstream with a thousand targets', async () => {
  const upstream = { line: 'PUT /v1/upstreams/all', json: largeUpstream(), statuses: [200, 201] }
  await holdOf(() => upstream)
  const hold = await holdOf(() => ({
    line: 'POST /v1/transactions',
    json: manyOperations(),
    statuses: [200],
  }))
  expect(hold).toBeLessThan(HOLD_MS_MAX)
})
