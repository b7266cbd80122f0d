import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import { portOfUrl } from '#shared/routing/listeners.ts'
import {
  applyChanges,
  compileTable,
  explain,
  matchRoute,
  otherRoutes,
} from '#shared/routing/table.ts'
import { put, tableOf } from './samples.ts'

const upstream = { targets: [{ url: 'http://127.0.0.1:9001' }] }
const PEM = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----'

function stored(kind: DefinitionInput['kind'], name: string, spec: object): Definition {
  return { kind, name, spec, revision: 1, createdRevision: 1 } as Definition
}

const listener = (name: string, more = {}) =>
  stored('Listener', name, { port: 1, protocol: 'http', ...more })
const stream = (more = {}) => stored('Stream', 's', { port: 1, upstream, ...more })
const api = (name: string, more = {}) =>
  stored('Api', name, { routes: [{ path: '/' }], upstream, ...more })
const certificate = (name: string, host: string, more = {}) =>
  stored('Certificate', name, { hosts: [host], ...more })
const clients = { mode: 'require', authorities: PEM }

function request(localPort: number, path = '/') {
  return { method: 'GET', host: 'a', localPort, path, query: '', header: () => undefined }
}

test.for([
  ['two Listeners on a port', [listener('a'), listener('b')], ['a spec.port', 'b spec.port']],
  ['Listeners of different groups', [listener('a'), listener('b', { groups: ['x'] })], []],
  [
    'a Listener and a Stream',
    [listener('a', { groups: ['*'] }), stream()],
    ['a spec.port', 's spec.port'],
  ],
  [
    'an https Listener and a Stream with sni',
    [listener('a', { protocol: 'https' }), stream({ sni: ['a'] })],
    [],
  ],
  [
    'an https Listener and a Stream without sni',
    [listener('a', { protocol: 'https' }), stream()],
    ['a spec.port', 's spec.port'],
  ],
  [
    'an http Listener and a Stream with sni',
    [listener('a'), stream({ sni: ['a'] })],
    ['a spec.port', 's spec.port'],
  ],
  ['equal APIs on different ports', [api('a', { ports: [1] }), api('b', { ports: [2] })], []],
  [
    'equal APIs that share a port',
    [api('a', { ports: [1, 2] }), api('b', { ports: [2] })],
    ['b spec.routes.0'],
  ],
  ['an equal API on all ports', [api('a'), api('b', { ports: [2] })], ['b spec.routes.0']],
  [
    'other `clients` on another port',
    [certificate('a', 'a.x', { clients, ports: [1] }), certificate('b', 'a.x', { ports: [2] })],
    [],
  ],
  [
    'other `clients` on all ports',
    [certificate('a', 'a.x', { clients, ports: [1] }), certificate('b', 'a.x')],
    ['b spec.clients'],
  ],
  [
    'a strict wildcard on another port',
    [certificate('a', '*.x', { clients, ports: [1] }), certificate('b', 'a.x', { ports: [2] })],
    [],
  ],
  [
    'a strict wildcard on all ports',
    [certificate('a', '*.x', { clients }), certificate('b', 'a.x', { ports: [2] })],
    ['b spec.clients'],
  ],
  [
    'a branch with a missing Upstream',
    [stream({ upstream: undefined, split: { branches: [{}, { upstream: 'u' }] } })],
    ['s spec.split.branches.1.upstream'],
  ],
] as const)('conflicts of %s', ([, definitions, expected]) => {
  const result = compileTable(definitions)
  expect(result.ok ? [] : result.issues.map(({ name, path }) => `${name} ${path}`)).toEqual(
    expected,
  )
})

test('a change of only the ports moves the routes, and is checked for conflicts', () => {
  const table = tableOf(api('a', { ports: [1] }), api('b', { ports: [2] }))
  expect(applyChanges(table, [put(api('b', { ports: [1] }))]).ok).toBe(false)
  const moved = applyChanges(table, [put(api('b', { ports: [3] }))])
  const served = [1, 2, 3].map((port) => moved.ok && matchRoute(moved.table, request(port))?.api)
  expect(served).toEqual(['a', undefined, 'b'])
})

test('a protected route makes paths ambiguous only on its ports', () => {
  const admin = api('admin', {
    ports: [2],
    routes: [{ path: '/admin' }],
    plugins: { 'test-key': {} },
  })
  const table = tableOf(api('open'), admin)
  const others = (port: number) => {
    const view = request(port, '//admin')
    const route = matchRoute(table, view)
    return route && otherRoutes(table, view, route).map((other) => other.api)
  }
  expect([others(1), others(2)]).toEqual([[], ['admin']])
})

test('explain reports the port of the URL', () => {
  const urls = ['http://a/', 'HTTPS://a', 'http://[::1]:81/x:1', '/a:1']
  expect(urls.map(portOfUrl)).toEqual([80, 443, 81, undefined])
  const { candidates } = explain(tableOf(api('a', { ports: [1, 2] })), request(80))
  expect(candidates).toMatchObject([{ reason: 'port 80 is not 1 or 2' }])
})
