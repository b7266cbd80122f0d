// The owner of a Secret, a Consumer or a Plan decides which gateway groups may receive it. A reference to it never does.
import type { DefinitionInput, Kind } from '../../definitions/kinds.ts'
import { DEFAULT_GROUP, shareGroup, unionOfGroups } from '../../base/groups.ts'

/** Returns a definition of a config. */
export type FindDefinition = (kind: Kind, name: string) => DefinitionInput | undefined

/** The fields of a spec that decide which groups may receive it. Only a Consumer has `plans`. */
export type Audience = {
  readonly groups?: readonly string[] | undefined
  readonly plans?: readonly string[] | undefined
}

/** A Secret, a Consumer or a Plan. */
export type Credential = Extract<DefinitionInput, { kind: 'Secret' | 'Consumer' | 'Plan' }>

const DEFAULT_GROUPS: readonly string[] = [DEFAULT_GROUP]

/** Whether `groups` of a definition lists the groups that may receive it, and not those that serve it. */
export function isCredential(definition: DefinitionInput | undefined): definition is Credential {
  const kind = definition?.kind
  return kind === 'Secret' || kind === 'Consumer' || kind === 'Plan'
}

/** The groups that may receive credentials without `groups`, given the Defaults. */
export function defaultCredentialGroups(defaults: DefinitionInput | undefined): readonly string[] {
  return (defaults?.kind === 'Defaults' && defaults.spec.credentialGroups) || DEFAULT_GROUPS
}

/**
 * The groups that may receive a Secret, a Consumer or a Plan: its own, else those of its Plans that exist, else `credentialGroups`
 * of Defaults.
 */
export function allowedGroups({ groups, plans = [] }: Audience, find: FindDefinition) {
  if (groups !== undefined) return groups
  const inherited = plans.flatMap((name): (readonly string[])[] => {
    const plan = find('Plan', name)
    return plan?.kind === 'Plan' ? [allowedGroups(plan.spec, find)] : []
  })
  return inherited.length > 0
    ? unionOfGroups(inherited.flat())
    : defaultCredentialGroups(find('Defaults', 'default'))
}

/** Whether nodes may use a Secret for a Certificate. Its `groups`, if it has any, must include one of the Certificate's. */
export function allowsCertificate(
  secret: Audience,
  groups: readonly string[] | undefined,
): boolean {
  return secret.groups === undefined || shareGroup(secret.groups, groups)
}

/**
 * Returns the members `groups` and `plans` in the canonical text of a Consumer. Consumers with the same key are valid in the same
 * groups. There may be a million, so the text is not parsed: no other member of these names holds a list.
 */
export function extractAudienceKey(text: string | Buffer): string {
  const [groups, plans] = [listIn(text, '"groups":['), listIn(text, '"plans":[')]
  return groups === '' || plans === '' ? groups + plans : `${groups},${plans}`
}

function listIn(text: string | Buffer, start: string): string {
  const from = text.indexOf(start)
  if (from === -1) return ''
  const to = text.indexOf(']', from) + 1
  // A slice of a string would keep the whole text in memory.
  return typeof text === 'string'
    ? Buffer.from(text.slice(from, to), 'latin1').toString('latin1')
    : text.toString('latin1', from, to)
}

/** Reads a key of `extractAudienceKey`. */
export function parseAudience(key: string): Audience {
  return JSON.parse(`{${key}}`) as Audience // It is a part of a validated spec.
}

/** The remedy for a credential that `missing` groups may not receive: the line to write. */
export function groupsLine(allowed: readonly string[], missing: readonly string[]): string {
  const names = unionOfGroups([...allowed, ...missing]).map((each) => each.replace('*', '"*"'))
  return `\`groups: [${names.join(', ')}]\``
}
