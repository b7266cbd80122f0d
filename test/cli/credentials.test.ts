// Goal: commands create passwords and signing secrets, print them once, and never take them as arguments. Method: run
// the commands in this process against a real node.
// @module-tag slow
import { spawn } from 'node:child_process'
import { argon2Sync, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parseArgon2Hash } from '#shared/definitions/consumers/argon2-hash.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { pathOf } from '../programs.ts'
import { needs } from '../skips/needs.ts'
import { CommandBench } from './command-bench.ts'
import type { Around, Ran } from './terminal.ts'

const read = readSealKeys(randomBytes(32).toString('base64'))
const sealKeys = read.ok ? read.keys : []

/** Runs a program on a terminal. */

let node: CommandBench

beforeAll(async () => {
  node = await CommandBench.open(sealKeys)
})

afterAll(() => node.close())

beforeEach(async () => {
  await raftway('delete consumer alice')
  await raftway('consumer create alice')
})

const raftway = (line: string, around?: Around): Promise<Ran> => node.run(line, around)

async function credentials(): Promise<NonNullable<ConsumerSpec['credentials']>> {
  const { out } = await raftway('consumer get alice -o json')
  return JSON.parse(out).spec.credentials ?? {}
}

/** Whether the stored hash of a user name matches a password. */
async function has(username: string, password: string): Promise<boolean> {
  const { basic } = await credentials()
  const text = basic?.find((each) => each.username === username)?.hash
  const hash = typeof text === 'string' ? parseArgon2Hash(text) : null
  if (hash === null) return false
  const { memoryKib: memory, passes, lanes: parallelism, salt: nonce, tag } = hash
  const costs = { memory, passes, parallelism, nonce, tagLength: tag.length }
  return argon2Sync('argon2id', { message: password, ...costs }).equals(tag)
}

describe('password', () => {
  test('is typed twice, and never printed', async () => {
    const { exit, out, said } = await raftway('consumer password set alice', {
      typed: ['correct horse', 'correct horse'],
    })
    expect([exit, out]).toEqual([0, ''])
    expect(said).toBe(`${node.announcement}\npassword of alice set`)
    expect(await has('alice', 'correct horse')).toBe(true)
    const other = await raftway('consumer password set alice', {
      typed: ['correct horse', 'corect horse'],
    })
    expect([other.exit, other.said]).toEqual([2, expect.stringContaining('differ')])
    expect(await has('alice', 'correct horse')).toBe(true)
  })

  test('is not echoed on a terminal, however fast it is typed', needs('script'), async () => {
    const line = `"${process.execPath}" bin/main.ts consumer password set alice --control ${node.url}`
    const child = spawn(pathOf('script'), ['-qec', line, '/dev/null'])
    let shown = ''
    let asked = 0
    child.stdout.on('data', (piece: Buffer) => {
      shown += piece.toString()
      for (const now = shown.split(': ').length - 1; asked < Math.min(now, 2); asked++) {
        child.stdin.write('correct horse\r')
      }
    })
    const [exit] = await once(child, 'close')
    // On a busy machine, a progress line appears and is erased.
    const kept = shown.replaceAll('\r\u001B[K', '').replaceAll(/waiting for http:[\d/.:]+/g, '')
    expect([exit, kept]).toEqual([0, 'Password: \r\nAgain: \r\npassword of alice set\r\n'])
    expect(await has('alice', 'correct horse')).toBe(true)
  })

  test('can be the only line of standard input', async () => {
    const line = 'consumer password set alice --username Alice'
    expect((await raftway(line, { stdin: 'pass: wörd \r\n' })).exit).toBe(0)
    expect(await has('Alice', 'pass: wörd ')).toBe(true)
    for (const stdin of ['', '\n', 'two words\nand a line\n']) {
      expect((await raftway(line, { stdin })).exit).toBe(2)
    }
    // The node reports the minimum password length.
    expect((await raftway(line, { stdin: 'short' })).said).toMatch(/at least \d+ characters/)
    expect(await has('Alice', 'pass: wörd ')).toBe(true)
  })

  test('is never an argument', async () => {
    expect((await raftway('consumer password set alice secret-word')).exit).toBe(2)
    expect((await raftway('consumer password set alice --password secret-word')).exit).toBe(2)
    expect((await credentials()).basic).toBeUndefined()
  })

  test('can be generated, is printed once, and can be revoked', async () => {
    const { out, said } = await raftway('consumer password set alice --generate --wait')
    expect(out).toMatch(/^[\w-]{24}\n$/)
    expect(said).toContain('password of alice: store it now')
    expect(await has('alice', out.trim())).toBe(true)
    const made = JSON.parse((await raftway('consumer password set alice --generate -o json')).out)
    expect(await has('alice', made.password)).toBe(true)
    expect((await raftway('consumer password revoke alice alice')).out).toBe(
      'password of alice revoked\n',
    )
    expect((await credentials()).basic ?? []).toEqual([])
    expect((await raftway('consumer password revoke alice alice')).exit).toBe(5)
  })
})

describe('hmac', () => {
  async function keyIds(): Promise<readonly string[]> {
    return ((await credentials()).hmac ?? []).map(({ keyId }) => keyId)
  }

  test('create prints only the secret on stdout, and its keyId on stderr; revoke removes it', async () => {
    const { out, said } = await raftway('consumer hmac create alice --key-id ci-1')
    expect(out).toMatch(/^[\w-]{43}\n$/)
    expect(said).toContain('secret for keyId ci-1: store it now')
    const made = JSON.parse((await raftway('consumer hmac create alice -o json')).out)
    expect(made.hmac.keyId).toMatch(/^rwh_/)
    expect(made.secret).toMatch(/^[\w-]{43}$/)
    expect(await keyIds()).toEqual(['ci-1', made.hmac.keyId])
    const { exit, out: gone } = await raftway('consumer hmac revoke alice ci-1')
    expect([exit, gone]).toEqual([0, 'secret ci-1 of alice revoked\n'])
    expect(await keyIds()).toEqual([made.hmac.keyId])
    expect((await raftway('consumer hmac revoke alice ci-1')).exit).toBe(5)
    expect((await raftway('consumer hmac create bob')).exit).toBe(5)
  })
})

describe('an export by a viewer', () => {
  const viewer = async (line: string, stdin = ''): Promise<Ran> =>
    raftway(line, { stdin, env: { RAFTWAY_TOKEN: token } })
  let token = ''

  beforeAll(async () => {
    token = (await raftway('token create --role viewer --name reader')).out.trim()
  })

  test('has no hashes, and applying it keeps the stored ones', async () => {
    await raftway('key create alice')
    await raftway('consumer password set alice', { stdin: 'correct horse\n' })
    const before = await credentials()
    const full = (await raftway('get all')).out
    const shown = (await viewer('get all')).out
    for (const hash of [before.keys?.[0]?.hash, before.basic?.[0]?.hash]) {
      expect(full).toContain(hash)
      expect(shown).not.toContain(hash)
    }
    const again = await raftway('apply -f -', { stdin: shown })
    expect([again.exit, again.said]).toEqual([0, expect.stringContaining('unchanged')])
    expect(again.said).not.toContain('grants access to')
    expect(await credentials()).toEqual(before)
    // A value that only one side shows is not a difference.
    expect((await viewer('diff -f -', full)).exit).toBe(0)
    expect((await viewer('diff -f -', shown)).exit).toBe(0)
    expect((await raftway('diff -f -', { stdin: shown })).exit).toBe(0)
    expect((await raftway('validate -f -', { stdin: shown })).exit).toBe(0)
  })
})
