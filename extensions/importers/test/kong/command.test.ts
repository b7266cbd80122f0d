// @module-tag slow
/**
 * Goal: `raftway import kong` keeps the contract of the command: exit codes, what is printed where, and its options. Method: the
 * command, a real node, and a real gateway for the errors.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { startOneWorker } from '#test/gateway/support/one-worker.ts'
import { CommandBench } from '#test/cli/command-bench.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const service = (name: string, ...plugins: readonly object[]): object => ({
  name,
  url: `http://127.0.0.1:1/${name}`,
  routes: [{ paths: [`/${name}`] }],
  plugins,
})

const SHOP = {
  _format_version: '3.0',
  services: [service('orders', { name: 'key-auth' }), service('news')],
  plugins: [{ name: 'cors' }],
  consumers: [{ username: 'ada', keyauth_credentials: [{ key: 'key-of-ada' }] }],
}

let node: CommandBench

beforeAll(async () => {
  node = await CommandBench.open()
})

afterAll(() => node.close())

beforeEach(() => node.empty())

async function saved(name: string, config: object): Promise<string> {
  const path = join(node.folder, name)
  await writeFile(path, JSON.stringify(config))
  return path
}

function definitionsIn(yaml: string): readonly DefinitionInput[] {
  return parseAllDocuments(yaml).map((document) => document.toJS() as DefinitionInput)
}

test('a loss gives exit code 8 and no definition, unless --partial', async () => {
  const path = await saved('lost.json', { services: [service('orders', { name: 'hmac-auth' })] })
  const refused = await node.run(`import kong ${path}`)
  expect(refused).toMatchObject({ exit: 8, out: '' })
  expect(refused.said).toMatch(/^services\.0\.plugins\.0: lost: hmac-auth /)
  const partial = await node.run(`import kong ${path} --partial`)
  expect(partial.exit).toBe(0)
  expect(partial.said).toMatch(/^services\.0\.plugins\.0: lost: [^\n]+$/)
  expect(partial.out).toContain('status: 503')
})

test('in a folder, a location starts with its file name, and files of other programs are skipped', async () => {
  await mkdir(join(node.folder, 'kong'))
  await saved('kong/compose.json', { services: { kong: { image: 'kong' } } })
  await saved('kong/kong.json', { services: [service('orders', { name: 'http-log' })] })
  const { said } = await node.run(`import kong ${join(node.folder, 'kong')}`)
  expect(said).toMatch(/^kong\.json#services\.0\.plugins\.0: lost: .+\nnote: compose\.json is left/)
})

test.each(['kong', 'tyk'])('a file that is not of %s is an error', async (source) => {
  const { exit, out } = await node.run(`import ${source} ${await saved('other.json', { a: 1 })}`)
  expect({ exit, out }).toEqual({ exit: 8, out: '' })
})

test('plugins for all APIs go into Defaults only with --defaults, and never replace others', async () => {
  const path = await saved('shop.json', SHOP)
  const withCors = (yaml: string): readonly string[] =>
    definitionsIn(yaml).flatMap(({ name, spec }) =>
      JSON.stringify(spec).includes('"cors"') ? name : [],
    )
  expect(withCors((await node.run(`import kong ${path}`)).out)).toEqual(['orders', 'news'])
  const { out } = await node.run(`import kong ${path} --defaults`)
  expect(withCors(out)).toEqual(['default'])
  expect((await node.run('apply -f -', { stdin: out })).exit).toBe(0)
  const second = await node.run(`import kong ${path} --defaults`)
  expect(second.exit).not.toBe(0)
  expect(second.out).toBe('')
  expect(second.said).toContain('the cluster has Defaults')
})

test('with --keep-errors, clients get the statuses and messages of Kong', async () => {
  const limit = {
    name: 'rate-limiting',
    config: { day: 0, error_code: 420, error_message: 'Wait' },
  }
  const safe = { ...service('safe'), routes: [{ paths: ['/safe'], protocols: ['https'] }] }
  const services = [...SHOP.services, service('slow', limit), safe]
  const path = await saved('errors.json', { ...SHOP, services })
  const { out } = await node.run(`import kong ${path} --keep-errors --defaults`)
  const worker = await startOneWorker(...definitionsIn(out))
  const get = async (url: string): Promise<unknown> => {
    const response = await fetch(`${worker.url}${url}`)
    return [response.status, await response.json()]
  }
  try {
    expect(await get('/orders')).toEqual([401, { message: 'No API key found in request' }])
    expect(await get('/orders?apikey=wrong')).toEqual([401, { message: 'Unauthorized' }])
    expect(await get('/slow')).toEqual([420, { message: 'Wait' }])
    expect(await get('/safe')).toEqual([426, { message: 'Please use HTTPS protocol' }])
    expect(await get('/none')).toEqual([404, { message: 'no Route matched with those values' }])
  } finally {
    await worker.stop()
  }
})

test.each([
  ['http', undefined, true],
  ['http', false, false],
  ['grpc', undefined, false],
])('bodies are collected as in Kong: %s, request_buffering %s', async (scheme, given, isOn) => {
  const routes = [{ name: 'a', paths: ['/'], request_buffering: given }]
  const services = [{ name: 'a', url: `${scheme}://a.internal:80`, routes }]
  const path = join(temporaryFolder(), 'kong.json')
  await writeFile(path, JSON.stringify({ _format_version: '3.0', services }))
  const { exit, out, said } = await node.run(`import kong ${path}`)
  expect([exit, out.includes('buffer:'), said.includes('incomplete upload')]).toEqual([
    0,
    isOn,
    isOn,
  ])
})
