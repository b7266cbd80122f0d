import { abbreviateNames, type Risk } from '#shared/definitions/risks.ts'
import { LEAST_LEVEL } from '#shared/base/features.ts'
import { ALL_GROUPS, DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import { mapInSteps } from '#shared/base/steps.ts'
import { findValidityFault } from '#shared/definitions/certificate-checks.ts'
import { hostsOfCertificate } from '#shared/definitions/certificate-hosts.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { kindNames, type DefinitionInput } from '#shared/definitions/kinds.ts'
import { managedFieldsOf, withoutManaged } from '#shared/definitions/managed.ts'
import { listUsedPlugins } from '#shared/definitions/plugin-uses.ts'
import { findGatewaySecretUses } from '#shared/definitions/secrets/secret-uses.ts'
import { catalog } from '#shared/registry/catalog.ts'
import { parseAudience } from '#shared/routing/groups/audience.ts'
import type { GroupIndex } from '#shared/routing/groups/group-index.ts'
import { listCalls, servingGroups } from '#shared/routing/groups/references.ts'
import { findMassDeletions } from '#shared/routing/mass-deletion.ts'
import type { GatewayStatus } from '../../ports.ts'
import { levelOfDefinition } from '../../state-machine/feature-level.ts'
import { isRevocation } from '../exemptions.ts'
import { isStaged } from '../rollouts.ts'
import type { ProposedWrite } from '../rule.ts'

type Risks = Generator<undefined, readonly Risk[]>
type Replacement = Readonly<Record<'before' | 'after', DefinitionInput | undefined>>

/** The gateways of the cluster, and what their groups receive. */
export type Fleet = {
  readonly gateways: { statuses(): readonly GatewayStatus[] }
  readonly groups: { readonly index: Pick<GroupIndex, 'groupsOf' | 'groupsOfConsumer'> }
}

/** MASS_DELETION. */
export function massDeletionRisks(
  { changes, stored, request }: ProposedWrite,
  { groups: { index } }: Fleet,
): Risks {
  return findMassDeletions(changes, {
    team: request.scope?.team,
    list: (kind) =>
      kind === 'Api'
        ? stored.listOf(kind).map((api) => [api, 1])
        : Array.from(stored.audiences(), ([key, count]) => [parseAudience(key), count]),
    inferGroups: (each) =>
      each.kind === 'Consumer' ? index.groupsOfConsumer(each) : index.groupsOf(keyOf(each)),
  })
}

/** CERTIFICATE_INVALID. */
export function certificateRisks({ changes, atMs }: ProposedWrite): Risks {
  const replacements = changes.flatMap(({ kind, before, after }) =>
    kind === 'Certificate' ? { before: before?.value, after: after?.value } : [],
  )
  return findInvalidReplacements(replacements, atMs)
}

/** The keys of the Certificates that an undo must leave alone, because it would replace a valid one by one that is not valid now. */
export function* findKeptCertificates(
  replacements: readonly Replacement[],
  nowMs: number,
): Generator<undefined, string[]> {
  // A managed Certificate never gets its earlier contents back.
  const written = replacements.map(({ before, after }) => ({
    before,
    after: after && withoutManaged(after),
  }))
  const risks = yield* findInvalidReplacements(written, nowMs)
  return [...new Set(risks.flatMap(({ definitions }) => definitions))]
}

/** A Certificate replaces the one with its name, and the deleted ones that share a host with it. */
function* findInvalidReplacements(replacements: readonly Replacement[], nowMs: number): Risks {
  const risks: Risk[] = []
  const deleted = replacements.flatMap(({ before, after }) => (after ? [] : (before ?? [])))
  for (const { before, after } of replacements) {
    yield
    if (after?.kind !== 'Certificate') continue
    const fault = findValidityFault(after.spec.certificate ?? '', nowMs)
    if (fault === null) continue
    const hosts = hostsOfCertificate(after.spec)
    const valid = yield* mapInSteps([before, ...deleted], (old) => {
      if (old?.kind !== 'Certificate' || old.spec.certificate === undefined) return []
      const isReplaced =
        old === before || hostsOfCertificate(old.spec).some((host) => hosts.includes(host))
      return isReplaced && findValidityFault(old.spec.certificate, nowMs) === null
        ? [keyOf(old)]
        : []
    })
    if (valid.flat().length === 0) continue
    risks.push({
      code: 'CERTIFICATE_INVALID',
      message: `${keyOf(after)} would replace a valid certificate by one that ${fault}. TLS clients would reject it.`,
      definitions: [...new Set([keyOf(after), ...valid.flat()])],
    })
  }
  return risks
}

/** NOT_STAGED. */
export function* unstagedSecretRisks({ request, changes, stored, isEdited }: ProposedWrite): Risks {
  if (request.rollout === undefined) return []
  if (!changes.some((each) => isStaged(each.kind) && (!each.after || isEdited(each)))) return []
  const changed = changes.filter(
    ({ kind, before, after }) =>
      kind === 'Secret' &&
      before &&
      after &&
      sealedValueOf(before.value) !== sealedValueOf(after.value),
  )
  if (changed.length === 0) return []
  const users = kindNames().flatMap((kind) => (kind === 'Consumer' ? [] : stored.listOf(kind)))
  const used = new Set(
    (yield* mapInSteps(users, findGatewaySecretUses)).flat().map(({ secret }) => secret),
  )
  const definitions = changed.filter(({ name }) => used.has(name)).map(keyOf)
  const message = `A rollout cannot stage the new value of ${abbreviateNames(definitions)}: all gateways would use it at once, and a halt would not undo that. Create the Secret under a new name, and refer to that name.`
  return definitions.length === 0 ? [] : [{ code: 'NOT_STAGED', message, definitions }]
}

/** PLUGIN_MISSING. The token of a team does not learn the names of gateways. */
export function* missingPluginRisks(write: ProposedWrite, fleet: Fleet): Risks {
  const found: { readonly key: string; readonly need: string; readonly names: string[] }[] = []
  let gateways: readonly GatewayStatus[] | undefined
  for (const change of write.changes) {
    yield
    if (change.kind === 'Consumer' || change.after === null || !write.isEdited(change)) continue
    const needs = listNeeds(change.after.value, write)
    if (needs.size === 0 || isRevocation(change, write.atMs)) continue
    const key = keyOf(change)
    const groups =
      change.kind === 'Defaults'
        ? [ALL_GROUPS]
        : (servingGroups(change.after.value) ?? fleet.groups.index.groupsOf(key))
    gateways ??= fleet.gateways.statuses().filter(({ connected }) => connected)
    for (const [need, isMet] of needs) {
      const names = gateways.flatMap(({ name, group = DEFAULT_GROUP, report }) =>
        report !== null && hasGroup(groups, group) && !isMet(report) ? name : [],
      )
      if (names.length > 0) found.push({ key, need, names })
    }
  }
  return Array.from(
    Map.groupBy(found, ({ need }) => need),
    ([need, all]) => {
      const definitions = all.map(({ key }) => key)
      const names = [...new Set(all.flatMap((each) => each.names))].sort()
      const which = write.request.scope === undefined ? abbreviateNames(names) : 'them'
      const message = `${abbreviateNames(definitions)} cannot be used by gateways that lack ${need}. First restart ${which} with the same version and --plugins as the nodes.`
      return { code: 'PLUGIN_MISSING', message, definitions }
    },
  )
}

/** What some gateways may lack for a definition and the internal APIs that it calls, each with a test of a gateway's report. */
function listNeeds(definition: DefinitionInput, { after }: ProposedWrite) {
  const needs = new Map<string, (report: NonNullable<GatewayStatus['report']>) => boolean>()
  const reached = new Set([definition])
  for (const each of reached) {
    for (const { kind, name } of listCalls(each)) reached.add(after(kind, name) ?? each)
    for (const name of listUsedPlugins(each))
      if (catalog().custom.includes(name))
        needs.set(`the plugin "${name}"`, ({ plugins = [] }) => plugins.includes(name))
    const level = levelOfDefinition(each)
    if (level > LEAST_LEVEL)
      needs.set(`feature level ${level}`, ({ featureLevel = LEAST_LEVEL }) => featureLevel >= level)
  }
  return needs
}

function sealedValueOf(secret: DefinitionInput): string {
  return JSON.stringify(managedFieldsOf(secret).value)
}

function keyOf({ kind, name }: { readonly kind: string; readonly name: string }): string {
  return definitionKey(kind, name)
}
