import { hash } from 'node:crypto'
import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { StoredChange } from '../ports.ts'

/** A credential of a Consumer. No two Consumers may have the same one. */
export type Credential = {
  /** A 96-bit digest as 12 characters of one byte. Equal credentials have equal digests. */
  readonly digest: string
  /** Path in the definition. */
  readonly path: string
  /** The kind of credential, for messages. */
  readonly what: string
}

/** Length of a digest in characters, one byte each. */
export const DIGEST_CHARS = 12

/** All credentials of a Consumer, in the order of the definition. Empty for other kinds. */
export function listCredentials(definition: Definition | DefinitionInput | null): Credential[] {
  if (definition?.kind !== 'Consumer' || definition.spec.credentials === undefined) return []
  const { keys, basic, hmac, certificates, subjects } = definition.spec.credentials
  const found: Credential[] = []
  const add = (digest: string, place: string, what: string): void => {
    found.push({ digest, path: `spec.credentials.${place}`, what })
  }
  for (const [at, { hash }] of (keys ?? []).entries()) {
    // A redacted hash is never stored.
    if (typeof hash !== 'string') continue
    // A key's hash is used directly. There may be millions of keys, but not of other credentials.
    const digest = Buffer.from(hash.slice(0, 2 * DIGEST_CHARS), 'hex').toString('latin1')
    add(digest, `keys.${at}.hash`, 'key')
  }
  for (const [at, { username }] of (basic ?? []).entries())
    add(computeDigest('username', username), `basic.${at}.username`, 'username')
  for (const [at, { keyId }] of (hmac ?? []).entries())
    add(computeDigest('keyId', keyId), `hmac.${at}.keyId`, 'keyId')
  for (const [at, { fingerprint }] of (certificates ?? []).entries())
    add(computeDigest('certificate', fingerprint), `certificates.${at}.fingerprint`, 'certificate')
  for (const [at, { issuer, subject }] of (subjects ?? []).entries())
    add(computeDigest('subject', issuer ?? '', subject), `subjects.${at}.subject`, 'subject')
  return found
}

const NOTHING: readonly never[] = []

/** Only Consumers have credentials, and most writes do not change any. */
function isConsumer({ kind }: StoredChange): boolean {
  return kind === 'Consumer'
}

function computeDigest(...parts: readonly string[]): string {
  return hash('sha256', parts.join('\0'), 'buffer').toString('latin1', 0, DIGEST_CHARS)
}

/** The credentials that changes remove from Consumers and add to them, in the order in which they take effect. */
export function diffCredentials(changes: readonly StoredChange[]): readonly {
  readonly digest: string
  readonly from: string | null
  readonly to: string | null
}[] {
  if (!changes.some(isConsumer)) return NOTHING
  // Removals come first: a released credential is available to all other changes of the same write.
  return [
    ...changes.flatMap(({ name, before }) =>
      listCredentials(before?.value ?? null).map(({ digest }) => ({
        digest,
        from: name,
        to: null,
      })),
    ),
    ...changes.flatMap(({ name, after }) =>
      listCredentials(after?.value ?? null).map(({ digest }) => ({ digest, from: null, to: name })),
    ),
  ]
}

/**
 * Credentials of changed Consumers that another Consumer has, or that two changed Consumers share. `ownerOf` returns
 * the owner before the changes. An issue does not name an owner that `isHidden`. Yields after each change.
 */
export function* findClashes(
  changes: readonly StoredChange[],
  ownerOf: (digest: string) => string | null,
  isHidden = (_consumer: string) => false,
): Generator<undefined, readonly CompileIssue[]> {
  if (!changes.some(isConsumer)) return NOTHING
  const staged = new Map<string, string | null>()
  const owner = (digest: string): string | null => {
    const known = staged.get(digest)
    return known === undefined ? ownerOf(digest) : known
  }
  for (const { name, before } of changes) {
    for (const { digest } of listCredentials(before?.value ?? null))
      if (owner(digest) === name) staged.set(digest, null)
    yield
  }
  const describe = (name: string) =>
    isHidden(name) ? 'a Consumer of another team' : `Consumer "${name}"`
  const issues: CompileIssue[] = []
  for (const { kind, name, after } of changes) {
    for (const { digest, path, what } of listCredentials(after?.value ?? null)) {
      const other = owner(digest)
      if (other === null || other === name) staged.set(digest, name)
      else issues.push({ kind, name, path, message: `${describe(other)} has this ${what}` })
    }
    yield
  }
  return issues
}
