// Goal: the command tree stays small, and what users know from kubectl works. Method: the commands against a real node and gateway.
// @module-tag slow
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { listSubcommands, loadCommands } from '#cli/parse/command-tree.ts'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { until } from '../kit/until.ts'
import { CommandBench } from './command-bench.ts'

const FILES = `
kind: Upstream
name: pets
spec: { targets: [{ url: 'http://127.0.0.1:1' }] }
---
kind: Api
name: shop
labels: { team: a }
spec: { routes: [{ path: /shop }], upstream: pets }
---
kind: Api
name: cart
spec: { routes: [{ path: /cart }], upstream: 'http://127.0.0.1:2', groups: [nowhere] }
`

let node: CommandBench
let gateway: RunningGateway
const out = async (line: string): Promise<string> => (await node.run(line)).out

beforeAll(async () => {
  node = await CommandBench.open()
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const own = { name: 'gw1', labels: { zone: 'a' }, dataDir: join(node.folder, 'gw') }
  gateway = await startGateway({ ...own, ...ports, controlUrls: [node.url], workers: 1 }, SILENT)
  await until('the gateway', async () => /gw1 .* yes/.test(await out('get gateways')))
})

beforeEach(async () => {
  await node.empty()
  const { exit, said } = await node.run('apply -f - --wait -m first', { stdin: FILES })
  if (exit !== 0) throw new Error(said)
})

afterAll(async () => {
  await gateway.stop()
  await node.close()
})

test('there are no other top-level commands', async () => {
  expect(
    listSubcommands({ commands: await loadCommands() }, '')
      .toSorted()
      .join(' '),
  ).toBe(
    'apply backup cache cluster completion consumer context controller delete describe dev diff doctor edit explain gateway get ' +
      'history import init key login proxy revert rollout schema server sidecar test token traffic validate version',
  )
})

test('only --help-all shows the options for tuning, and each of them exists', async () => {
  for (const { path, options, tuning = [] } of await loadCommands()) {
    expect(tuning.filter((name) => !(name in options))).toEqual([])
    if (tuning.length === 0) continue
    const [short, all] = [await out(`${path} --help`), await out(`${path} --help-all`)]
    for (const name of Object.keys(options)) {
      const row = new RegExp(`^ +(-\\w, )?--${name}\\s`, 'm')
      expect([name, row.test(short), row.test(all)]).toEqual([name, !tuning.includes(name), true])
    }
  }
})

test.for([
  ['get api/shop -o name', /^Api\/shop\n$/],
  ['get apis -l team=a -o name', /^Api\/shop\n$/],
  ['get all --kinds Upstream -o name', /^Upstream\/pets\n$/],
  ['get -o name gateway/gw1', /^gateway\/gw1\n$/],
  ['get gateways -l zone=b -o name', /^$/],
  ['get apis -o wide', /LABELS +REVISION\n.*\nshop .* team=a /],
  ['get all -o table', /\nUpstream\/pets /],
  ['history api/shop', / first\n/],
  ['schema', /^(?![^]*(Rollout|StagedChange))[^]*Consumer/],
] as const)('%s', async ([line, expected]) => {
  expect(await node.run(line)).toMatchObject({ exit: 0, out: expect.stringMatching(expected) })
})

test.for([
  ['get gatewys', 2, 'did you mean "gateways"?'],
  ['get gateway nobody', 5, 'nothing is named "nobody"'],
  ['get apis --group a', 2, '--group does not apply to "get apis"'],
  ['get services -l a=b', 2, '--label does not apply to "get services"'],
  ['describe api', 2, 'specify a name, as in api/NAME'],
  ['delete api', 2, 'specify a name, as in api/NAME'],
  ['revert 1 --to 1', 2, 'specify either'],
  ['revert 1 --access', 2, 'need --to'],
  ['rollback 1', 2, 'did you mean "revert --to REVISION"?'],
  ['stats', 2, 'did you mean "traffic stats"?'],
  ['cluster rotate', 2, 'specify a subcommand of "cluster rotate": seal-key, '],
  ['gateway confrim', 2, 'did you mean "gateway confirm"?'],
  ['gateway start --drain-ms 90000', 2, 'did you mean "--drain 1m30s"?'],
  ['delete api shop --timeout 30', 2, 'a duration such as 30ms or 30s'],
  ['apply -f - --to redis://127.0.0.1:1/x', 2, 'add --prune'],
  ['apply -f - --to redis://127.0.0.1:1/x --prune -l a=b', 2, '--label needs a cluster'],
  ['apply -f - --force', 2, '--force needs --to'],
] as const)('%s is refused', async ([line, exit, text]) => {
  expect(await node.run(line)).toMatchObject({ exit, said: expect.stringContaining(text) })
})

test('several definitions are deleted together, or not at all', async () => {
  expect((await node.run('delete api/cart upstream/pets')).exit).not.toBe(0)
  expect((await node.run('delete api cart missing')).exit).toBe(5)
  expect((await node.run('delete -f - --dry-run', { stdin: FILES })).out).toContain('(dry run)')
  expect(await out('get apis -o name')).toBe('Api/cart\nApi/shop\n')
  expect((await node.run('delete -f -', { stdin: FILES })).out).toContain('Upstream/pets deleted\n')
  expect(await out('get all')).toBe('')
})

test('describe shows who serves an API, why its target fails, and its last changes', async () => {
  expect((await fetch(`http://127.0.0.1:${gateway.httpPort}/shop`)).status).toBe(502)
  await expect
    .poll(() => out('describe api/shop'))
    .toMatch(/Targets:\n.*\n +Upstream\/pets .* refused/)
  expect(await out('describe api shop')).toMatch(
    /^kind: Api\n[^]*Problems:\n +error TARGET_FAILING: .* pets .* refused[^]*Gateways:\n +1 of 1 have [^]*Last changes:\n.*\n.* first\n/,
  )
  const cart = await out('describe api cart')
  expect(cart).toContain('no gateway runs in the group nowhere')
  expect(cart).not.toContain('Upstream/pets  ')
  expect(JSON.parse(await out('describe upstream pets -o json'))).toMatchObject({
    definition: { name: 'pets' },
    targets: { items: [{ url: 'http://127.0.0.1:1' }] },
  })
})

test.for([
  ['get apis -l team=a -w', /^NAME.*\nshop .*\n\S+ \d+ - Api\/shop\n$/],
  ['get gateways -w', /\ngw1 .*\n\nNAME.*\ngw1 .*\n$/],
] as const)('%s prints the current state, and then what changes', async ([line, expected]) => {
  const stop = new AbortController()
  let text = ''
  const watching = node.run(line, { stop: stop.signal, onOut: (more) => (text += more) })
  await until(() => text)
  await node.run('delete api cart shop')
  await expect.poll(() => text).toMatch(expected)
  stop.abort()
  expect((await watching).exit).toBe(0)
})

test('get takes several kinds', async () => {
  expect(await out('get upstreams,plans -o name')).toBe(await out('get upstreams -o name'))
  expect((await out('get apis,upstreams -o name')).trim().split('\n')).toHaveLength(3)
})

test('apply --wait fails again while a gateway rejects the definition', async () => {
  const stdin = 'kind: Api\nname: lost\nspec: { routes: [{ path: /lost }], upstream: app }'
  for (const change of ['created', 'unchanged']) {
    const { exit, said } = await node.run('apply -f - --wait', { stdin })
    expect(said).toMatch(new RegExp(`${change}[^]*quarantined Api/lost`))
    expect(exit).toBe(6)
  }
  expect((await node.run('apply -f - --wait --timeout 30', { stdin })).exit).toBe(2)
})
