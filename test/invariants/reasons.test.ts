// Goal: the plugins that control access give the reason of a refusal, without a credential.
import { expect, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import { consumer, pluginBench, withKey } from '../gateway/support/plugin-bench.ts'
import { SECRET, reasonOf } from '../gateway/request/read-reason.ts'

test.each<[PluginSet, string, RegExp]>([
  [{ 'key-auth': {} }, 'X-A: b', /no key in the header x-api-key/],
  [{ 'key-auth': {} }, `X-Api-Key: not-${SECRET}`, /no Consumer has this key/],
  [{ 'key-auth': {}, roles: { all: ['admin'] } }, `X-Api-Key: ${SECRET}`, /lacks the role admin/],
  [{ 'basic-auth': {} }, `Authorization: Basic ${SECRET}`, /not valid basic authentication/],
  [{ 'ip-deny': { networks: ['127.0.0.0/8'] } }, 'X-A: b', /in the networks of ip-deny/],
  [{ 'ip-allow': { networks: ['10.0.0.0/8'] } }, 'X-A: b', /not in the networks of ip-allow/],
  [{ 'require-https': {} }, 'X-A: b', /without TLS/],
  [{ 'size-limit': { bytes: 5 } }, 'Content-Length: 6', /limit of 5 bytes/],
])('%j explains its refusal', async (plugins, field, reason) => {
  const bench = await pluginBench(plugins, consumer('ada', withKey(SECRET)))
  expect(await reasonOf(bench, field)).toMatch(reason)
})
