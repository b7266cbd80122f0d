import { commonGroups } from '../../base/groups.ts'
import { hostsOfCertificate } from '../../definitions/certificate-hosts.ts'
import type { Definition } from '../../definitions/kinds.ts'
import { teamOf } from '../../definitions/ownership.ts'
import { canonical } from '../../text/canonical-json.ts'
import { servingGroups } from '../groups/references.ts'
import { findBlocking, listAffectedRoutes, type TeamConfig, type Violation } from './violations.ts'

/**
 * Returns what gateways get of a definition: the same object if it has no violation, and null if they get nothing.
 *
 * An API stays, with its affected routes `closed`. Without them, their requests would reach a less specific route. A Certificate stays
 * for the hosts that remain, which would otherwise lose its `clients`.
 */
export function toServedVersion(definition: Definition, config: TeamConfig): Definition | null {
  const violations = findBlocking(definition, config)
  const [first] = violations
  // The limits of a Plan must stay, and Defaults count as a part of each API.
  if (first === undefined || definition.kind === 'Plan' || definition.kind === 'Defaults')
    return definition
  if (definition.kind === 'Api') {
    const { kind, name, ...rest } = definition
    const routes = listAffectedRoutes(definition, violations)
    return { kind, name, closed: { routes, reason: describeViolation(first) }, ...rest }
  }
  const { groups: allowed } = config.teams.limitsOf(teamOf(definition))
  const lostGroups = violations.some(({ type }) => type === 'group' || type === 'team')
  const groups = commonGroups(servingGroups(definition) ?? [], allowed)
  if (lostGroups && groups.length === 0) return null
  const narrowed = (changes: object) => {
    const spec = canonical({ ...definition.spec, ...(lostGroups && { groups }), ...changes })
    return { ...definition, spec } as Definition // It only has fewer groups or hosts.
  }
  if (definition.kind !== 'Certificate') {
    const hasGroups = definition.kind === 'Stream' || definition.kind === 'Listener'
    return hasGroups && violations.every(({ type }) => type === 'group') ? narrowed({}) : null
  }
  // Its other violations concern renewals, which nodes check.
  const lost = new Set(violations.flatMap(({ type, subject }) => (type === 'host' ? subject : [])))
  const hosts = hostsOfCertificate(definition.spec).filter((host) => !lost.has(host))
  if (lost.size === 0) return narrowed({})
  if (hosts.length === 0) return null
  return narrowed({ hosts, ...(lost.has('spec.default') && { default: undefined }) })
}

/** Describes a violation in a sentence that follows the name of its definition. */
export function describeViolation({ path, message }: Violation): string {
  return path === '' ? message : `${path} ${message}`
}
