import { liftDefaults } from '../parts/lift-defaults.ts'
import { shareUpstreams } from '../parts/share-upstreams.ts'
import type { ImportedDefinition, ImportInput, ImportOutput } from '../source.ts'
import { EndpointPath } from './routes/endpoint-path.ts'
import { convertConsumers, listPolicies } from './callers/keys.ts'
import {
  convertAccess,
  convertAllowance,
  findUnsupportedPart,
  NOTHING,
  computeRate,
  type MadeApis,
} from './callers/plans.ts'
import { convertClients } from './callers/oauth.ts'
import { Policies, type Policy } from './callers/policies.ts'
import { certificateConsumers } from './callers/certificates.ts'
import { Remarks } from '../parts/remarks.ts'
import { parseKind } from '#shared/definitions/kinds.ts'
import type { EventName } from '#shared/definitions/events.ts'
import { Names } from '../parts/names.ts'
import { convertApis, type ReadApis } from './apis.ts'
import type { Context } from './context.ts'
import { readFiles, type TykFiles } from './files.ts'
import { withGraphql } from './graphql.ts'
import { Loops } from './loops.ts'
import { convertSegments } from './segments.ts'
import { readSettings } from './settings.ts'
import type { MadeApi } from './api.ts'
import type { Field } from './field.ts'

/** Imports definitions, policies and keys of Tyk. */
export function importTyk(input: ImportInput): ImportOutput {
  const remarks = new Remarks()
  const files = readFiles(input, remarks)
  const settings = readSettings(files.conf)
  const groupsOf = convertSegments(files.definitions, settings, remarks)
  const context: Context = {
    remarks,
    settings,
    policies: new Policies(files.policies, listKeyedPolicies(files)),
    input,
    // The time affects only how expired versions are written.
    nowMs: Date.now(),
    labels: new Set(),
    secrets: new Map(),
    loops: new Loops(files.definitions, groupsOf),
    groupsOf,
    certificates: new Map(),
    issuers: [],
  }
  const apis = convertApis(files, context)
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
  const plans = buildPlans(apis, made, { files, context })
  const names = new Names()
  const consumers = [
    ...convertClients(files.clients, names, context),
    ...convertConsumers(files.sessions, { ...made, plans, names }, context),
  ]
  const others = [
    ...certificateConsumers(context, consumers),
    ...convertWebhooks(files.definitions, apis.made, context),
  ]
  const shared = shareUpstreams(apis.definitions)
  const served = withGraphql(input.options.defaults ? liftDefaults(shared) : shared, {
    files,
    made: apis.made,
    consumers: consumers.flatMap(({ kind, name }) => (kind === 'Consumer' ? name : [])),
    context,
  })
  return {
    definitions: [...secrets, ...served, ...apis.servers, ...plans, ...consumers, ...others],
    losses: remarks.losses,
    notes: remarks.notes,
  }
}

type SharedInputs = { readonly files: TykFiles; readonly context: Context }

/** Returns the ids of the policies that Consumers get. */
function listKeyedPolicies({ sessions, clients }: TykFiles): ReadonlySet<string> {
  return new Set([
    ...sessions.flatMap(listPolicies),
    ...clients.map((each) => each.at('policy_id').text),
  ])
}

function reportRights({ policies, sessions }: TykFiles, { remarks }: Context): void {
  const free = sessions.flatMap((session) =>
    listPolicies(session).length > 0 ? [] : session.field,
  )
  for (const holder of [...(policies ?? []).map(([, field]) => field), ...free]) {
    for (const [, right] of holder.at('access_rights').members) {
      const lost = findUnsupportedPart(right)
      if (lost !== undefined)
        remarks.lost(lost, 'it has no counterpart, so this permission is left out')
    }
  }
}

/** Returns a Plan for each policy, and another one if both keys and tokens have it. */
function buildPlans(
  { read, servers }: ReadApis,
  made: MadeApis,
  { files, context }: SharedInputs,
): readonly ImportedDefinition[] {
  const claims = new Map(
    read.flatMap(({ login }) =>
      login.type === 'none' || login.policies === null
        ? []
        : login.policies.ids.map((id) => [id, login.policies?.callerClaim ?? 'sub'] as const),
    ),
  )
  const keyed = listKeyedPolicies(files)
  const ofClients = new Set(files.clients.map((each) => each.at('policy_id').text))
  const issuers = servers.map(({ name }) => ({ api: name }))
  const isRanked = files.sessions.some((session) => listPolicies(session).length > 1)
  const all = context.policies.all ?? []
  const rates = all.map(({ field }) => computeRate(field))
  return all.flatMap((policy): readonly ImportedDefinition[] => {
    const claim = claims.get(policy.id)
    const ofTokens = claim === undefined ? [] : [tokenPlan(policy, claim, { made, context })]
    if (claim !== undefined && !keyed.has(policy.id)) return ofTokens
    const spec = {
      ...(isRanked
        ? { priority: rates.filter((rate) => rate < computeRate(policy.field)).length }
        : {}),
      access: [...convertRights(policy, made).access, ...(ofClients.has(policy.id) ? issuers : [])],
      ...convertAllowance(policy.field, { callerClaim: null, isRanked }, made),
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
  const limits = convertAllowance(policy.field, { callerClaim, isRanked: false }, made)
  return {
    kind: 'Plan',
    name: policy.tokenPlan,
    spec: { ...convertRights(policy, made), ...limits },
  }
}

/** Policies without rights of their own must not open everything. */
function convertRights({ field }: Policy, made: MadeApis): { readonly access: readonly object[] } {
  const partitions = field.at('partitions')
  const isWithout =
    field.at('is_inactive').isOn ||
    (partitions.members.some(([, { isOn }]) => isOn) &&
      !partitions.at('acl').isOn &&
      !partitions.at('per_api').isOn)
  return {
    access: (isWithout ? undefined : convertAccess(field.at('access_rights'), made)) ?? NOTHING,
  }
}

const EVENTS = new Map<string, EventName>([
  ['AuthFailure', 'auth-failed'],
  ['KeyExpired', 'key-expired'],
  ['RatelimitExceeded', 'over-rate-limit'],
  ['QuotaExceeded', 'over-quota'],
  ['TriggerExceeded', 'quota'],
  ['HostDown', 'target-down'],
  ['HostUp', 'target-up'],
  ['BreakerTripped', 'breaker-open'],
  ['BreakerTriggered', 'breaker-open'],
  ['BreakerReset', 'breaker-closed'],
  ['CertificateExpiringSoon', 'certificate-expires'],
])

/** An event handler of either form of definitions. */
type Handler = {
  /** Where losses are reported. */
  readonly field: Field
  readonly event: string
  /** Empty: it is not a webhook. */
  readonly url: string
  /** It has headers, a method or a template that its receiver may rely on. */
  readonly isCustom: boolean
}

/** Turns the event handlers of definitions into Webhooks, one for each API and address. */
function convertWebhooks(
  fields: readonly Field[],
  made: readonly MadeApi[],
  { remarks }: Context,
): readonly ImportedDefinition[] {
  const names = new Names()
  return fields.flatMap((field) => {
    const id = field.at('api_id').text || field.at('x-tyk-api-gateway', 'info', 'id').text
    const apis = made.flatMap((api) => (api.id === id ? api.definition.name : []))
    const usable = readHandlers(field).flatMap(({ field: at, event, url, isCustom }) => {
      // This build may lack the extension with that kind.
      const name = parseKind('Webhook') === null ? undefined : EVENTS.get(event)
      if (
        name === undefined ||
        !/^https?:\/\//.test(url) ||
        url.includes('${') ||
        apis.length === 0
      ) {
        remarks.lost(at, `the handler of ${event} has no counterpart: see the kind Webhook`)
        return []
      }
      if (isCustom)
        remarks.changed(
          at,
          `${event} is posted in the format of Raftway, without its own headers or template`,
        )
      else remarks.note(`${at.place}: the receiver now gets events in the format of Raftway`)
      return { name, url }
    })
    return Array.from(
      Map.groupBy(usable, ({ url }) => url),
      ([url, same]) => {
        const spec = { url, events: [...new Set(same.map(({ name }) => name))], apis }
        return { kind: 'Webhook', name: names.allocate(apis[0] ?? '', 'events'), spec }
      },
    )
  })
}

function readHandlers(definition: Field): readonly Handler[] {
  const isCustom = (method: Field, headers: Field, template: Field): boolean =>
    !/^(post)?$/i.test(method.text) || !headers.isEmpty || !/^$|default_webhook/.test(template.text)
  const field = definition.at('event_handlers')
  const classic = field.at('events').members.flatMap(([event, list]) =>
    list.items.flatMap((each) => {
      const meta = each.at('handler_meta')
      if (meta.at('disabled').isOn) return []
      const url =
        each.at('handler_name').text === 'eh_web_hook_handler' ? meta.at('target_path').text : ''
      return {
        field,
        event,
        url,
        isCustom: isCustom(meta.at('method'), meta.at('header_map'), meta.at('template_path')),
      }
    }),
  )
  const others = definition
    .at('x-tyk-api-gateway', 'server', 'eventHandlers')
    .items.filter((each) => each.at('enabled').isOn)
    .map((each) => ({
      field: each,
      event: each.at('trigger').text,
      url: each.at('url').text,
      isCustom: isCustom(each.at('method'), each.at('headers'), each.at('bodyTemplate')),
    }))
  return [...classic, ...others]
}
