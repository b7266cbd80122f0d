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

/** A team's API, as in a file. */
function apiOf(team: string, name: string, place: string): string {
  const [host, path = ''] = place.split('/')
  const spec = { hosts: [host], routes: [{ path: `/${path}` }], upstream: { targets: [TARGET] } }
  return `${JSON.stringify({ kind: 'Api', name, labels: { team }, spec })}\n`
}
const TARGET = { url: 'http://127.0.0.1:9001' }

test('a scoped token works as if the definitions of other teams did not exist', async () => {
  const payroll = apiOf('b', 'payroll', 'b.example')
  expect((await node.run('apply -f -', { stdin: payroll })).exit).toBe(0)
  const made = await node.run(
    'token create --name team-a --only-label team=a --hosts b.example/shop/,a.example',
  )
  expect(made.said).toContain('team-a (editor)')
  const team = (line: string, stdin = '') =>
    node.run(line, { stdin, env: { RAFTWAY_TOKEN: made.out.trim() } })
  expect((await node.run('token list')).out).toMatch(
    /team-a +editor +good .* with team=a on b\.example\/shop\/, a\.example/,
  )

  const [shop, cart] = [apiOf('a', 'shop', 'b.example/shop'), apiOf('a', 'cart', 'a.example')]
  expect((await team('apply -f - --prune', `${shop}---\n${cart}`)).said).toContain('2 created')
  const pruned = await team('apply -f - --prune', shop)
  expect(pruned.out).toBe('Api/shop unchanged\nApi/cart deleted\n')
  expect((await team('get all')).said).toMatch(/^1 definition at revision/)
  expect((await team('get apis')).out).not.toContain('payroll')
  expect((await team('get api payroll')).exit).toBe(5)

  for (const [line, stdin] of [
    ['apply -f -', payroll],
    ['apply -f -', apiOf('a', 'payroll', 'a.example')],
    ['apply -f -', apiOf('a', 'other', 'b.example')],
    ['delete api payroll', ''],
    ['revert --to 1', ''],
    ['get all -w', ''],
  ] as const) {
    const refused = await team(line, stdin)
    expect([line, refused.exit]).toEqual([line, 7])
  }
  const both = await team('apply -f -', `${shop}---\n${payroll}`)
  expect(both.said).toMatch(/^ {2}<stdin>:\d+:\d+: exists without the label team=a/m)
  const explained = await team('explain GET http://b.example/')
  expect([explained.exit, explained.out]).toEqual([5, expect.stringContaining('may not see')])
  expect(explained.out).not.toContain('payroll')
  expect((await node.run('get api payroll -o json')).out).toContain('"team": "b"')
})

test('a token with --targets applies only definitions that connect to them', async () => {
  const made = await node.run('token create --role editor --name near --targets a.test,10.1.0.0/16')
  expect((await node.run('token list')).out).toMatch(/near +editor .* to a\.test, 10\.1\.0\.0\/16/)
  const apply = (url: string) => {
    const stdin = JSON.stringify({ kind: 'Upstream', name: 'near', spec: { targets: [{ url }] } })
    return node.run('apply -f -', { stdin, env: { RAFTWAY_TOKEN: made.out.trim() } })
  }
  expect((await apply('http://10.1.0.7:9000')).exit).toBe(0)
  const { exit, said } = await apply('https://b.test')
  expect([exit, said]).toEqual([7, expect.stringContaining('connects to b.test:443')])
})

test('a token with --targets may use only the Unix sockets that it lists', async () => {
  const listed = 'localhost,0.0.0.0/0,unix:/run/a/,unix:/run/one.sock'
  const made = await node.run(`token create --role editor --name sockets --targets ${listed}`)
  for (const [url, exit] of [
    ['unix:/run/a/app.sock', 0],
    ['unix:///run/one.sock', 0],
    ['unix:/run/ab/app.sock', 7],
    ['unix:/run/one.sock2', 7],
    ['unix:/run/a/../b/app.sock', 8],
  ] as const) {
    const stdin = JSON.stringify({ kind: 'Upstream', name: 'local', spec: { targets: [{ url }] } })
    const applied = await node.run('apply -f -', { stdin, env: { RAFTWAY_TOKEN: made.out.trim() } })
    expect([url, applied.exit]).toEqual([url, exit])
  }
})

test('labels and hosts of a token are validated before it is created', async () => {
  for (const [line, exit, said] of [
    ['--role editor --hosts b.example', 2, '--only-label'],
    ['--role viewer --targets a.test', 8, 'editors only'],
    ['--role editor --targets a.test/path', 8, 'or a network'],
    ['--only-label team', 2, 'KEY=VALUE'],
    ['--name x', 2, '--role is required'],
    ['--role admin --only-label team=a', 8, 'editors and viewers'],
    ['--role viewer --only-label team=a --hosts b.example', 8, 'editors only'],
    ['--only-label team=a --hosts https://b.example/', 8, 'no scheme'],
    ['--only-label team=a --hosts b.example/a%2Fb', 8, 'escapes'],
    ['--only-label team=a --hosts b.example/a/../b', 8, 'plain path'],
  ] as const) {
    const refused = await node.run(`token create ${line}`)
    expect([line, refused.exit]).toEqual([line, exit])
    expect(refused.said).toContain(said)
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
