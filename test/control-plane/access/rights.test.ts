// The rule does not know that failing rows print their input.
/* oxlint-disable vitest/valid-expect */
import { expect, test } from 'vitest'
import { mayRead, missingRight } from '#control-plane/access/rights.ts'
import type { RequiredRight, Right } from '#shared/api/contract.ts'
import { ROLES, type Role } from '#shared/definitions/consumers/access.ts'
import { kindNames } from '#shared/definitions/kinds.ts'

/** The table of rights, written a second time by hand. */
const TABLE: Readonly<Record<Right, readonly Role[]>> = {
  discover: ['admin', 'editor', 'viewer', 'gateway', 'node'],
  metrics: ['admin', 'editor', 'viewer'],
  read: ['admin', 'editor', 'viewer'],
  observe: ['admin', 'editor', 'viewer'],
  watch: ['admin', 'editor', 'viewer', 'gateway'],
  follow: ['admin', 'gateway'],
  report: ['admin', 'gateway'],
  relay: ['admin'],
  enrol: ['gateway'],
  write: ['admin', 'editor'],
  replace: ['admin', 'editor'],
  rollback: ['admin', 'editor'],
  operate: ['admin'],
}

function needOf(right: Right): RequiredRight {
  return right === 'follow' || right === 'report' ? { right, gateway: 'gw1' } : { right }
}

test('each role has exactly the rights in the table', () => {
  for (const [right, allowed] of Object.entries(TABLE) as [Right, readonly Role[]][]) {
    for (const role of ROLES) {
      const missing = missingRight({ role, kinds: null }, needOf(right))
      expect(missing === null, `${role} ${right}`).toBe(allowed.includes(role))
      expect(missing ?? role, 'who is refused is told as what').toContain(role)
    }
  }
  for (const role of ROLES) expect(missingRight({ role, kinds: null }, 'open')).toBeNull()
})

test('only an admin writes Teams, tokens and revocations', () => {
  for (const kind of kindNames()) {
    const isAccess = ['Team', 'Token', 'Revocation'].includes(kind)
    const need = { right: 'write', kind } as const
    if (
      [
        'Purge',
        'Rollout',
        'StagedChange',
        'AcmeAccount',
        'AcmeOrder',
        'MeshAuthority',
        'SigningKeySet',
        'TokenIssuer',
      ].includes(kind)
    )
      continue
    expect(missingRight({ role: 'admin', kinds: null }, need)).toBeNull()
    const editor = missingRight({ role: 'editor', kinds: null }, need)
    expect(editor === null, kind).toBe(!isAccess)
    // Listing the kind in the token does not help.
    const named = missingRight({ role: 'editor', kinds: [kind] }, need)
    expect(named === null, kind).toBe(!isAccess)
  }
})

test('kinds limit what an editor may write and what a viewer may read', () => {
  const editor = { role: 'editor', kinds: ['Api'] } as const
  expect(missingRight(editor, { right: 'write', kind: 'Api' })).toBeNull()
  expect(missingRight(editor, { right: 'write', kind: 'Upstream' })).toContain('no Upstream')
  expect(missingRight(editor, { right: 'replace' })).not.toBeNull()
  expect(missingRight(editor, { right: 'read', kind: 'Upstream' })).toBeNull()
  expect(missingRight(editor, { right: 'watch' })).toBeNull()
  const viewer = { role: 'viewer', kinds: ['Api'] } as const
  expect(mayRead(viewer, 'Api')).toBe(true)
  expect(mayRead(viewer, 'Upstream')).toBe(false)
  expect(missingRight(viewer, { right: 'read' })).toBeNull()
  expect(missingRight(viewer, { right: 'watch' })).not.toBeNull()
  expect(missingRight(viewer, { right: 'write', kind: 'Api' })).not.toBeNull()
})
