import { expect, test } from 'vitest'
import { consumer, formatRequest, testGateway, testPlugin, withKey } from 'raftway/testing'
import plugin from './plugin.ts'
import { schema, type AclOptions } from './options.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'

function labelled(name: string, key: string, labels: Record<string, string>): DefinitionInput {
  return { ...consumer(name, withKey(key)), labels }
}

const team = (...values: string[]) => [{ label: 'team', values }]

test.each<[AclOptions, Record<string, string>, number]>([
  [{ allow: team('pets', 'cart') }, { team: 'cart' }, 200],
  [{ allow: team('pets') }, { team: 'petshop' }, 403],
  [{ allow: team('pets') }, {}, 403],
  [{ allow: [{ label: 'team' }] }, { team: 'any' }, 200],
  [{ allow: [{ label: 'team' }] }, { tier: 'any' }, 403],
  [{ deny: team('pets') }, { team: 'pets' }, 403],
  [{ deny: team('pets') }, { team: 'cart' }, 200],
  [{ deny: [{ label: 'suspended' }] }, {}, 200],
  [{ allow: team('pets'), deny: [{ label: 'suspended' }] }, { team: 'pets', suspended: '' }, 403],
  [{ allow: [...team('pets'), { label: 'vip' }] }, { vip: 'yes' }, 200],
  [{ allow: [{ label: 'constructor' }] }, {}, 403],
])('%j with %j gets %i', async (acl, labels, status) => {
  await using gateway = await testPlugin(plugin, acl, {
    plugins: { 'key-auth': {} },
    definitions: [labelled('ada', 'k', labels)],
  })
  const answer = await gateway.get('X-Api-Key: k')
  expect([answer.status, answer.code]).toEqual([status, status === 200 ? null : 'ACCESS_DENIED'])
})

test('a client without a Consumer has no labels', async () => {
  const open = { 'key-auth': {}, authentication: { require: 'none' } } as const
  await using only = await testGateway({ plugins: { ...open, acl: { allow: team('pets') } } })
  expect((await only.get()).status).toBe(403)
  await using others = await testGateway({ plugins: { ...open, acl: { deny: team('pets') } } })
  expect((await others.get()).status).toBe(200)
  expect(formatRequest(others.target.requests[0])).not.toContain('X-Consumer')
})

test('changed labels apply immediately', async () => {
  await using gateway = await testPlugin(
    plugin,
    { allow: team('pets') },
    { plugins: { 'key-auth': {} }, definitions: [labelled('ada', 'k', { team: 'pets' })] },
  )
  expect((await gateway.get('X-Api-Key: k')).status).toBe(200)
  gateway.apply(labelled('ada', 'k', { team: 'cart' }))
  expect((await gateway.get('X-Api-Key: k')).status).toBe(403)
})

test('options without a rule are refused', () => {
  expect(schema.safeParse({}).success).toBe(false)
})
