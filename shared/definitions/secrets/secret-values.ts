import { hash } from 'node:crypto'
import type { SecretPath } from '../../registry/kind-spec.ts'

// No schemas here, so that gateways can load this file.

/** A stored secret: the id of its key, and the encrypted bytes. */
export type SealedSecret = {
  readonly sealed: string
  /** Only on the way to a gateway, and there: the same value under a key that the gateway has. Null: it does not need the value. */
  readonly resealed?: string | null
}

/** A secret as shown to callers. They can tell whether it changed, but cannot guess it. */
type RedactedSecret = { readonly redacted: string }

/**
 * Returns the digits shown for a redacted secret. The same sealed bytes give the same digits. They reveal nothing
 * without the key.
 */
export function secretFingerprint({ sealed }: SealedSecret): string {
  return hash('sha256', sealed, 'hex').slice(0, 32)
}

export function isSealed(value: unknown): value is SealedSecret {
  return hasText(value, 'sealed')
}

export function isRedacted(value: unknown): value is RedactedSecret {
  return hasText(value, 'redacted')
}

/**
 * Returns `spec` with every secret passed through `change`. Returns the same object if nothing changed. `path` begins
 * at the definition: `spec.value`.
 */
export function mapSecrets(
  spec: unknown,
  paths: readonly SecretPath[],
  change: (value: unknown, path: string) => unknown,
): unknown {
  let mapped = spec
  for (const path of paths) mapped = mapAt(mapped, { path, at: 0, place: 'spec' }, change)
  return mapped
}

type Walk = { readonly path: SecretPath; readonly at: number; readonly place: string }

function mapAt(
  value: unknown,
  { path, at, place }: Walk,
  change: (value: unknown, path: string) => unknown,
): unknown {
  const step = path[at]
  if (step === undefined) return change(value, place)
  if (value === null || typeof value !== 'object') return value
  const members = value as Readonly<Record<string, unknown>>
  const names = step === '*' ? Object.keys(members) : Object.hasOwn(members, step) ? [step] : []
  let copy: Record<string, unknown> | undefined
  for (const name of names) {
    const before = members[name]
    const after = mapAt(before, { path, at: at + 1, place: `${place}.${name}` }, change)
    if (after === before) continue
    // Copying an array this way uses its indexes as names.
    copy ??= Object.assign(Array.isArray(value) ? [] : {}, members) as Record<string, unknown>
    copy[name] = after
  }
  return copy ?? value
}

function hasText(value: unknown, member: string): boolean {
  if (value === null || typeof value !== 'object') return false
  return typeof (value as Readonly<Record<string, unknown>>)[member] === 'string'
}
