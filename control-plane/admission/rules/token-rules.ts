// What depends on who writes. Everything else about teams is a property of the config: see `team-rules.ts`.
import { ISSUES_MAX } from '#shared/base/bounds.ts'
import { RaftwayError, type Issue } from '#shared/base/errors.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { hasManager, MANAGED_BY_LABEL } from '#shared/definitions/managed-by.ts'
import { KUBERNETES_TEAM, teamOf } from '#shared/definitions/ownership.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { WriteRequest } from '../../ports.ts'
import type { Overlay } from '../overlay.ts'
import type { ProposedWrite } from '../rule.ts'

type Subject = Pick<DefinitionInput, 'kind' | 'name' | 'team'>

/**
 * Refuses a write by the token of a team that concerns another team's definitions. Throws FORBIDDEN with all paths, and for an edit
 * DEFINITION_NOT_FOUND. Yields after each definition. Must run before all other checks, whose errors could describe these definitions.
 */
export function* refuseOtherTeams(
  { action, scope }: WriteRequest,
  stored: Pick<Overlay, 'get'>,
): Generator<undefined, void> {
  // The call checks that a rollout is the team's own.
  if (scope === undefined || action.type === 'end-rollout') return
  if (action.type === 'rollback')
    throw new RaftwayError('FORBIDDEN', 'A rollback affects all definitions.')
  const isOfOthers = ({ kind, name }: Subject): boolean => {
    const current = stored.get(kind, name)
    return current !== undefined && teamOf(current) !== scope.team
  }
  if (action.type === 'edit') {
    if (!isOfOthers(action)) return
    const detail = `There is no ${action.kind} named ${action.name}.`
    throw new RaftwayError('DEFINITION_NOT_FOUND', detail)
  }
  const findFault = (subject: Subject): Issue | null => {
    const limit = `this token is for the team ${scope.team}`
    if (subject.kind === 'Defaults')
      return {
        path: '',
        message: `applies to all teams, but ${limit}: write the settings into your APIs`,
      }
    if (isOfOthers(subject))
      return { path: '', message: `belongs to another team, and ${limit}: choose another name` }
    if ((subject.team ?? scope.team) === scope.team) return null
    return {
      path: '.team',
      message: `would belong to the team ${subject.team}, but ${limit}: omit \`team\``,
    }
  }
  const [list, subjects]: [string, readonly Subject[]] =
    action.type === 'replace'
      ? ['definitions', action.definitions]
      : [
          'operations',
          action.operations.map((each) => (each.op === 'put' ? each.definition : each)),
        ]
  const issues: Issue[] = []
  let detail = ''
  for (const [at, subject] of subjects.entries()) {
    yield
    const fault = findFault(subject)
    if (fault === null) continue
    detail ||= `${subject.kind} "${subject.name}" ${fault.message}`
    if (issues.push({ ...fault, path: `${list}.${at}${fault.path}` }) === ISSUES_MAX) break
  }
  if (issues.length > 0) throw new RaftwayError('FORBIDDEN', detail, { issues })
}

/** With that label, the token of a team could pose as the manager, or hide a definition from pruning, rollbacks and exports. */
export function managedByIssues({ changes, request }: ProposedWrite): readonly CompileIssue[] {
  if (request.scope === undefined || request.scope.team === KUBERNETES_TEAM) return []
  const message = `has the label ${MANAGED_BY_LABEL}, so the token of a team may not write it: change its source, or omit the label`
  // A portal creates Consumers for the team of its API.
  const managerOf = (version: (typeof changes)[number]['after']) =>
    version?.value.labels?.[MANAGED_BY_LABEL]
  return changes
    .filter(({ before, after }) => hasManager(before?.value) || hasManager(after?.value))
    .filter(
      ({ kind, before, after }) =>
        kind !== 'Consumer' || (after !== null && managerOf(before) !== managerOf(after)),
    )
    .map(({ kind, name }) => ({ kind, name, path: '', message }))
}
