// Goal: applying an old or unchanged file never restores access that an operator has withdrawn. Method: commands against
// a real node.
// @module-tag slow
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { call } from '../conformance/api-client.ts'
import { SEAL_KEYS } from '../nodes/watched-node.ts'
import { CommandBench } from './command-bench.ts'
import type { Ran } from './terminal.ts'

let node: CommandBench

beforeAll(async () => {
  node = await CommandBench.open(SEAL_KEYS)
})
afterAll(() => node.close())
beforeEach(() => node.empty())

const raftway = (line: string, stdin = ''): Promise<Ran> => node.run(line, { stdin })
const eve = (spec: object): string => JSON.stringify({ kind: 'Consumer', name: 'eve', spec })
const key = (name: string, secret = name): object => ({ name, hash: hashApiKey(secret) })
const withKeys = (...keys: readonly object[]): string => eve({ credentials: { keys } })

async function storedSpec(): Promise<Record<string, unknown>> {
  return JSON.parse((await raftway('consumer get eve -o json')).out).spec
}

test('a disabled Consumer stays disabled unless a write contains `enabled`', async () => {
  const file = withKeys(key('phone'))
  await raftway('apply -f -', file)
  await raftway('consumer disable eve')
  expect((await raftway('diff -f -', file)).exit).toBe(0)
  expect((await raftway('apply -f -', file)).said).toContain('nothing to do')
  const spec = { roles: ['reader'] }
  await raftway('apply -f - --prune', eve(spec))
  expect(await storedSpec()).toMatchObject({ enabled: false, ...spec })
  await call(node.url, 'PUT /v1/consumers/eve', { json: { spec } })
  await call(node.url, 'PUT /v1/config', { json: { definitions: [JSON.parse(eve(spec))] } })
  expect(await storedSpec()).toMatchObject({ enabled: false })
  const enabled = eve({ enabled: true })
  expect((await raftway('apply -f -', enabled)).said).toContain('grants access to Consumer/eve')
  expect((await storedSpec())['enabled']).not.toBe(false)
  expect((await raftway('apply -f -', enabled)).said).toContain('nothing to do')
})

test('an export of an enabled Consumer does not undo the next disable', async () => {
  await raftway('apply -f -', eve({ enabled: true }))
  expect((await raftway('get all')).out).not.toContain('enabled')
  await raftway('consumer disable eve')
  await raftway('consumer enable eve')
  expect((await storedSpec())['enabled']).not.toBe(false)
  const { out: exported } = await raftway('get all')
  await raftway('consumer disable eve')
  await raftway('apply -f -', exported)
  expect(await storedSpec()).toMatchObject({ enabled: false })
})

test.each([
  ['a revoked key', 'key revoke eve phone', withKeys(key('phone'))],
  ['a revoked key under another name', 'key revoke eve phone', withKeys(key('tablet', 'phone'))],
  ['a rotated key', 'key rotate eve phone', withKeys(key('phone'))],
])('restoring %s requires --access', async (_, withdraw, file) => {
  await raftway('apply -f -', withKeys(key('phone')))
  expect((await raftway(withdraw)).exit).toBe(0)
  // The key would work as soon as the Consumer is enabled again.
  await raftway('consumer disable eve')
  const before = await storedSpec()
  for (const line of ['apply -f -', 'apply -f - --dry-run']) {
    const { exit, said } = await raftway(line, file)
    expect([exit, said]).toEqual([8, expect.stringMatching(/credentials\.keys\.0: .*--access/)])
  }
  expect(await storedSpec()).toEqual(before)
  expect((await raftway('apply -f - --access', file)).exit).toBe(0)
  expect((await storedSpec())['credentials']).toEqual(JSON.parse(file).spec.credentials)
})

test('restoring a revoked password requires --access', async () => {
  await raftway('consumer create eve')
  await raftway('consumer password set eve', 'correct horse\n')
  const { out: exported } = await raftway('get all')
  await raftway('consumer password set eve', 'battery staple\n')
  const { exit, said } = await raftway('apply -f -', exported)
  expect([exit, said]).toEqual([8, expect.stringContaining('credentials.basic.0')])
})

test('restoring an HMAC secret whose keyId is in use again requires --access', async () => {
  const signing = (secret: string): string =>
    eve({ credentials: { hmac: [{ keyId: 'ci', secret }] } })
  const file = signing('first-0123456789abcdef')
  await raftway('apply -f -', file)
  expect((await raftway('apply -f -', file)).exit).toBe(0)
  await raftway('consumer hmac revoke eve ci')
  await raftway('consumer hmac create eve --key-id ci')
  const { exit, said } = await raftway('apply -f -', file)
  expect([exit, said]).toEqual([8, expect.stringContaining('credentials.hmac.0')])
  expect((await raftway('apply -f -', signing('other-0123456789abcdef'))).exit).toBe(0)
})

test('a file may add a new key, and postpone an expiry, without --access', async () => {
  const until = (year: number): object => ({
    ...key('phone'),
    expiresAt: `${year}-01-01T00:00:00Z`,
  })
  await raftway('apply -f -', withKeys(until(2100)))
  await raftway('apply -f -', eve({ roles: ['reader'] }))
  expect((await raftway('apply -f -', withKeys(until(2200), key('tablet')))).exit).toBe(0)
})

test('repeating an import does not restore a revoked key', async () => {
  const rows = 'name,key\neve,0123456789abcdef0123456789\n'
  const line = 'consumer import -f - --keys plain'
  await raftway(line, rows)
  const [{ name }] = JSON.parse((await raftway('key list eve -o json')).out).items
  await raftway(`key revoke eve ${name}`)
  const { exit, said } = await raftway(line, rows)
  expect([exit, said]).toEqual([8, expect.stringContaining('--access')])
  expect((await storedSpec())['credentials'] ?? {}).toEqual({})
  expect((await raftway(`${line} --access`, rows)).exit).toBe(0)
  expect((await raftway('key list eve')).out).toContain(name)
})
