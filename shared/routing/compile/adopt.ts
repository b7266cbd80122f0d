import { catalog, findRefusingOptions } from '../../registry/catalog.ts'
import { findUnknownPlugin } from '../../definitions/plugin-uses.ts'
import { DEFAULTS_KEY } from '../../definitions/changes.ts'
import { QUARANTINE_REASON_CHARS_MAX } from '../../base/bounds.ts'
import { adoptStreams, streamsUsing } from './apply-streams.ts'
import {
  isSelfContained,
  lastOfEach,
  missingUpstreams,
  putSelfContained,
  unfitUpstreams,
} from './apply.ts'
import { issuesOfReturnPaths } from './return-paths.ts'
import {
  compileDefaults,
  NO_DEFAULTS,
  effectivePlugins,
  type CompiledDefaults,
} from './compile-defaults.ts'
import { compileApi } from './compile-api.ts'
import {
  findApi,
  isHeld,
  listQuarantined,
  TableDraft,
  listUpstreamUsers,
  type QuarantinedChange,
  type RoutingTable,
} from './draft.ts'
import { sameJson } from '../same-json.ts'
import type {
  CompiledRoute,
  CompileIssue,
  Definition,
  DefinitionChange,
  QuarantinedDefinition,
  RoutingChange,
} from '../types.ts'
import { runToEnd } from '../../base/steps.ts'

export type AdoptionResult = {
  readonly table: RoutingTable
  /** All currently quarantined definitions, regardless of which change caused it. Ordered by kind and name. */
  readonly quarantined: readonly QuarantinedDefinition[]
  /** Keys of upstreams that were added, changed or removed. */
  readonly upstreamsChanged: readonly string[]
  /** The subset that must start before their first request. */
  readonly upstreamsWatched: readonly string[]
}

/**
 * Applies changes one by one. A gateway must continue with every definition that it can use.
 *
 * A definition is quarantined if it does not compile, or needs an Upstream that does not exist. Its last good version stays active,
 * and so does every Upstream that this version needs. The quarantine ends with the definition's next version, its deletion, or the
 * arrival of the missing Upstream.
 *
 * If Defaults cannot be used here, new versions of APIs wait for them, because they may rely on their protection.
 *
 * Unreachable routes are accepted, because they do no harm.
 */
export function adoptChanges(
  table: RoutingTable,
  changes: readonly DefinitionChange[],
): AdoptionResult {
  return runToEnd(adoptInSteps(table, changes))
}

/** Like `adoptChanges`, but yields between steps, so that the caller can do other work. */
export function* adoptInSteps(
  table: RoutingTable,
  changes: readonly DefinitionChange[],
): Generator<undefined, AdoptionResult> {
  const draft = new TableDraft(table)
  const latest = lastOfEach(changes)
  const work = new Map<string, RoutingChange>(latest)
  for (const { key, change, waitsForOthers } of listQuarantined(table)) {
    if (waitsForOthers && !work.has(key)) work.set(key, change)
  }
  // An Upstream is added before the APIs that need it, and removed after them.
  for (const phase of PHASES) {
    if (phase === 'Stream') adoptStreams(draft, work)
    for (const [key, change] of work) {
      if (isOneByOne(change) && phaseOf(change) === phase) {
        draft.hold(key, yield* adoptOne(draft, key, change))
      }
    }
  }
  dropUnprotected(draft, table.defaults)
  const after = draft.finish()
  return {
    table: after,
    quarantined: quarantinedIn(after),
    upstreamsChanged: draft.upstreamsChanged,
    upstreamsWatched: draft.upstreamsWatched,
  }
}

const PHASES = [
  'Listener',
  'Plan',
  'put Upstream',
  'Defaults',
  'Api',
  'Stream',
  'delete Upstream',
] as const

type Phase = (typeof PHASES)[number]

function phaseOf(change: RoutingChange): Phase {
  const kind = change.op === 'put' ? change.definition.kind : change.kind
  return kind === 'Upstream' ? `${change.op} Upstream` : kind
}

type OneByOneKind = 'Api' | 'Upstream' | 'Listener' | 'Plan' | 'Defaults'

/** All changes except those to Streams, which are applied together. */
type OneByOne =
  | {
      readonly op: 'put'
      readonly definition: Extract<Definition, { kind: OneByOneKind }>
    }
  | {
      readonly op: 'delete'
      readonly kind: OneByOneKind
      readonly name: string
    }

function isOneByOne(change: RoutingChange): change is OneByOne {
  return phaseOf(change) !== 'Stream'
}

/** Applies one change. Returns why that is not possible, or null. */
function* adoptOne(
  draft: TableDraft,
  key: string,
  change: OneByOne,
): Generator<undefined, QuarantinedChange | null> {
  const { table } = draft
  if (change.op === 'delete') {
    if (change.kind === 'Api') {
      draft.replaceApi(change.name, null)
      return null
    }
    if (change.kind === 'Listener') {
      draft.replaceListener(change.name, null)
      return null
    }
    if (change.kind === 'Plan') {
      draft.replacePlan(change.name, null)
      return null
    }
    if (change.kind === 'Defaults') {
      draft.replaceDefaults(NO_DEFAULTS)
      return null
    }
    const [user] = listUpstreamUsers(table, change.name).map((name) => `Api "${name}"`)
    const [stream] = streamsUsing(table, change.name).map(({ name }) => `Stream "${name}"`)
    const needing = user ?? stream
    if (needing !== undefined) {
      const reason = `cannot be deleted yet: ${needing} still needs it`
      return { key, change, reason, waitsForOthers: true }
    }
    draft.replaceUpstream(key, null)
    return null
  }
  const { definition } = change
  if (isSelfContained(definition)) {
    putSelfContained(draft, definition)
    return null
  }
  if (definition.kind === 'Defaults') {
    const { defaults, issues } = compileDefaults(definition, table.defaults)
    if (issues.length > 0)
      return { key, change, reason: formatReason(issues), waitsForOthers: false }
    draft.replaceDefaults(defaults)
    return null
  }
  if (isHeld(table, DEFAULTS_KEY)) {
    return {
      key,
      change,
      reason: 'waits for Defaults, which cannot be used here',
      waitsForOthers: true,
    }
  }
  const { api, issues: own } = yield* compileApi(definition, findApi(table, definition.name))
  const issues = [...own, ...issuesOfReturnPaths(api, table.defaults)]
  const missing = [...missingUpstreams(table, api), ...unfitUpstreams(table, api)]
  if (issues.length + missing.length === 0) {
    draft.replaceApi(definition.name, api)
    return null
  }
  const reason = formatReason([...issues, ...missing])
  return { key, change, reason, waitsForOthers: issues.length === 0 }
}

function formatReason(issues: readonly CompileIssue[]): string {
  const all = issues.map(({ path, message }) => `${path}: ${message}`)
  const lacksPlugin = issues.some(({ path }) => findUnknownPlugin(path) !== null)
  const remedy = lacksPlugin
    ? '; restart the gateway with the plugin in the folder of --plugins'
    : ''
  return all.join('; ').slice(0, QUARANTINE_REASON_CHARS_MAX - remedy.length) + remedy
}

/**
 * Removes the last good version of quarantined APIs if new Defaults leave it unprotected. The new version may have that protection
 * itself, but cannot be used here.
 */
function dropUnprotected(draft: TableDraft, before: CompiledDefaults): void {
  const { defaults } = draft.table
  if (defaults.plugins === before.plugins || !before.isGuard) return
  for (const { change } of listQuarantined(draft.table)) {
    if (change.op !== 'put' || change.definition.kind !== 'Api') continue
    const { name } = change.definition
    const routes = findApi(draft.table, name)?.routes ?? []
    if (routes.some((route) => losesProtection(route, before, defaults)))
      draft.replaceApi(name, null)
  }
}

function losesProtection(
  route: CompiledRoute,
  before: CompiledDefaults,
  after: CompiledDefaults,
): boolean {
  const old = effectivePlugins(before, route) ?? {}
  const now: Readonly<Record<string, unknown>> = effectivePlugins(after, route) ?? {}
  return catalog().refusing.some((name) => {
    const options = findRefusingOptions(old, name)
    return options !== undefined && !sameJson(options, now[name])
  })
}

function quarantinedIn(table: RoutingTable): readonly QuarantinedDefinition[] {
  return listQuarantined(table).map(({ change, reason }) => {
    const { kind, name } = change.op === 'put' ? change.definition : change
    return { kind, name, reason }
  })
}
