// Failing table rows are named, which the lint rule does not recognize.
/* oxlint-disable vitest/valid-expect */
import { expect, test } from 'vitest'
import { isAccessKind, kindNames, secretPathsOf } from '#shared/definitions/kinds.ts'
import { registered } from '#shared/registry/registry.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import {
  secretFingerprint,
  isRedacted,
  isSealed,
  mapSecrets,
} from '#shared/definitions/secrets/secret-values.ts'

const HASH = 'ab'.repeat(32)

function issuesOf(kind: string, spec: unknown, name = 'one'): readonly string[] {
  const parsed = parseDefinition({ kind, name, spec })
  return parsed.ok ? [] : parsed.issues.map(({ path, message }) => `${path}: ${message}`)
}

test('a token needs a role and hash, and every field is validated', () => {
  expect(issuesOf('Token', { role: 'admin', hash: HASH })).toEqual([])
  const whole = {
    role: 'editor',
    hash: HASH,
    kinds: ['Api'],
    expiresAt: '2030-01-01T00:00:00Z',
    lastFour: 'a_-9',
    description: 'ci',
  }
  expect(issuesOf('Token', whole)).toEqual([])
  expect(issuesOf('Token', { role: 'node', hash: HASH, maxUses: 3 })).toEqual([])
  for (const [spec, path] of [
    [{ role: 'god', hash: HASH }, 'spec.role'],
    [{ role: 'admin' }, 'spec.hash'],
    [{ role: 'admin', hash: HASH.toUpperCase() }, 'spec.hash'],
    [{ role: 'admin', hash: HASH, kinds: ['Api'] }, 'spec.kinds'],
    [{ role: 'viewer', hash: HASH, maxUses: 1 }, 'spec.maxUses'],
    [{ role: 'admin', hash: HASH, expiresAt: 'tomorrow' }, 'spec.expiresAt'],
    [{ role: 'admin', hash: HASH, expiresAt: '2030-01-01T00:00:00+02:00' }, 'spec.expiresAt'],
    [{ role: 'admin', hash: HASH, secret: 'x' }, 'spec.secret'],
  ] as const) {
    const issues = issuesOf('Token', spec)
    expect(issues, path).toHaveLength(1)
    expect(issues[0]).toMatch(new RegExp(`^${path}: `))
  }
  expect(issuesOf('Token', { role: 'admin', hash: HASH }, 'bootstrap')).toEqual([
    'name: is reserved: choose another name',
  ])
})

test('a revocation names one token, certificate, node or gateway', () => {
  expect(issuesOf('Revocation', { token: 'bootstrap', reason: 'lost' })).toEqual([])
  expect(issuesOf('Revocation', { certificate: HASH })).toEqual([])
  expect(issuesOf('Revocation', {})).toHaveLength(1)
  expect(issuesOf('Revocation', { token: 'a', certificate: HASH })).toHaveLength(1)
})

test('a secret is text, or its sealed or redacted form', () => {
  for (const value of ['x', { sealed: `${'0'.repeat(16)}.AAAA` }, { redacted: '0'.repeat(32) }])
    expect(issuesOf('Secret', { value })).toEqual([])
})

test.each([
  ['too long', 'hunter2'.repeat(20_000)],
  ['a list', ['hunter2']],
  ['a member name', { hunter2: 1 }],
  ['a member value', { sealed: 'hunter2' }],
  ['further members', { redacted: '0'.repeat(32), hunter2: true }],
  ['a nested text', { plain: { text: 'hunter2' } }],
  ['no object of ours', { redacted: ['hunter2'] }],
  ['a number', 123_456],
  ['nothing', null],
])('an invalid secret is refused without quoting it: %s', (_, value) => {
  const issues = issuesOf('Secret', { value })
  expect(issues).toHaveLength(1)
  expect(issues[0]).toMatch(/^spec\.value(\.sealed)?: /)
  expect(issues[0]).not.toMatch(/hunter2|123/)
})

test('secrets are found by path, and nothing else is copied', () => {
  const paths = [['value'], ['more', '*', 'key']] as const
  const spec = { value: 'a', more: [{ key: 'b', id: 1 }, { id: 2 }], rest: { key: 'c' } }
  const seen: string[] = []
  const mapped = mapSecrets(spec, paths, (value, path) => {
    seen.push(`${path}=${String(value)}`)
    return `${String(value)}!`
  })
  expect(seen).toEqual(['spec.value=a', 'spec.more.0.key=b'])
  expect(mapped).toEqual({
    value: 'a!',
    more: [{ key: 'b!', id: 1 }, { id: 2 }],
    rest: { key: 'c' },
  })
  expect(spec.value).toBe('a')
  expect((mapped as typeof spec).rest).toBe(spec.rest)
  expect(mapSecrets(spec, paths, (value) => value)).toBe(spec)
  expect(mapSecrets('odd', paths, () => 'never')).toBe('odd')
})

test('a fingerprint distinguishes sealed values', () => {
  const one = { sealed: `${'0'.repeat(16)}.AAAA` }
  expect(secretFingerprint(one)).toMatch(/^[0-9a-f]{32}$/)
  expect(secretFingerprint({ sealed: `${'0'.repeat(16)}.AAAB` })).not.toBe(secretFingerprint(one))
  expect(isSealed(one)).toBe(true)
  expect(isRedacted({ redacted: secretFingerprint(one) })).toBe(true)
  expect([isSealed('x'), isSealed(null), isRedacted(one)]).toEqual([false, false, false])
})

test('kinds declare whether they grant access, and where their secrets are', () => {
  expect(kindNames().filter(isAccessKind)).toEqual(['Token', 'Revocation'])
  const ofExtensions = registered().extensions.flatMap(({ kinds = {} }) => Object.keys(kinds))
  const ofCore = kindNames().filter((kind) => !ofExtensions.includes(kind))
  expect(ofCore.filter((kind) => secretPathsOf(kind).length > 0)).toEqual([
    'Consumer',
    'Secret',
    'Certificate',
    'StagedChange',
  ])
})
