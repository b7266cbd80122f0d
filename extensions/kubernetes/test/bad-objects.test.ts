// Goal: a bad object affects only itself, and says why. Method: break each part of another namespace's objects, and compare the
// definitions and statuses of a good route with those that it has alone.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { ControlClient } from '#cli/client/control-client.ts'
import { DefinitionWriter } from '../controller/definitions.ts'
import type { Output } from '../translate/output.ts'
import { Translator } from '../translate/translator.ts'
import { withPart } from '#shared/definitions/embedded/foreign-documents.ts'
import { matchRoute, effectivePlugins } from '#shared/routing/table.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { request } from '#test/shared/routing/samples.ts'
import { BASE, manifestsOf, objectsOf, tableOf, type Manifest } from './support.ts'

const GOOD = manifestsOf(`
kind: HTTPRoute
metadata: {name: good, namespace: shop}
spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]}
---
{kind: IngressClass, metadata: {name: raftway}, spec: {controller: raftway.dev/ingress}}`)

const OTHER = manifestsOf(`
{kind: Service, metadata: {name: web, namespace: other}, spec: {ports: [{port: 80}]}}
---
{kind: RoutePlugins, metadata: {name: guard, namespace: other}, spec: {plugins: {key-auth: {}}}}
---
kind: HTTPRoute
metadata: {name: admin, namespace: other}
spec:
  parentRefs: [{name: edge, namespace: shop}]
  rules:
    - matches: [{path: {value: /admin}, headers: [{name: a, value: b}]}]
      filters: [{type: ExtensionRef, extensionRef: {group: raftway.dev, kind: RoutePlugins, name: guard}}]
      backendRefs: [{name: web, port: 80}]
      timeouts: {request: 1s}
---
kind: Gateway
metadata: {name: own, namespace: other}
spec: {gatewayClassName: raftway, listeners: [{name: http, port: 80, protocol: HTTP}]}
---
kind: Ingress
metadata: {name: own, namespace: other}
spec:
  ingressClassName: raftway
  tls: [{hosts: [a.example.com], secretName: a}]
  rules: [{host: a.example.com, http: {paths: [{path: /a, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]`)

function translate(more: readonly Manifest[]): Output {
  return new Translator().translate(objectsOf([...BASE, ...GOOD, ...more]))
}

function goodPart({ definitions, statuses }: Output): unknown {
  const id = 'HTTPRoute shop/good'
  return [[...definitions.values()].filter(({ owner }) => owner === id), statuses.get(id)?.status]
}

function* pathsIn(value: unknown, path: readonly string[]): Generator<readonly string[]> {
  yield path
  if (typeof value !== 'object' || value === null) return
  for (const [name, each] of Object.entries(value)) yield* pathsIn(each, [...path, name])
}

function changed(at: number, path: readonly string[], value: unknown): readonly Manifest[] {
  return OTHER.with(at, withPart(OTHER[at], path, value) as Manifest)
}

test('no value in the objects of one namespace changes the route of another', () => {
  const alone = goodPart(translate([]))
  for (const [at, { kind, spec }] of OTHER.entries())
    for (const path of pathsIn(spec, ['spec']))
      for (const value of [null, 7, {}, '%'])
        expect(goodPart(translate(changed(at, path, value))), `${kind} ${path.join('.')}`).toEqual(
          alone,
        )
})

test('a route that cannot be translated says why, and no other route gets its requests', () => {
  const output = translate(changed(2, ['spec', 'rules', '0', 'timeouts', 'request'], 7))
  const message = expect.stringContaining('cannot translate')
  expect(output.statuses.get('HTTPRoute other/admin')?.status).toMatchObject({
    parents: [{ conditions: [{ type: 'Accepted', status: 'False', message }] }],
  })
  expect(output.events.at(-1)).toMatchObject({ kind: 'HTTPRoute', message })
  const table = tableOf(output)
  const route = matchRoute(table, request('/admin', { headers: { a: 'b' } }))
  expect(route && effectivePlugins(table.defaults, route)?.reply?.status).toBe(500)
})

test('a RoutePlugins that nodes would refuse says why, and the other routes are written', async () => {
  const cluster = await startCluster(1)
  onTestFinished(() => cluster.close())
  const client = new ControlClient({ urls: [cluster.url(0)], token: null, log: () => {} })
  onTestFinished(() => client.close())
  const writer = new DefinitionWriter(client)
  const mail = { url: 'smtp://mail\\x', from: 'a@example.com' }
  const deep = (depth: number): unknown => JSON.parse(`${'['.repeat(depth)}${']'.repeat(depth)}`)
  for (const [plugins, reason] of [
    [{ portal: { title: 'a', plans: ['a'], mail } }, /mail\.url must be smtp/],
    [{ validate: { body: { const: deep(94) } } }, /DEFINITION_DEPTH_MAX/],
    [{ validate: { body: { const: deep(9_000) } } }, /DEFINITION_DEPTH_MAX/],
    [{ validate: { body: { enum: Array.from({ length: 40_000 }, () => 1) } } }, /MEMBERS_MAX/],
    [undefined, /plugins is required/],
  ] as const) {
    const output = translate(changed(1, ['spec', 'plugins'], plugins))
    expect(output.statuses.get('RoutePlugins other/guard')?.status.conditions).toMatchObject([
      { status: 'False', message: expect.stringMatching(reason) },
    ])
    await writer.write(output.definitions, new AbortController().signal)
    expect(writer.faults).toEqual(new Map())
  }
  expect(writer.requiredRevision('HTTPRoute shop/good', 'shop.edge')).toBeGreaterThan(0)
})
