// Goal: only an admin decides how keys are adopted. Method: one node with tokens, and every way of writing.
// @module-tag slow
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { confirming } from '#test/kit/put.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster(1, { auth: 'on' })
})
afterAll(() => cluster.close())

const as =
  (token: string) =>
  (line: string, json?: object): ReturnType<typeof callAs> =>
    confirming(line, (each) =>
      callAs(token, cluster.url(0), each, json === undefined ? {} : { json }),
    )
const admin = (line: string, json?: object) => as(cluster.adminToken)(line, json)

const API = { routes: [{ path: '/' }], upstream: 'http://127.0.0.1:9001' }
const PLACES = ['api', 'route', 'defaults'] as const
const WAYS = ['put', 'transaction', 'replace', 'rollout', 'rollback', 'revert'] as const

/** `plan`: that of adopted keys, or null without `adopt`. */
function definitionAt(place: (typeof PLACES)[number], plan: string | null, tier = 'low') {
  const adopt = { url: 'http://old.test/', until: '2099-01-01T00:00:00Z', plans: [plan] }
  const plugins = { 'key-auth': plan === null ? {} : { adopt } }
  if (place === 'defaults') return { kind: 'Defaults', name: 'default', spec: { plugins } }
  const spec = place === 'api' ? { ...API, plugins } : { ...API, routes: [{ path: '/', plugins }] }
  return { kind: 'Api', name: 'shop', labels: { tier }, spec }
}

test('an editor can keep or remove `adopt`, but cannot add or change it by any way of writing', async () => {
  const editor = as(await addToken(cluster, 'editor', { role: 'editor' }))
  const version = fc.tuple(fc.constantFrom(null, 'free', 'gold'), fc.constantFrom('low', 'high'))
  const cases = [fc.constantFrom(...PLACES), fc.constantFrom(...WAYS), version, version] as const
  const property = fc.asyncProperty(...cases, async (place, way, from, to) => {
    const [current, wanted] = [definitionAt(place, ...from), definitionAt(place, ...to)]
    fc.pre(JSON.stringify(current) !== JSON.stringify(wanted))
    const earlier = (await admin('PUT /v1/config', { definitions: [wanted] })).body.revision
    const latest = (await admin('PUT /v1/config', { definitions: [current] })).body.revision
    const { kind, name, ...body } = wanted
    const operations = [{ op: 'put', ...wanted }]
    const { status, text } = await {
      put: () => editor(`PUT /v1/${kind === 'Api' ? 'apis' : 'defaults'}/${name}`, body),
      transaction: () => editor('POST /v1/transactions', { operations }),
      replace: () => editor('PUT /v1/config', { definitions: [wanted] }),
      rollout: () => editor('POST /v1/rollouts?dryRun=true', { operations, steps: [50] }),
      rollback: () => editor('POST /v1/rollback', { revision: earlier }),
      revert: () => editor('POST /v1/revert', { revision: latest }),
    }[way]()
    expect([status, text.includes('only an admin')]).toEqual(to[0] ? [403, true] : [200, false])
  })
  await fc.assert(property, { numRuns: 60 })

  const adopting = definitionAt('api', 'free')
  await admin('PUT /v1/config', { definitions: [adopting] })
  const moved = { ...adopting, spec: { ...adopting.spec, upstream: 'http://127.0.0.1:9002' } }
  expect((await editor('PUT /v1/config', { definitions: [moved] })).status).toBe(200)
  const elsewhere = { ...adopting, spec: { ...adopting.spec, groups: ['default', 'mine'] } }
  expect((await editor('PUT /v1/config', { definitions: [elsewhere] })).status).toBe(403)
})
