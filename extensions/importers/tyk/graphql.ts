import { isDeepStrictEqual } from 'node:util'
import { parse } from 'graphql/language/parser.js'
import { asObject } from '#shared/text/json.ts'
import { withoutEmpty } from '../parts/values.ts'
import type { ImportedDefinition } from '../source.ts'
import type { MadeApi } from './api.ts'
import { listPolicies } from './callers/keys.ts'
import { resolveApiId, type Policy } from './callers/policies.ts'
import type { Context } from './context.ts'
import type { Field } from './field.ts'
import type { TykFiles } from './files.ts'

/** The highest `depthMax` of the plugin. */
const DEPTH_MAX = 1_000

type Sources = {
  readonly files: TykFiles
  readonly made: readonly MadeApi[]
  /** The name of each session's Consumer, in the order of the sessions. */
  readonly consumers: readonly string[]
  readonly context: Context
}

/** One GraphQL API. `fields` has `Type.field` and `Type.*` for its whole schema, and is null if that cannot be read. */
type Graph = {
  readonly id: string
  readonly fields: ReadonlySet<string> | null
  readonly context: Context
}

/** What a rule of the plugin restricts. */
type Settings = {
  readonly depthMax?: number
  readonly introspection?: false
  readonly operations?: readonly []
  readonly deniedFields?: readonly string[]
  readonly allowedFields?: readonly string[]
}

type Rule = { readonly names: readonly string[]; readonly settings: Settings }

/** Adds the plugin `graphql` to the APIs that proxy GraphQL, with the depth limits and field permissions of policies and keys. */
export function withGraphql(
  definitions: readonly ImportedDefinition[],
  sources: Sources,
): readonly ImportedDefinition[] {
  const byName = new Map<string, object>()
  for (const field of sources.files.definitions) {
    const id = field.at('api_id').text || field.at('id').text || field.at('slug').text
    const apis = sources.made.filter((api) => api.id === id)
    if (!field.at('graphql', 'enabled').isOn || apis.length === 0) continue
    const options = buildOptions(field, id, sources)
    for (const { definition } of apis) byName.set(definition.name, options)
  }
  return definitions.map((definition) => {
    const graphql = definition.kind === 'Api' ? byName.get(definition.name) : undefined
    if (graphql === undefined) return definition
    const spec = asObject(definition.spec)
    return { ...definition, spec: { ...spec, plugins: { ...asObject(spec['plugins']), graphql } } }
  })
}

function buildOptions(api: Field, id: string, { consumers, context, files }: Sources): object {
  const schema = api.at('graphql', 'schema')
  const graph = { id, fields: listFields(schema.text), context }
  if (graph.fields === null)
    context.remarks.changed(
      schema,
      'the schema is missing or malformed, so a restricted field is denied on every type',
    )
  const ofKeys = files.sessions.flatMap((session, at) => {
    const policies = listPolicies(session).flatMap(
      (each) => context.policies.byId(each)?.field ?? [],
    )
    if (policies.length === 1 && policies[0]?.at('partitions').isEmpty === true) return []
    const settings = mergeSettings(policies, session.field, graph)
    // Even without settings, a rule keeps those of the key's Plans from applying.
    const isNeeded =
      Object.keys(settings).length > 0 ||
      (policies.length > 1 && policies.some((each) => rightIn(each, id)))
    return isNeeded ? [{ names: [consumers[at] ?? ''], settings }] : []
  })
  const hasTokens = api.at('enable_jwt').isOn
  const ofPolicies = context.policies.forApi(id).flatMap(({ field, plan, tokenPlan }) => {
    const settings = mergeSettings([field], null, graph)
    const names = hasTokens ? [plan].filter((name) => name !== tokenPlan) : [plan, tokenPlan]
    return names.length === 0 || Object.keys(settings).length === 0 ? [] : [{ names, settings }]
  })
  const rules = [
    ...grouped(ofKeys, 'consumers'),
    ...grouped(ofPolicies, 'plans'),
    // Grouping would change their order.
    ...(hasTokens ? tokenRules(api, graph) : []),
  ]
  return {
    ...(api.at('graphql', 'introspection', 'disabled').isOn && { introspection: false }),
    ...withoutEmpty({ rules }),
    // Tyk validates queries, so fields outside its schema never reached the target.
    ...(graph.fields !== null && {
      allowedFields: [...graph.fields].filter((each) => each.endsWith('*')),
      schema: schema.text,
    }),
  }
}

/**
 * Tyk combines the policies of a token, but only the first matching rule applies. So the strictest rules come first, and each also has
 * the restrictions of the policies that may come with it.
 */
function tokenRules(api: Field, graph: Graph): readonly object[] {
  const { policies, remarks } = graph.context
  const find = (ids: readonly string[]): readonly Policy[] =>
    ids.flatMap((id) => policies.byId(id) ?? [])
  const mappings = [
    api.at('jwt_scope_to_policy_mapping'),
    api.at('scopes', 'jwt', 'scope_to_policy'),
  ]
  const ofScopes = find(mappings.flatMap(({ members }) => members.map(([, { text }]) => text)))
  const [usual, ...otherDefaults] = find(api.at('jwt_default_policies').texts)
  // With this claim, a token gets no Plans for its scopes.
  const hasClaim = api.at('jwt_policy_field_name').text !== ''
  const ranked = policies
    .forApi(graph.id)
    .map((policy) => ({ policy, own: mergeSettings([policy.field], null, graph) }))
    .toSorted((a, b) => estimateStrictness(b.own) - estimateStrictness(a.own))
  const earlier = new Set<Policy>()
  return ranked.flatMap(({ own, policy }) => {
    earlier.add(policy)
    const later = ofScopes.includes(policy) ? ofScopes.filter((each) => !earlier.has(each)) : []
    const others = [...(hasClaim ? ofScopes : later), ...(policy === usual ? otherDefaults : [])]
    const settings = others
      .map(({ field }) => mergeSettings([policy.field, field], null, graph))
      .reduce(intersectSettings, own)
    if (!isDeepStrictEqual(settings, own))
      remarks.changed(
        policy.field,
        'its tokens also get the GraphQL restrictions of other policies that a token may have',
      )
    return Object.keys(settings).length === 0 ? [] : { plans: [policy.tokenPlan], ...settings }
  })
}

/** An estimate. It only determines how many rules get restrictions of others. */
function estimateStrictness(settings: Settings): number {
  const { allowedFields, deniedFields = [], depthMax, introspection, operations } = settings
  if (operations !== undefined || allowedFields !== undefined) return Number.MAX_SAFE_INTEGER
  return deniedFields.length + Number(introspection === false) + 1 / (depthMax ?? Infinity)
}

/** Allows only what both allow. */
function intersectSettings(a: Settings, b: Settings): Settings {
  const depthMax = Math.min(a.depthMax ?? Infinity, b.depthMax ?? Infinity)
  const denied = [...new Set([...(a.deniedFields ?? []), ...(b.deniedFields ?? [])])]
  const allowed = a.allowedFields?.filter((each) => b.allowedFields?.includes(each) ?? true)
  return {
    ...a,
    ...b,
    ...(depthMax < Infinity && { depthMax }),
    ...(denied.length > 0 && { deniedFields: denied }),
    ...(allowed && (allowed.length === 0 ? { operations: [] } : { allowedFields: allowed })),
  }
}

/** Callers with the same settings share a rule. */
function grouped(all: readonly Rule[], list: string): readonly object[] {
  return Array.from(
    Map.groupBy(all, ({ settings }) => JSON.stringify(settings)).values(),
    (same) => ({
      [list]: [...new Set(same.flatMap(({ names }) => names))],
      ...same[0]?.settings,
    }),
  )
}

/** Merges policies as Tyk does: the highest depth, and the union of each list. The key supplies the partitions that they leave to it. */
function mergeSettings(policies: readonly Field[], key: Field | null, graph: Graph): Settings {
  const holdersOf = (part: string): readonly Field[] => {
    const own = policies.filter((each) => {
      const partitions = each.at('partitions')
      return partitions.isEmpty || partitions.at(part).isOn || partitions.at('per_api').isOn
    })
    return own.length > 0 || key === null ? own : [key]
  }
  const rights = holdersOf('acl').flatMap((holder) => rightIn(holder, graph.id) ?? [])
  if (rights.length === 0) return {}
  const depthMax = Math.min(
    resolveDepth(holdersOf('complexity'), graph.id),
    ...rights.map((right) => resolveFieldDepth(right, graph)),
  )
  return {
    ...(depthMax < DEPTH_MAX && { depthMax }),
    ...(rights.some((right) => right.at('disable_introspection').isOn) && { introspection: false }),
    ...convertPermissions(rights, graph),
  }
}

function rightIn(holder: Field, id: string): Field | undefined {
  return holder
    .at('access_rights')
    .members.find(([key, right]) => resolveApiId(key, right) === id)?.[1]
}

/** -1 is unlimited, and 0 is unset. */
function resolveDepth(holders: readonly Field[], id: string): number {
  const depths = holders.flatMap((holder) => {
    const right = rightIn(holder, id)
    if (right === undefined && holder.at('access_rights').members.length > 0) return []
    const own = right?.at('limit', 'max_query_depth').number ?? 0
    const common = holder.at('max_query_depth').number
    const isPerApi =
      holder.at('partitions').value === undefined || holder.at('partitions', 'per_api').isOn
    const depth = isPerApi ? own || common : common || own
    return depth === 0 ? [] : depth < 0 ? Infinity : depth
  })
  return depths.length === 0 ? Infinity : Math.max(...depths)
}

/** Tyk counts the depth of a root field without the field itself. */
function resolveFieldDepth(right: Field, { context }: Graph): number {
  const field = right.at('field_access_rights')
  const depths = field.items
    .map((each) => each.at('limits', 'max_query_depth').number)
    .filter((depth) => depth > 0)
  if (!field.isEmpty) context.remarks.changed(field, 'the lowest depth limit applies to all fields')
  return Math.min(...depths) + 1
}

/** Tyk ignores `restricted_types` if there are `allowed_types`. */
function convertPermissions(rights: readonly Field[], { context, fields }: Graph): Settings {
  const listed = (name: string): readonly string[] => [
    ...new Set(
      rights
        .flatMap((right) => right.at(name).items)
        .flatMap((type) =>
          type.at('fields').texts.map((field) => `${type.at('name').text}.${field}`),
        ),
    ),
  ]
  const hasAllowed = rights.some((right) => !right.at('allowed_types').isEmpty)
  const all = listed(hasAllowed ? 'allowed_types' : 'restricted_types')
  if (fields === null && (hasAllowed || all.some((each) => each.endsWith('*')))) {
    for (const right of rights)
      context.remarks.lost(
        right,
        'these field permissions need the schema, so all operations are refused',
      )
    return { operations: [] }
  }
  const known = all.filter((each) => fields?.has(each) ?? true)
  if (!hasAllowed) return known.length === 0 ? {} : { deniedFields: known }
  return known.length === 0 ? { operations: [] } : { allowedFields: known }
}

function listFields(schema: string): ReadonlySet<string> | null {
  try {
    const fields = parse(schema, { noLocation: true }).definitions.flatMap((type) =>
      'interfaces' in type
        ? ['*', ...(type.fields ?? []).map(({ name }) => name.value)].map(
            (name) => `${type.name.value}.${name}`,
          )
        : [],
    )
    return fields.length === 0 ? null : new Set(fields)
  } catch {
    return null
  }
}
