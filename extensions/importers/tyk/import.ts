import { liftDefaults } from '../parts/lift-defaults.ts'
import { shareUpstreams } from '../parts/share-upstreams.ts'
import type { ImportedDefinition, ImportInput, ImportOutput } from '../source.ts'
import { apisOf, type ReadApis } from './apis.ts'
import type { Context } from './context.ts'
import { EndpointPath } from './routes/endpoint-path.ts'
import { readFiles, type TykFiles } from './files.ts'
import { consumersOf, policiesOf } from './callers/keys.ts'
import {
  accessOf,
  allowanceOf,
  lostPartOf,
  NOTHING,
  rateOf,
  type MadeApis,
} from './callers/plans.ts'
import { Policies, type Policy } from './callers/policies.ts'
import { certificateConsumers } from './callers/certificates.ts'
import { webhooksOf } from './events.ts'
import { Loops } from './loops.ts'
import { Remarks } from '../parts/remarks.ts'
import { settingsOf } from './settings.ts'

/** Imports definitions, policies and keys of Tyk. */
export function importTyk(input: ImportInput): ImportOutput {
  const remarks = new Remarks()
  const files = readFiles(input, remarks)
  const settings = settingsOf(files.conf)
  const context: Context = {
    remarks,
    settings,
    policies: new Policies(files.policies, new Set(files.sessions.flatMap(policiesOf))),
    input,
    // The time affects only how expired versions are written.
    nowMs: Date.now(),
    labels: new Set(),
    secrets: new Map(),
    loops: new Loops(files.definitions),
    certificates: new Map(),
  }
  const apis = apisOf(files, context)
  const listenPaths = new Map(apis.read.map(({ id, listenPath }) => [id, listenPath]))
  const made: MadeApis = {
    apis: apis.made,
    pathFor: (api, path) => new EndpointPath(path, settings.reading, listenPaths.get(api) ?? '/'),
  }
  const secrets = [...context.secrets].map(([name, value]) => ({
    kind: 'Secret',
    name,
    spec: { value, hosts: [] },
  }))
  reportRights(files, context)
  const plans = plansOf(apis, made, { files, context })
  const consumers = consumersOf(files.sessions, { ...made, plans }, context)
  const others = [
    ...certificateConsumers(context, consumers),
    ...webhooksOf(files.definitions, apis.made, context),
  ]
  const shared = shareUpstreams(apis.definitions)
  const served = input.options.defaults ? liftDefaults(shared) : shared
  return {
    definitions: [...secrets, ...served, ...plans, ...consumers, ...others],
    losses: remarks.losses,
    notes: remarks.notes,
  }
}

type Shared = { readonly files: TykFiles; readonly context: Context }

function reportRights({ policies, sessions }: TykFiles, { remarks }: Context): void {
  const free = sessions.flatMap((session) => (policiesOf(session).length > 0 ? [] : session.field))
  for (const holder of [...(policies ?? []).map(([, field]) => field), ...free]) {
    for (const [, right] of holder.at('access_rights').members) {
      const lost = lostPartOf(right)
      if (lost !== undefined)
        remarks.lost(lost, 'it has no counterpart, so this permission is left out')
    }
  }
}

/** Returns a Plan for each policy, and another one if both keys and tokens have it. */
function plansOf(
  { read }: ReadApis,
  made: MadeApis,
  { files, context }: Shared,
): readonly ImportedDefinition[] {
  const claims = new Map(
    read.flatMap(({ login }) =>
      login.type === 'none' || login.policies === null
        ? []
        : login.policies.ids.map((id) => [id, login.policies?.callerClaim ?? 'sub'] as const),
    ),
  )
  const keyed = new Set(files.sessions.flatMap(policiesOf))
  const isRanked = files.sessions.some((session) => policiesOf(session).length > 1)
  const all = context.policies.all ?? []
  const rates = all.map(({ field }) => rateOf(field))
  return all.flatMap((policy): readonly ImportedDefinition[] => {
    const claim = claims.get(policy.id)
    const ofTokens = claim === undefined ? [] : [tokenPlan(policy, claim, { made, context })]
    if (claim !== undefined && !keyed.has(policy.id)) return ofTokens
    const spec = {
      ...(isRanked ? { priority: rates.filter((rate) => rate < rateOf(policy.field)).length } : {}),
      ...rightsOf(policy, made),
      ...allowanceOf(policy.field, { callerClaim: null, isRanked }, made),
    }
    return [{ kind: 'Plan', name: policy.plan, spec }, ...ofTokens]
  })
}

function tokenPlan(
  policy: Policy,
  callerClaim: string,
  { made, context }: { readonly made: MadeApis; readonly context: Context },
): ImportedDefinition {
  const quota = policy.field.at('quota_max')
  if (quota.number > 0) {
    context.remarks.lost(
      quota,
      'quotas do not apply to callers with tokens: they are not Consumers',
    )
  }
  const limits = allowanceOf(policy.field, { callerClaim, isRanked: false }, made)
  return { kind: 'Plan', name: policy.tokenPlan, spec: { ...rightsOf(policy, made), ...limits } }
}

/** Policies without rights of their own must not open everything. */
function rightsOf({ field }: Policy, made: MadeApis): { readonly access: object } {
  const partitions = field.at('partitions')
  const isWithout =
    field.at('is_inactive').isOn ||
    (partitions.members.some(([, { isOn }]) => isOn) &&
      !partitions.at('acl').isOn &&
      !partitions.at('per_api').isOn)
  return { access: (isWithout ? undefined : accessOf(field.at('access_rights'), made)) ?? NOTHING }
}
