/**
 * Goal: a Secret is decrypted correctly or not at all, and definitions that need a missing one are reported. Method:
 * definitions as a gateway gets them, sealed with test keys.
 */
import '#test/kit/test-plugins.ts'
import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { Secrets } from '#gateway/callers/secrets/secrets.ts'
import { readSealKeys, sealSecret, type SealKeys } from '#shared/definitions/secrets/seal.ts'
import { parseChange } from '#gateway/base/definition-text.ts'

const KEYS = newKeys()
const OTHERS = newKeys()

test('a sealed Secret can be read, replaced and deleted, and its version changes each time', () => {
  const secrets = new Secrets(KEYS)
  expect(secrets.get('one')).toBeNull()
  const versions = new Set([secrets.version])
  expect(secrets.adopt(parseChange([secret('one', sealed('one', 'first'))]))).toEqual([])
  expect(secrets.get('one')).toBe('first')
  versions.add(secrets.version)
  secrets.adopt(parseChange([secret('one', sealed('one', 'second'))]))
  expect(secrets.get('one')).toBe('second')
  versions.add(secrets.version)
  secrets.adopt(parseChange([], [{ kind: 'Secret', name: 'one' }]))
  expect(secrets.get('one')).toBeNull()
  versions.add(secrets.version)
  expect(versions.size).toBe(4)
})

test('a directory of definitions may contain a plain Secret', () => {
  const secrets = new Secrets([])
  expect(secrets.adopt(parseChange([secret('one', 'plain')]))).toEqual([])
  expect(secrets.get('one')).toBe('plain')
})

test.each([
  ['another key', sealed('one', 'x', OTHERS), /which --seal-key does not have/],
  ['another name', sealed('two', 'x'), /damaged/],
  ['a redacted value', { redacted: '0'.repeat(32) }, /redacted/],
])(
  'what was sealed for %s is quarantined, and the form before is not used',
  (_what, value, why) => {
    const secrets = new Secrets(KEYS)
    secrets.adopt(parseChange([secret('one', sealed('one', 'before'))]))
    const quarantined = secrets.adopt(parseChange([secret('one', value)]))
    expect(quarantined).toEqual([
      { kind: 'Secret', name: 'one', reason: expect.stringMatching(why) as string },
    ])
    expect(secrets.get('one')).toBeNull()
    expect(secrets.adopt(parseChange([secret('one', sealed('one', 'after'))]))).toEqual([])
    expect(secrets.get('one')).toBe('after')
  },
)

test('an API whose plugins need a missing Secret is quarantined', () => {
  const secrets = new Secrets(KEYS)
  const needy = api('needy', { 'test-token': { keys: [{ secret: 'a' }, { secret: 'b' }] } })
  const needs = (name: string): unknown[] => [
    { kind: 'Api', name: 'needy', reason: expect.stringContaining(`"${name}"`) as string },
  ]
  expect(secrets.adopt(parseChange([needy, api('other', {})]))).toEqual(needs('a'))
  expect(secrets.adopt(parseChange([secret('a', sealed('a', 'x'))]))).toEqual(needs('b'))
  expect(secrets.adopt(parseChange([secret('b', sealed('b', 'x'))]))).toEqual([])
  expect(secrets.adopt(parseChange([], [{ kind: 'Secret', name: 'a' }]))).toEqual(needs('a'))
  expect(secrets.adopt(parseChange([api('needy', {})]))).toEqual([])
  expect(secrets.adopt(parseChange([needy]))).toEqual(needs('a'))
  expect(secrets.adopt(parseChange([], [{ kind: 'Api', name: 'needy' }]))).toEqual([])
})

test('a Secret is returned only for its hosts, and APIs that send it elsewhere are quarantined', () => {
  const secrets = new Secrets(KEYS)
  const bound = (hosts: readonly string[]): string =>
    JSON.stringify({ kind: 'Secret', name: 'a', spec: { value: 'x', hosts } })
  const options = {
    url: 'https://id.example.com/ask',
    clientId: 'c',
    clientSecret: { secret: 'a' },
  }
  const needy = api('needy', { 'test-token': options })
  expect(secrets.adopt(parseChange([needy, bound(['id.example.com'])]))).toEqual([])
  expect(secrets.getFor('a', options.url)).toBe('x')
  expect(secrets.getFor('a', 'https://evil.test/')).toBeNull()
  const reason = expect.stringContaining('do not include id.example.com') as string
  expect(secrets.adopt(parseChange([bound([])]))).toEqual([{ kind: 'Api', name: 'needy', reason }])
  expect(secrets.getFor('a', options.url)).toBeNull()
  expect(secrets.get('a')).toBe('x')
  expect(secrets.getFor('gone', options.url)).toBeNull()
})

test('an API whose headers need a Secret is quarantined if there is none, or its target may not get it', () => {
  const secrets = new Secrets(KEYS)
  const headers = { request: { set: { 'X-Key': '{{secret.a}}' } } }
  const upstream = { targets: [{ url: 'http://10.0.0.7:9000' }] }
  const routes = [{ path: '/' }]
  const needy = {
    kind: 'Api',
    name: 'needy',
    spec: { routes, upstream, plugins: { 'test-headers': headers } },
  }
  const reasons = (...puts: string[]): unknown[] =>
    secrets.adopt(parseChange(puts)).map(({ reason }) => reason)
  expect(reasons(JSON.stringify(needy))).toEqual([
    expect.stringContaining('"a", which does not exist'),
  ])
  const value = sealed('a', 'x')
  const secretFor = (...hosts: string[]): string =>
    JSON.stringify({ kind: 'Secret', name: 'a', spec: { value, hosts } })
  expect(reasons(secretFor('10.0.0.7'))).toEqual([
    expect.stringContaining('do not include http://10.0.0.7:9000'),
  ])
  expect(reasons(secretFor('http://10.0.0.7:9000'))).toEqual([])
  const elsewhere = { ...needy.spec, routes: [{ path: '/', upstream: 'other' }] }
  secrets.adopt(parseChange([JSON.stringify({ ...needy, spec: elsewhere })]))
  expect(reasons(secretFor('10.0.0.7'))).toEqual([])
})

test('a claim named `secret` is not a Secret', () => {
  const text = api('shop', { 'test-token': { claims: { secret: 'yes' } } })
  expect(new Secrets(KEYS).adopt(parseChange([text]))).toEqual([])
})

test('a route may need a Secret too', () => {
  const secrets = new Secrets(KEYS)
  const text = api('shop', undefined, { 'test-token': { keys: [{ secret: 'a' }] } })
  expect(secrets.adopt(parseChange([text]))).toHaveLength(1)
})

function newKeys(): SealKeys {
  const read = readSealKeys(randomBytes(32).toString('base64'))
  if (!read.ok) throw new Error(read.message)
  return read.keys
}

function sealed(name: string, value: string, [key]: SealKeys = KEYS): object {
  if (key === undefined) throw new Error('no key')
  return { sealed: sealSecret(key, { kind: 'Secret', name, path: 'spec.value' }, value) }
}

function secret(name: string, value: unknown): string {
  return JSON.stringify({ kind: 'Secret', name, spec: { value } })
}

function api(name: string, plugins: unknown, ofRoute?: unknown): string {
  const routes = [{ path: '/', plugins: ofRoute }]
  return JSON.stringify({ kind: 'Api', name, spec: { plugins, routes, upstream: 'x' } })
}
