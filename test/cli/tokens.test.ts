// Goal: a new gateway token reports which gateways it admits, and a revocation names those it disconnects.
// @module-tag slow
import { afterAll, beforeAll, expect, test } from 'vitest'
import { call, TestWatch } from '../conformance/api-client.ts'
import { CommandBench } from './command-bench.ts'

let node: CommandBench
beforeAll(async () => {
  node = await CommandBench.open()
})
afterAll(() => node.close())

async function made(line: string): Promise<Readonly<Record<string, string>>> {
  const { out, said } = await node.run(`token create --role gateway ${line}`)
  expect(said).toContain('store it now')
  return { authorization: `Bearer ${out.trim()}` }
}

test('a gateway token admits the gateways it names, or the first one that joins', async () => {
  const edge = await made('--name edge --names edge-*,gw9')
  const first = await made('--name first')
  const status = async (name: string, headers: Readonly<Record<string, string>>) =>
    (await call(node.url, `HEAD /v1/watch?gateway=${name}`, { headers })).status
  for (const name of ['edge-1', 'edge-2', 'gw9']) expect(await status(name, edge)).toBe(200)
  expect(await status('gw1', edge)).toBe(403)
  const list = async () => (await node.run('token list')).out
  expect(await list()).toMatch(/edge +gateway +good .* edge-\*, gw9/)
  expect(await list()).toMatch(/first +gateway +good .* the next gateway that joins/)
  expect(await status('gw1', first)).toBe(200)
  expect(await status('gw2', first)).toBe(403)
  expect(await list()).toMatch(/first +gateway +good .* gw1/)
})

test('the token list shows the last characters of each secret', async () => {
  const secret = (await made('--name tail'))['authorization']?.split('.')[1] ?? 'none'
  const [head = '', ...rows] = (await node.run('token list')).out.split('\n')
  const at = head.indexOf('LAST FOUR')
  expect(at).toBeGreaterThan(0)
  const row = rows.find((each) => each.startsWith('tail ')) ?? ''
  expect(row.slice(at, at + 4)).toBe(secret.slice(-4))
})

test('names are only for gateway and node tokens', async () => {
  const { exit, said } = await node.run('token create --role viewer --names gw1')
  expect(exit).toBe(8)
  expect(said).toContain('is for nodes and gateways only')
})

test('a revocation names the gateways it disconnects, in the dry run and afterwards', async () => {
  const headers = await made('--name fleet --names fleet-*')
  const other = await made('--name moved --names fleet-2')
  const watches = [
    await TestWatch.open(node.url, '?gateway=fleet-1', headers),
    await TestWatch.open(node.url, '?gateway=fleet-3', headers),
    // This gateway has switched to another token, so it continues.
    await TestWatch.open(node.url, '?gateway=fleet-2', other),
  ]
  const dry = await node.run('token revoke fleet --dry-run')
  expect(dry.out).toBe('token fleet would be revoked\nwould cut off: fleet-1, fleet-3\n')
  expect(watches.some((watch) => watch.isOver)).toBe(false)
  const json = await node.run('token revoke fleet -o json')
  expect(JSON.parse(json.out)).toMatchObject({
    kind: 'Revocation',
    gateways: ['fleet-1', 'fleet-3'],
  })
  await Promise.all(watches.slice(0, 2).map((watch) => watch.ended()))
  expect(watches[2]?.isOver).toBe(false)
  watches[2]?.close()
})

test('a revocation also names an absent gateway if only that token admits it', async () => {
  const headers = await made('--name away')
  const watch = await TestWatch.open(node.url, '?gateway=gw-away', headers)
  watch.close()
  const { out, said } = await node.run('token revoke away')
  expect(out).toBe('token away revoked\ncut off: gw-away\n')
  expect(said).toContain('keep serving')
  expect((await node.run('token revoke never-made')).exit).toBe(5)
  expect((await node.run('token revoke bootstrap --dry-run')).out).not.toContain('cut off')
})

/** An API, as in a file. */
function apiOf(name: string, place: string, team?: string): string {
  const [host, path = ''] = place.split('/')
  const spec = { hosts: [host], routes: [{ path: `/${path}` }], upstream: 'http://127.0.0.1:9001' }
  return `${JSON.stringify({ kind: 'Api', name, team, spec })}\n`
}

/** Returns a function that runs commands with a token of the new Team. */
async function addTeam(name: string, lists: object) {
  const spec = { groups: ['default'], targets: ['127.0.0.1'], ...lists }
  await node.run('apply -f -', { stdin: JSON.stringify({ kind: 'Team', name, spec }) })
  const made = await node.run(`token create --role editor --name team-${name} --team ${name}`)
  expect([made.exit, made.said]).toEqual([0, expect.not.stringContaining('covers all teams')])
  return (line: string, stdin = '') =>
    node.run(line, { stdin, env: { RAFTWAY_TOKEN: made.out.trim() } })
}

test('the token of a team works as if the definitions of other teams did not exist', async () => {
  const payroll = apiOf('payroll', 'b.example')
  expect((await node.run('apply -f -', { stdin: payroll })).exit).toBe(0)
  const team = await addTeam('a', { hosts: ['b.example/shop/', 'a.example'] })
  expect((await node.run('token list')).out).toMatch(/team-a +editor +good .* team a/)

  const [shop, cart] = [apiOf('shop', 'b.example/shop'), apiOf('cart', 'a.example', 'a')]
  const files = `${shop}---\n${cart}`
  expect((await team('apply -f - --prune', files)).said).toContain('2 created')
  expect((await team('apply -f - --prune', files)).said).toContain('nothing to do')
  expect(await team('diff -f - --prune', files)).toMatchObject({ exit: 0, out: '' })
  expect((await team('apply -f - --prune', shop)).out).toBe(
    'Api/shop unchanged\nApi/cart deleted\n',
  )
  expect((await team('apply -f -', (await team('get all')).out)).said).toContain('nothing to do')
  expect((await team('get apis')).out).not.toContain('payroll')
  expect((await team('get api payroll')).exit).toBe(5)

  for (const [line, stdin, exit] of [
    ['apply -f -', payroll, 7],
    ['apply -f -', apiOf('payroll', 'a.example', 'a'), 7],
    ['apply -f -', apiOf('shop', 'a.example', 'default'), 7],
    ['apply -f -', apiOf('other', 'b.example'), 8],
    ['delete api payroll', '', 7],
    ['revert --to 1', '', 7],
    ['get all -w', '', 7],
  ] as const)
    expect([line, stdin, (await team(line, stdin)).exit]).toEqual([line, stdin, exit])
  const both = await team('apply -f -', `${shop}---\n${payroll}`)
  expect(both.said).toMatch(/^ {2}<stdin>:\d+:\d+: belongs to another team/m)
  const explained = await team('explain GET http://b.example/')
  expect([explained.exit, explained.out]).toEqual([5, expect.stringContaining('may not see')])
  expect(explained.out).not.toContain('payroll')
})

test('for an admin, a file without `team` keeps the owner, and --team selects what is listed and pruned', async () => {
  await addTeam('c', { hosts: ['c.example'] })
  const run = (line: string, ...files: string[]) => node.run(line, { stdin: files.join('---\n') })
  const [one, two] = [apiOf('one', 'c.example/1', 'c'), apiOf('two', 'c.example/2', 'c')]
  expect((await run('apply -f -', one, two, apiOf('three', 'd.example'))).exit).toBe(0)
  const plain = apiOf('one', 'c.example/1')
  expect(await run('diff -f -', plain)).toMatchObject({ exit: 0, out: '' })
  expect((await run('diff -f -', apiOf('one', 'c.example/1', 'default'))).out).toMatch(
    /^-.*team: c/m,
  )
  expect((await run('apply -f - --prune --team c', plain)).out).toBe(
    'Api/one unchanged\nApi/two deleted\n',
  )
  expect((await run('apply -f -', apiOf('one', 'c.example/new'))).out).toBe('Api/one changed\n')
  expect((await run('get apis --team c')).out).toMatch(/^NAME.*\none .*\n$/)
  expect((await run('apply -f -', apiOf('one', 'c.example/new', 'default'))).out).toBe(
    'Api/one changed\n',
  )
  expect((await run('get apis --team default')).out).toMatch(/^one .*^three /ms)
})

test('a Team may use only the Unix sockets that it lists', async () => {
  const targets = ['localhost', '0.0.0.0/0', 'unix:/run/a/', 'unix:/run/one.sock']
  const team = await addTeam('sockets', { targets })
  for (const [url, said] of [
    ['unix:/run/a/app.sock', '1 created'],
    ['unix:///run/one.sock', '1 changed'],
    ['unix:/run/ab/app.sock', '`targets`'],
    ['unix:/run/one.sock2', '`targets`'],
    ['unix:/run/a/../b/app.sock', 'spec.targets.0.url'],
  ] as const) {
    const stdin = JSON.stringify({ kind: 'Upstream', name: 'local', spec: { targets: [{ url }] } })
    expect((await team('apply -f -', stdin)).said).toContain(said)
  }
})

test('the team of a token, and the lists of a Team, are validated', async () => {
  for (const [line, exit, said] of [
    ['--name x', 2, '--role is required'],
    ['--role admin --team default', 8, 'editors and viewers'],
    ['--role editor --team nobody', 8, 'no such Team'],
    ['--role editor', 0, 'covers all teams'],
  ] as const)
    expect(await node.run(`token create ${line}`)).toMatchObject({
      exit,
      said: expect.stringContaining(said),
    })
  for (const [spec, said] of [
    [{ targets: ['a.test/path'] }, 'or a network'],
    [{ hosts: ['https://b.example/'] }, 'no scheme'],
    [{ hosts: ['b.example/a%2Fb'] }, 'escapes'],
    [{ hosts: ['b.example/a/../b'] }, 'plain path'],
  ] as const) {
    const stdin = JSON.stringify({ kind: 'Team', name: 'odd', spec })
    expect(await node.run('apply -f -', { stdin })).toMatchObject({
      exit: 8,
      said: expect.stringContaining(said),
    })
  }
})

test('the last admin token cannot be revoked', async () => {
  const { out } = await node.run('token create --role admin --name only')
  const env = { RAFTWAY_TOKEN: out.trim() }
  expect((await node.run('token revoke bootstrap', { env })).exit).toBe(0)
  const refused = await node.run('token revoke only', { env })
  expect([refused.exit, refused.said]).toEqual([4, expect.stringContaining('--role admin')])
  await node.run('token create --role admin --name other', { env })
  expect((await node.run('token revoke only', { env })).exit).toBe(0)
})
