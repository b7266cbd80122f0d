import { createsConsumers, findNeedForNodes } from '#shared/definitions/plugin-uses.ts'
import { compileLoaded } from '#cli/documents/load-definitions.ts'
import { StoredDefinition } from '#control-plane/base/stored-definition.ts'
import { findClashes } from '#control-plane/state-machine/credentials.ts'
import { secretHostIssues } from '#control-plane/admission/rules/secret-rules.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { InvalidInput } from '#cli/command/failures.ts'
import { pairFault } from '#shared/definitions/certificate-checks.ts'
import {
  hashPathsOf,
  isLeftAlone,
  owningApiOf,
  secretPathsOf,
  type Definition,
  type DefinitionInput,
} from '#shared/definitions/kinds.ts'
import { certificateIssuers } from '#shared/definitions/certificate-issuers.ts'
import { managerOf } from '#shared/definitions/managed.ts'
import { withRevision } from '#shared/definitions/parse.ts'
import { openSecret, sealSecret, type SealKeys } from '#shared/definitions/secrets/seal.ts'
import { isRedacted, isSealed, mapSecrets } from '#shared/definitions/secrets/secret-values.ts'
import { placeIssues, type PlacedDefinition } from '#shared/documents/placed-definitions.ts'
import { indexIssuers } from '#shared/routing/teams/issuers.ts'
import { Teams } from '#shared/routing/teams/teams.ts'
import { findEnforced } from '#control-plane/admission/rules/team-rules.ts'
import { proposeChanges } from '#control-plane/admission/proposed-config.ts'
import { GroupIndex, hashed } from '#shared/routing/groups/group-index.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import { runToEnd } from '#shared/base/steps.ts'
import type { Line } from './generation.ts'

/** Definitions in a store have no revisions of their own, so an unchanged one keeps its text. */
const NO_REVISION = { revision: 0, createdRevision: 0 }
const REDACTED = 'is redacted, as in an export: provide the value'

/** Reports an issue at a path of one definition. */
type Report = (path: string, message: string) => void

/**
 * Validates a complete set of definitions by the rules of nodes, seals its secrets with the first key, and assigns the
 * definitions to gateway groups. Throws InvalidInput with the location of every issue.
 */
export function prepareSet(loaded: readonly PlacedDefinition[], keys: SealKeys): readonly Line[] {
  const issues: CompileIssue[] = []
  const definitions = loaded.map(({ definition }) => {
    const { kind, name } = definition
    const report: Report = (path, message) => void issues.push({ kind, name, path, message })
    const isSupported = checkWithoutNodes(definition, report)
    const sealed = isSupported ? withSealedSecrets(definition, keys, report) : definition
    return withRevision(sealed, NO_REVISION)
  })
  if (issues.length === 0) issues.push(...issuesAmong(definitions))
  if (issues.length > 0) throw new InvalidInput(placeIssues(issues, loaded))
  compileLoaded(loaded)
  return withGroups(definitions)
}

/** Reports what works only with nodes. Returns whether there is nothing of the sort. */
function checkWithoutNodes(definition: DefinitionInput, report: Report): boolean {
  const manager = managerOf(definition)
  const need = findNeedForNodes(definition)
  if (
    (isLeftAlone(definition.kind) && definition.kind !== 'Team') ||
    owningApiOf(definition) !== null
  )
    report('kind', `${definition.kind} needs nodes: remove the definition`)
  else if (manager !== null)
    report(
      certificateIssuers().has(manager) ? `spec.${manager}` : 'spec.from',
      'needs nodes: provide the contents instead, as {file: PATH} or with --env',
    )
  else if (createsConsumers(definition))
    report(
      'spec',
      'has a plugin that creates Consumers, which needs nodes to store them: remove the plugin or that option, and list the Consumers in files',
    )
  else if (need !== null) report('spec', need)
  else return true
  return false
}

/** Secrets that are already sealed, as in the files of a node, are sealed again. Gateways then need only the first key. */
function withSealedSecrets(
  definition: DefinitionInput,
  keys: SealKeys,
  report: Report,
): DefinitionInput {
  const { kind, name } = definition
  mapSecrets(definition.spec, hashPathsOf(kind), (value, path) => {
    if (isRedacted(value)) report(path, REDACTED)
    return value
  })
  const spec = mapSecrets(definition.spec, secretPathsOf(kind), (given, path) => {
    const [key] = keys
    const place = { kind, name, path }
    const opened = isSealed(given) ? openSecret(keys, place, given.sealed) : null
    const value = opened?.ok === true ? opened.value : given
    if (key === undefined)
      return report(
        path,
        'cannot be sealed: add --seal-key FILE. "openssl rand -base64 32" prints a key',
      )
    if (opened?.ok === false && opened.reason === 'no-key')
      return report(path, `was sealed with key ${opened.keyId}, which --seal-key does not have`)
    if (typeof value !== 'string')
      return report(path, opened ? 'was sealed for another location, or is damaged' : REDACTED)
    const fault =
      definition.kind === 'Certificate' && pairFault(definition.spec.certificate ?? '', value)
    if (fault) report(`spec.${fault.path}`, fault.message)
    return { sealed: sealSecret(key, place, value) }
  })
  return { ...definition, spec } as DefinitionInput // Each secret is still in a valid form, or was reported.
}

/** The rules that nodes apply to a write, besides compiling it. */
function issuesAmong(definitions: readonly Definition[]): readonly CompileIssue[] {
  const changes = definitions.map((each) => {
    const { kind, name } = each
    return { op: 'put', kind, name, before: null, after: StoredDefinition.of(each) } as const
  })
  const find = (): undefined => undefined
  const config = runToEnd(proposeChanges(changes, { get: find, listOf: () => [] }))
  const teams = {
    teams: new Teams(definitions),
    find: config.after,
    findIssuer: indexIssuers(() => definitions),
  }
  return [
    ...definitions.flatMap((each) =>
      findEnforced(each, teams).map(({ path, message }) => ({
        kind: each.kind,
        name: each.name,
        path,
        message,
      })),
    ),
    ...runToEnd(secretHostIssues(config)),
    ...runToEnd(findClashes(changes, () => null)),
  ]
}

function withGroups(definitions: readonly Definition[]): readonly Line[] {
  const index = new GroupIndex()
  const all = definitions.map(hashed)
  runToEnd(index.apply(all.map((definition) => ({ op: 'put', definition }))))
  return all.map(({ value, text }) => {
    const key = definitionKey(value.kind, value.name)
    const isConsumer = value.kind === 'Consumer'
    return {
      key,
      groups: isConsumer ? index.groupsOfConsumer(value) : index.groupsOf(key),
      text: index.placementOf(key).definition?.text ?? text,
    }
  })
}
