// Goal: the command line shows gateway groups, and warns about definitions that no gateway serves. Method: a real node and a real gateway.
// @module-tag slow
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { until } from '../kit/until.ts'
import { CommandBench } from './command-bench.ts'

let node: CommandBench
let gateway: RunningGateway

beforeAll(async () => {
  node = await CommandBench.open()
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const files = { dataDir: join(node.folder, 'gw'), records: { to: join(node.folder, 'log') } }
  gateway = await startGateway(
    { name: 'shop-1', group: 'shop', controlUrls: [node.url], workers: 1, ...ports, ...files },
    SILENT,
  )
  await until('the gateway', async () => /shop-1 .* yes/.test((await node.run('get gateways')).out))
})

afterAll(async () => {
  await gateway.stop()
  await node.close()
})

function api(name: string, more: object): object {
  const spec = { routes: [{ path: `/${name}` }], upstream: 'http://127.0.0.1:9', ...more }
  return { kind: 'Api', name, spec }
}

async function apply(options: string, ...definitions: readonly object[]) {
  const file = join(node.folder, 'definitions.yaml')
  await writeFile(file, definitions.map((each) => JSON.stringify(each)).join('\n---\n'))
  const { exit, said } = await node.run(`apply -f ${file} ${options}`)
  expect({ exit, said }).toMatchObject({ exit: 0 })
  return said.split('\n').filter((line) => line.startsWith('warning'))
}

test('only tokens of gateways have groups', async () => {
  const { said } = await node.run('token create --role gateway --name pods --groups shop,cart')
  expect(said).toContain(`gateway start --control ${node.url} --group shop --token-file`)
  expect((await node.run('token create --role gateway --name plain')).said).not.toContain('--group')
  const { out } = await node.run('token list')
  expect(out).toMatch(/^pods +gateway .* shop, cart$/m)
  expect(out).toMatch(/^plain +gateway .* default$/m)
  const refused = await node.run('token create --role editor --groups shop')
  expect(refused.said).toContain('is for gateways only')
})

test('gateways are listed with their group, and can be filtered by it', async () => {
  expect((await node.run('get gateways --group shop')).out).toMatch(/ GROUP .*\nshop-1 .* shop\n/)
  expect((await node.run('get gateways --group cart')).said).toContain(
    'the group cart has no gateway',
  )
  expect(JSON.parse((await node.run('get gateways --group cart -o json')).out)).toEqual({
    items: [],
  })
})

test.each(['--dry-run', '-o json'])(
  'apply %s warns about what no gateway serves',
  async (options) => {
    await node.empty()
    const upstream = { targets: [{ url: 'tcp://127.0.0.1:9' }] }
    const warnings = await apply(
      options,
      api('served', { groups: ['cart', 'shop'] }),
      api('everywhere', { groups: ['*'] }),
      api('inner', { internal: true }),
      api('typo', { groups: ['shpo'] }),
      api('plain', {}),
      { kind: 'Stream', name: 'db', spec: { groups: ['a', 'b'], port: 5432, upstream } },
    )
    expect(warnings).toEqual([
      expect.stringContaining('Api/typo is not served, because the group shpo has no gateway'),
      expect.stringContaining('Api/plain is not served, because the group default has no gateway'),
      expect.stringContaining('Stream/db is not served, because the groups a, b have no gateway'),
    ])
  },
)

test('apply limits the number of warnings', async () => {
  const many = Array.from({ length: 13 }, (_, at) => api(`many-${at}`, { groups: ['none'] }))
  const warnings = await apply('--dry-run', ...many)
  expect(warnings.slice(10)).toEqual(['warning: 3 more definitions are not served'])
})

test('tables show groups if a definition has them', async () => {
  await node.empty()
  await apply('-m plain', api('plain', {}))
  expect((await node.run('get apis')).out).not.toContain('GROUPS')
  await apply('-m both', api('both', { groups: ['shop', 'cart'] }))
  expect((await node.run('get apis')).out).toMatch(
    /^NAME +GROUPS .*\nboth +shop, cart .*\nplain +default /,
  )
})

test('access records have the group of the gateway', async () => {
  await (await fetch(`http://127.0.0.1:${gateway.httpPort}/unknown`)).text()
  const log = () => readFile(join(node.folder, 'log'), 'utf8')
  await expect.poll(log).toContain('"group":"shop"')
})

test('a key works in any group, and key create warns if the `groups` of its Consumer prevent that', async () => {
  await node.empty()
  const consumer = { kind: 'Consumer', name: 'ada', spec: { groups: ['cart'] } }
  const orders = api('orders', { groups: ['shop'], plugins: { 'key-auth': {} } })
  await apply('--wait', orders, consumer)
  expect((await node.run('key create ada --apis orders')).said).toContain(
    'warning: Consumer/ada cannot be used with the API "orders"',
  )
  await node.run('consumer plan create gold')
  for (const options of ['bob --groups shop', 'cy --plan gold', 'dee']) {
    const { out, said } = await node.run(`consumer create ${options} --with-key --wait`)
    const headers = { 'x-api-key': out.trim() }
    const response = await fetch(`http://127.0.0.1:${gateway.httpPort}/orders`, { headers })
    expect([said.includes('warning'), await response.text()]).toEqual([
      false,
      expect.stringContaining('UPSTREAM_UNREACHABLE'),
    ])
  }
})
