// Goal: the Upstreams that a script lists must exist.
import { expect, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { applyChanges } from '#shared/routing/table.ts'
import { api, remove, tableOf, upstream } from '#test/shared/routing/samples.ts'
import { issuesOf, lineOf } from '#test/shared/routing/issue-lines.ts'

test('an Upstream that a script lists must exist', () => {
  const asking = (name: string): PluginSet => ({
    script: { source: 'function request() {}', upstreams: [name] },
  })
  const plugins = asking('logni')
  const routes = [{ path: '/' }, { path: '/a', plugins: asking('login') }]
  const lines = issuesOf(upstream('login'), api('a', { upstream: 'login', plugins, routes }))
  expect(lines).toEqual([
    'Api/a spec.plugins.script.upstreams.0: no Upstream "logni", did you mean "login"?',
  ])
})

test('a script in Defaults may call only Upstreams that exist', () => {
  const source = 'function request() {}'
  const defaults: Definition = {
    kind: 'Defaults',
    name: 'default',
    spec: { plugins: { script: { source, upstreams: ['login'] } } },
    revision: 1,
    createdRevision: 1,
  }
  expect(issuesOf(defaults)).toEqual([
    'Defaults/default spec.plugins.script.upstreams.0: no Upstream "login"',
  ])
  const table = tableOf(defaults, upstream('login'))
  const without = applyChanges(table, [remove('Upstream', 'login')])
  expect(without.ok ? [] : without.issues.map(lineOf)).toHaveLength(1)
})
