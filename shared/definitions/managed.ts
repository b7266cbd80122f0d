// A Certificate with an issuer, and a Certificate or Secret with `from`, is managed: users write where its contents come from, and the
// leader stores the contents in the same spec. Gateways receive the whole spec. Everyone else sees only what users wrote.
// No schemas here, so that gateways can load this file.
import { canonical } from '../text/canonical-json.ts'
import { DEFAULT_GROUP, hasGroup } from '../base/groups.ts'
import { certificateIssuers, hasIssuer } from './certificate-issuers.ts'
import { findMember } from './spec-member.ts'
import type { DefinitionInput } from './kinds.ts'
import type { ManagedStatus } from './managed-status.ts'

/** The members of a managed spec that the leader writes. Secrets are sealed for their location in the definition. */
export type ManagedFields = {
  readonly value?: unknown
  readonly certificate?: string | undefined
  readonly key?: unknown
  readonly status?: ManagedStatus | undefined
}

type Subject = { readonly kind: string; readonly spec: unknown }
type Spec = ManagedFields & { readonly from?: object }

/** Where the contents of a definition come from: the name of its issuer, or the member of `from`. Null if users write them. */
export function managerOf({ kind, spec }: Subject): string | null {
  if (kind !== 'Secret' && kind !== 'Certificate') return null
  const members = (spec ?? {}) as Spec // Only the presence of members is read.
  return (
    findMember(certificateIssuers(), members)?.name ?? Object.keys(members.from ?? {})[0] ?? null
  )
}

/** The contents and the status of a Secret or a Certificate. */
export function managedFieldsOf({ spec }: Subject): ManagedFields {
  const { value, certificate, key, status } = spec as Spec // They are optional in both kinds.
  return { value, certificate, key, status }
}

/** Replaces all members that the leader writes. The result is canonical. */
export function withManaged<T extends Subject>(definition: T, fields: ManagedFields): T {
  const { value, certificate, key, status } = fields
  const spec = { ...(definition.spec as Spec), value, certificate, key, status } // As above.
  return { ...definition, spec: canonical(spec) }
}

/** The definition as users wrote it. Returns the same object unless it is managed. */
export function withoutManaged<T extends Subject>(definition: T): T {
  return managerOf(definition) === null ? definition : withManaged(definition, {})
}

function hasSameSource(a: Subject, b: Subject | undefined): boolean {
  const textOf = (each?: Subject) => JSON.stringify((each?.spec as Spec | undefined)?.from) // As above.
  return textOf(a) === textOf(b)
}

/**
 * Gives a managed definition the contents that are stored now, so that neither an `apply` nor a rollback changes them. One that
 * changes its source keeps them until the leader has new ones.
 */
export function withStoredContents(
  definition: DefinitionInput,
  current: DefinitionInput | undefined,
): DefinitionInput {
  const manager = managerOf(definition)
  if (manager === null) return definition
  const { status, ...contents } =
    current === undefined || widens(definition, current) ? NO_FIELDS : managedFieldsOf(current)
  if (sharesSource(definition, current)) return withManaged(definition, { ...contents, status })
  return withManaged(
    definition,
    certificateIssuers().has(manager) ? contents : { ...contents, status: { isUnread: true } },
  )
}

/** Whether two versions of a definition are managed, and get their contents from the same place. */
export function sharesSource(a: Subject, b: Subject | undefined): boolean {
  return (
    b !== undefined && managerOf(a) !== null && managerOf(a) === managerOf(b) && hasSameSource(a, b)
  )
}

const NO_FIELDS: ManagedFields = {}

/** Whether other groups would get a key that was meant for other hosts. */
function widens(next: DefinitionInput, current: DefinitionInput): boolean {
  if (next.kind !== 'Certificate' || current.kind !== 'Certificate' || !hasIssuer(next.spec))
    return false
  const isGained = (next.spec.groups ?? [DEFAULT_GROUP]).some(
    (group) => !hasGroup(current.spec.groups, group),
  )
  return isGained && String(next.spec.hosts) !== String(current.spec.hosts)
}
