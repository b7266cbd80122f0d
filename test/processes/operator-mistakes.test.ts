// Goal: mistakes in an operator's plugin or extension stop no process, open no route, and let no team reach beyond its token.
// Method: real processes with small plugins and extensions.
// @module-tag slow
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { temporaryFolder } from '../kit/folders.ts'
import { makeToken } from '../nodes/tokens.ts'
import { Command, LAUNCHER, ROOT } from './command.ts'
import { call, Fleet } from './processes.ts'

const IMPORTS = `import { defineCall, defineExtension } from 'raftway/extension'
import { definePlugin, reply } from 'raftway/plugin'
import { z } from 'zod'
`

const NOTES = `
const schema = z.object({ groups: z.any().default(['*']), text: z.string().default('empty'), url: z.string().optional() })
const notes = new Map()
const part = () => ({
  start({ config }) {
    config.watch(['Note'], ({ puts }) => puts.forEach(({ name, spec }) => notes.set(name, spec.text)))
    config.watch(['Note'], async () => { throw new Error('the listener fails') })
  },
})
const groups = (spec) => {
  if (spec.groups === 'throw') throw new Error('the rule fails')
  return spec.groups
}
const listCall = (id, more) => defineCall(
  { id, route: 'GET /v1/' + id, summary: 'A.', need: { right: 'read', kind: 'Note' }, response: z.any(), ...more },
  ({ maySee }) => Object.fromEntries([...notes].filter(([name]) => !more.isScoped || maySee('Note', name))),
)
export default defineExtension({
  name: 'own',
  kinds: {
    Note: { plural: 'notes', summary: 'A.', schema: async () => schema, groups },
    Rule: { plural: 'rules', summary: 'A.', schema: async () => z.any() },
  },
  plugins: [definePlugin({
    name: 'notes',
    options: z.object({ status: z.int().default(202) }),
    definition: { kinds: ['Rule'] },
    setup: ({ status }) => ({ request: () => reply({ status, body: JSON.stringify(Object.fromEntries(notes)) }) }),
  })],
  node: async () => ({ ...part(), calls: [listCall('all', {}), listCall('own', { isScoped: true })] }),
  supervisor: part,
  worker: part,
})`

function pluginsOption(code: string): readonly string[] {
  const folder = temporaryFolder()
  writeFileSync(join(folder, 'own.mjs'), IMPORTS + code)
  return ['--plugins', folder]
}

/** Starts a node with the extension, and an API of the default group with its plugin. */
async function startNotes() {
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  const plugins = pluginsOption(NOTES)
  await fleet.form(1, plugins)
  const node = fleet.nodes[0]!
  const put = (path: string, body: object, headers = {}) =>
    call(`${node.url}/v1/${path}`, 'PUT', body, headers)
  const spec = { routes: [{ path: '/' }], upstream: 'http://a.example', plugins: { notes: {} } }
  expect((await put('apis/shop', { spec })).status).toBe(201)
  const editor = async (name: string, limits: object) => {
    const token = makeToken(name, { role: 'editor', ...limits })
    await put(`tokens/${name}`, { spec: token.spec })
    return { authorization: `Bearer ${token.text}` }
  }
  return { fleet, plugins, node, put, editor }
}

test('plugins, rules and listeners get the defaults of their schemas, and a listener that rejects stops no process', async () => {
  const { fleet, plugins, node, put } = await startNotes()
  const gateway = await fleet.gateway([...plugins, '--workers', '2'])
  await gateway.ready()
  await put('notes/a', { spec: {} })
  await expect.poll(() => gateway.output).toContain('the listener fails')
  await put('notes/b', { spec: { text: 'b' } })
  const body = { a: 'empty', b: 'b' }
  await expect.poll(() => call(gateway.traffic)).toMatchObject({ status: 202, body })
  expect((await call(`${node.url}/v1/all`)).body).toEqual(body)
})

test('a definition is refused if a rule of its kind fails for it', async () => {
  const { put } = await startNotes()
  for (const groups of ['throw', 5, 'abc', [5], ['Not a name'], null, {}]) {
    const { status, body } = await put('notes/a', { spec: { groups } })
    expect([groups, status]).toEqual([groups, 422])
    expect(JSON.stringify(body['issues'])).toContain('`groups`')
  }
  for (const spec of ['text', null, []]) expect((await put('rules/a', { spec })).status).toBe(422)
})

test('a rule that fails for a stored definition does not keep other changes from gateways', async () => {
  const { fleet, plugins, node, put } = await startNotes()
  await put('notes/a', { spec: {} })
  await node.kill('SIGTERM')
  writeFileSync(
    join(plugins[1]!, 'own.mjs'),
    IMPORTS + NOTES.replace("spec.groups === 'throw'", "spec.text === 'empty'"),
  )
  node.start()
  await node.ready()
  const gateway = await fleet.gateway(plugins)
  await gateway.ready()
  await put('notes/b', { spec: { text: 'b' } })
  await expect.poll(async () => (await call(gateway.traffic)).body).toEqual({ b: 'b' })
  expect(node.output).toContain('the rule fails')
  expect((await call(`${node.url}/v1/notes/a`, 'DELETE')).status).toBe(200)
})

test('the rules for teams apply to custom kinds and calls', async () => {
  const { node, put, editor } = await startNotes()
  await put('teams/a', { spec: { groups: ['a'], targets: ['a.example'] } })
  const team = await editor('team', { team: 'a' })
  const putNote = async (spec: object) => (await put('notes/mine', { spec }, team)).status
  expect.soft(await putNote({})).toBe(422)
  expect.soft(await putNote({ groups: ['a'], url: 'http://b.example/' })).toBe(422)
  expect.soft(await putNote({ groups: ['a'], url: 'http://a.example/' })).toBe(201)
  await put('notes/theirs', { spec: {} })
  const get = (path: string) => call(`${node.url}/v1/${path}`, 'GET', undefined, team)
  expect.soft((await get('all')).status).toBe(403)
  expect.soft((await get('own')).body).toEqual({ mine: 'empty' })
})

async function validate(members: string, plugins: object): Promise<string> {
  const file = join(temporaryFolder(), 'api.json')
  const spec = { routes: [{ path: '/' }], upstream: 'http://a.example', plugins }
  writeFileSync(file, JSON.stringify({ kind: 'Api', name: 'shop', spec }))
  const code = `export default definePlugin({ name: 'own', setup: () => ({}), ${members} })`
  const args = [LAUNCHER, 'validate', '-f', file, ...pluginsOption(code)]
  const command = new Command(process.execPath, args, ROOT)
  return (await command.ended).code === 0 ? 'valid' : command.said
}

test.each([
  ['authentication', { authentication: { require: 'all' } }],
  ['limiter', { 'rate-limit': {} }],
])('a plugin takes the role %s only explicitly, and its predecessor is gone', async (role, old) => {
  expect(await validate(`role: '${role}'`, {})).toMatch(/already has the role .*replacesBuiltIn/s)
  const members = `role: '${role}', replacesBuiltIn: true`
  expect(await validate(members, { own: {} })).toBe('valid')
  expect(await validate(members, old)).toContain(Object.keys(old)[0])
})

test.each([
  ["role: 'auth'", 'role must be one of'],
  [
    'load: { options: async () => ({ schema: z.object({ a: z.array(z.int().default(1)) }) }) }',
    'cannot have defaults or transforms',
  ],
])(
  'a plugin that would silently do less than it declares is refused: %s',
  async (members, message) => {
    expect(await validate(members, {})).toContain(message)
  },
)
