// Runs the rules of a phase, and turns what they find into an error or into warnings. `AdmissionRule` describes the phases.
import { definitionKey } from '#shared/definitions/changes.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { managerOf, type ManagedFields } from '#shared/definitions/managed.ts'
import { teamOf } from '#shared/definitions/ownership.ts'
import { RaftwayError, type Issue } from '#shared/base/errors.ts'
import { ISSUES_MAX } from '#shared/base/bounds.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { Caller } from '../access/caller.ts'
import type { WriteRequest } from '../ports.ts'
import type { ExpandedAction } from './expand.ts'
import {
  runCheck,
  type AdmissionRule,
  type ManagedWrite,
  type ProposedWrite,
  type Warning,
} from './rule.ts'

/** Warnings in the response to one write. */
const WARNINGS_MAX = 20

/** Returns `managed` of a write request. It may wait, so it runs before the write is queued. Rejects with the error of a rule. */
export async function resolveContents(
  rules: readonly AdmissionRule[],
  action: WriteRequest['action'],
  caller: Caller,
): Promise<WriteRequest['managed']> {
  const written: ManagedWrite[] = []
  const add = (definition: DefinitionInput, list: string, at: number): void => {
    if (definition.kind !== 'Secret' && definition.kind !== 'Certificate') return
    if (managerOf(definition) !== null) written.push({ definition, path: `${list}.${at}` })
  }
  if (action.type === 'replace')
    action.definitions.forEach((each, at) => add(each, 'definitions', at))
  if (action.type === 'operations')
    action.operations.forEach(
      (each, at) => each.op === 'put' && add(each.definition, 'operations', at),
    )
  if (written.length === 0) return undefined
  const managed = new Map<string, ManagedFields>()
  for (const { resolve } of rules)
    for (const [{ definition }, fields] of (await resolve?.(written, caller)) ?? [])
      managed.set(definitionKey(definition.kind, definition.name), fields)
  return managed
}

/** Returns the warnings of each rule that has found any. Throws FORBIDDEN, or the error of a rule. */
export function* authorize(
  rules: readonly AdmissionRule[],
  write: ProposedWrite,
  expanded: ExpandedAction,
): Generator<undefined, readonly (readonly Warning[])[]> {
  const warnings: (readonly Warning[])[] = []
  for (const { authorize: check, code } of rules) {
    const found = check === undefined ? [] : yield* runCheck(check, write)
    if (found.length === 0) continue
    const issues = found.filter((each) => 'path' in each)
    if (issues.length > 0) throw (code ? invalidError : forbiddenError)(issues, expanded)
    warnings.push(found.filter((each) => 'text' in each))
  }
  return warnings
}

/** Returns the warnings for the response, with those that `authorize` has found. */
export function* warn(
  rules: readonly AdmissionRule[],
  write: ProposedWrite,
  found: readonly (readonly Warning[])[],
): Generator<undefined, readonly string[]> {
  const byRule = [...found]
  for (const { warn: check } of rules) if (check) byRule.push(yield* runCheck(check, write))
  return listWarnings(byRule, write.request.scope)
}

/** Throws INVALID_DEFINITION, or the error of a rule. */
export function* validate(
  rules: readonly AdmissionRule[],
  write: ProposedWrite,
  expanded: ExpandedAction,
): Generator<undefined, void> {
  for (const { validate: check } of rules) {
    if (check === undefined) continue
    const issues = yield* runCheck(check, write)
    if (issues.length > 0) throw invalidError(issues, expanded)
    yield
  }
}

/**
 * The texts of the warnings about definitions that the caller may see. The others are counted. Each rule has a share of the list, so
 * that one with many warnings cannot hide those of another.
 */
function listWarnings(
  byRule: readonly (readonly Warning[])[],
  scope: WriteRequest['scope'],
): readonly string[] {
  const visible = byRule.map((warnings) =>
    warnings.flatMap(({ subject, text }) =>
      scope === undefined || teamOf(subject) === scope.team ? text : [],
    ),
  )
  const first = visible.flatMap((texts) => texts.slice(0, WARNINGS_MAX / byRule.length))
  const shown = new Set([...new Set([...first, ...visible.flat()])].slice(0, WARNINGS_MAX))
  const texts = [...new Set(visible.flat())].filter((text) => shown.has(text))
  const more = new Set(byRule.flat().map(({ text }) => text)).size - texts.length
  return more === 0 ? texts : [...texts, `${more} more warnings are not shown`]
}

function invalidError(issues: readonly CompileIssue[], expanded: ExpandedAction): RaftwayError {
  const placed = placedIssues(issues, expanded)
  const [first] = issues
  let detail = placed.length === 1 ? 'a definition is not valid' : 'definitions are not valid'
  // An issue of a whole definition, such as one that cannot be deleted, needs its subject.
  if (
    placed.length === 1 &&
    first?.path === '' &&
    expanded.paths.has(definitionKey(first.kind, first.name))
  )
    detail = `${first.kind} "${first.name}" ${first.message}`
  return new RaftwayError('INVALID_DEFINITION', detail, { issues: placed })
}

function forbiddenError(issues: readonly CompileIssue[], expanded: ExpandedAction): RaftwayError {
  const detail = `${issues[0]?.kind} "${issues[0]?.name}" ${issues[0]?.message}`
  return new RaftwayError('FORBIDDEN', detail, { issues: placedIssues(issues, expanded) })
}

/**
 * An issue may concern a definition that the write does not contain, such as an API whose Upstream is deleted. Then the path
 * identifies that definition.
 */
function placedIssues(
  issues: readonly CompileIssue[],
  { paths }: ExpandedAction,
): readonly Issue[] {
  return issues.slice(0, ISSUES_MAX).map(({ kind, name, path, message }) => {
    const place = paths.get(definitionKey(kind, name)) ?? definitionKey(kind, name)
    return { path: path === '' ? place : `${place}.${path}`, message }
  })
}
