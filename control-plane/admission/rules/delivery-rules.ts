// A definition that needs a Secret in a group that may not receive it is refused. The owner of the Secret is never refused: a write
// that withdraws a Secret gets warnings instead. `GroupIndex` enforces the groups at delivery, whatever these rules let pass.
import { definitionKey } from '#shared/definitions/changes.ts'
import { subscriberKinds, type DefinitionInput } from '#shared/definitions/kinds.ts'
import { withoutManaged } from '#shared/definitions/managed.ts'
import { findSecretUses } from '#shared/definitions/secrets/secret-uses.ts'
import { shareGroup, unionOfGroups } from '#shared/base/groups.ts'
import { allowedGroups, allowsCertificate } from '#shared/routing/groups/credential-groups.ts'
import { servingGroups, referencedKeys } from '#shared/routing/groups/references.ts'
import {
  describeWithheld,
  findWithheldSecrets,
  type WithheldSecret,
} from '#shared/routing/groups/withheld-secrets.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import { filterInSteps } from '#shared/base/steps.ts'
import { serializeContent } from '../expand.ts'
import { changesCredentialGroups } from './inheritance-rules.ts'
import type { ProposedConfig } from '../proposed-config.ts'
import type { Warning } from '../rule.ts'

/** Routes that one warning names. */
const ROUTES_LISTED_MAX = 10

/**
 * Checks where a write needs Secrets. `writerGroups` are those of a token that is limited to groups. Yields after each API and
 * Stream. All of them are read only if the write changes something that they may share.
 */
export function* checkSecretDelivery(
  config: ProposedConfig,
  writerGroups?: readonly string[],
): Generator<undefined, { issues: readonly CompileIssue[]; warnings: readonly Warning[] }> {
  const refused = new Map<string, Refusal>()
  const warnings: Warning[] = []
  const refuse = (refusal: Refusal): void => {
    const { subject, secret, missing } = refusal
    const key = `${definitionKey(subject.kind, subject.name)} ${secret}`
    const known = refused.get(key) ?? refusal
    refused.set(key, { ...known, missing: unionOfGroups([...known.missing, ...missing]) })
  }
  const written = config.edited.filter(({ kind }) => kind !== 'Consumer')
  const mayAffectAll =
    changesAudiences(config) || (yield* filterInSteps(written, mayBeShared)).length > 0
  const all = mayAffectAll ? [...config.listOf('Api'), ...config.listOf('Stream')] : written
  const observers = all.length === 0 ? [] : subscriberKinds().flatMap((kind) => config.listOf(kind))
  for (const served of all) {
    yield
    for (const withheld of findWithheldSecrets(served, config.after, observers)) {
      const subject = findCause(withheld, served, config)
      if (subject !== null) refuse({ ...withheld, subject, served })
      else if (isAffected(withheld, served, config)) warnings.push(toWarning(withheld, served))
    }
  }
  for (const subject of writerGroups === undefined ? [] : written) {
    yield
    for (const withheld of findForeignSecrets(subject, writerGroups ?? [], config))
      refuse({ ...withheld, subject })
  }
  for (const subject of changesAudiences(config) ? config.listOf('Certificate') : written) {
    for (const withheld of findSecretsWithheldFromNodes(subject, config)) {
      const text = `${definitionKey(subject.kind, subject.name)} ${describeWithheld(withheld, subject)}. Until then, it cannot be renewed`
      if (
        config.isWritten({ kind: 'Secret', name: withheld.secret }) &&
        !isRewritten(subject, config)
      )
        warnings.push({ subject, text })
      else if (isRewritten(subject, config)) refuse({ ...withheld, subject })
    }
  }
  return { issues: Array.from(refused.values(), toIssue), warnings }
}

/** `subject` is the written definition that needs the Secret for the gateways of `served`. */
type Refusal = Omit<WithheldSecret, 'routes'> & {
  readonly subject: DefinitionInput
  readonly served?: DefinitionInput
}

function toIssue({ subject, served = subject, ...withheld }: Refusal): CompileIssue {
  const { kind, name } = subject
  const cause =
    served === subject
      ? ''
      : `, or change ${definitionKey(served.kind, served.name)}, which uses it there`
  const path = subject === withheld.holder ? withheld.path : ''
  return { kind, name, path, message: describeWithheld(withheld, subject) + cause }
}

/** Whether a user has changed a Certificate. The leader also writes the progress of its orders there. */
function isRewritten(certificate: DefinitionInput, config: ProposedConfig): boolean {
  const before = config.before(certificate.kind, certificate.name)
  return (
    before === undefined ||
    serializeContent(withoutManaged(before)) !== serializeContent(withoutManaged(certificate))
  )
}

function findSecretsWithheldFromNodes(holder: DefinitionInput, config: ProposedConfig) {
  if (holder.kind !== 'Certificate') return []
  const missing = servingGroups(holder) ?? []
  return findSecretUses(holder).flatMap(({ secret, path }) => {
    const found = config.after('Secret', secret)
    if (found?.kind !== 'Secret' || allowsCertificate(found.spec, missing)) return []
    return { secret, holder, path, missing, allowed: found.spec.groups ?? [] }
  })
}

/** Whether the write changes which groups may receive a Secret. */
function changesAudiences(config: ProposedConfig): boolean {
  const isRegrouped = ({ kind, name, spec }: DefinitionInput): boolean => {
    const old = kind === 'Secret' ? config.before(kind, name) : undefined
    return (
      kind === 'Secret' && (old?.kind !== kind || old.spec.groups?.join() !== spec.groups?.join())
    )
  }
  return changesCredentialGroups(config) || config.edited.some(isRegrouped)
}

function mayBeShared(definition: DefinitionInput): boolean {
  const { kind, spec } = definition
  const isServed = kind === 'Stream' || (kind === 'Api' && spec.internal !== true)
  return !isServed && referencedKeys(definition).length > 0
}

function isObserver({ kind }: DefinitionInput): boolean {
  return subscriberKinds().includes(kind)
}

/** The written definition that is refused for a withheld Secret. Null if the write has not added the need. */
function findCause(
  { holder }: WithheldSecret,
  served: DefinitionInput,
  config: ProposedConfig,
): DefinitionInput | null {
  // A team must be able to add its API although an operator's subscriber cannot follow it yet.
  if (config.isEdited(served) && !isObserver(holder)) return served
  if (config.isEdited(served) && !config.isEdited(holder)) return null
  // A group that has lost a Secret must not keep its owner from changing what refers to it.
  const lacked = findWithheldSecrets(
    config.before(served.kind, served.name) ?? served,
    (kind, name) => {
      if (kind !== 'Secret') return config.before(kind, name)
      const secret = config.after(kind, name) ?? config.before(kind, name)
      if (secret?.kind !== 'Secret') return undefined
      return {
        ...secret,
        spec: { ...secret.spec, groups: [...allowedGroups(secret.spec, config.after)] },
      }
    },
    isObserver(holder) ? [config.before(holder.kind, holder.name) ?? []].flat() : [],
  )
  if (lacked.some(({ holder: { kind, name } }) => kind === holder.kind && name === holder.name))
    return null
  return config.isEdited(holder) ? holder : served
}

/** A Secret that was withheld long ago is not reported for an unrelated write. */
function isAffected(
  { secret, holder }: WithheldSecret,
  served: DefinitionInput,
  config: ProposedConfig,
): boolean {
  const subjects = [
    served,
    holder,
    { kind: 'Secret', name: secret },
    { kind: 'Defaults', name: 'default' },
  ]
  return subjects.some((each) => config.isWritten(each))
}

function toWarning(withheld: WithheldSecret, subject: DefinitionInput): Warning {
  const { holder, routes } = withheld
  const listed = `${routes.slice(0, ROUTES_LISTED_MAX).join(', ')}${routes.length > ROUTES_LISTED_MAX ? ' …' : ''}`
  const effect = isObserver(holder)
    ? `the ${holder.kind} gets nothing from there`
    : subject.kind === 'Stream'
      ? 'its connections fail there'
      : `these routes respond with 503 there: ${listed || 'none'}`
  const key = definitionKey(subject.kind, subject.name)
  return { subject, text: `${key} ${describeWithheld(withheld, subject)}. Until then, ${effect}` }
}

/** The Secrets of a definition that none of its author's groups may receive. Nodes would use those of a Certificate. */
function findForeignSecrets(
  holder: DefinitionInput,
  groups: readonly string[],
  config: ProposedConfig,
) {
  return findSecretUses(holder).flatMap(({ secret, path }) => {
    const found = config.after('Secret', secret)
    const allowed = found?.kind === 'Secret' ? allowedGroups(found.spec, config.after) : groups
    return shareGroup(allowed, groups) ? [] : { secret, holder, path, missing: groups, allowed }
  })
}
