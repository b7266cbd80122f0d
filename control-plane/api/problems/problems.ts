import { PROBLEMS, type Problem } from '#shared/api/problems.ts'
import { isRaftwayError } from '#shared/base/errors.ts'
import { runInSlices } from '#shared/process/slices.ts'
import { localCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { alarmsSeenBy } from '../definitions/shown.ts'
import { listGateways } from '../gateways/gateways.ts'
import { formatKey, RELATED_MAX, type Check, type Finding, type Installation } from './check.ts'
import { DEFINITION_CHECKS, scanDefinitions } from './definitions.ts'
import { GATEWAY_CHECKS } from './gateways.ts'
import { NODE_CHECKS } from './nodes.ts'

const PROBLEMS_PER_CODE_MAX = 100
/** A list that is slightly out of date is more useful during an outage than none. */
const CATCH_UP_MS_MAX = 1_000
const SEVERITIES: readonly Problem['severity'][] = ['error', 'warning', 'info']

/** `GET /v1/problems`: runs all checks. It needs no leader. */
export const PROBLEMS_CALL = localCall(PROBLEMS.listProblems, async ({ api, request, query }) => {
  const stale = await catchUp(api)
  const scan = await scanDefinitions(api, request)
  const installation: Installation = {
    api,
    request,
    members: api.plane
      .status()
      .members.map((each) => ({ ...each, alarms: alarmsSeenBy(api, request, each.alarms) })),
    gateways: listGateways({ api, request }).items,
    definitions: scan.definitions,
  }
  const checks: readonly Check[] = [
    ...NODE_CHECKS,
    ...api.services.findAll('problemCheck'),
    ...GATEWAY_CHECKS,
    ...DEFINITION_CHECKS,
    () => [...scan.findings, ...stale],
  ]
  const about = query.about === undefined ? null : new Set(query.about.split(','))
  const results = await Promise.all(checks.map((check) => runCheck(check, installation, about)))
  const items = blameCauses(results.flatMap(({ findings }) => findings)).toSorted(
    (a, b) =>
      SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
      Number(b.subject === 'Cluster') - Number(a.subject === 'Cluster'),
  )
  return { items, omitted: results.reduce((sum, { omitted }) => sum + omitted, 0) }
})

async function catchUp(api: ApiContext): Promise<readonly Finding[]> {
  const isCurrent =
    api.plane.status().leader !== null &&
    (await api.plane.node.readBarrier(CATCH_UP_MS_MAX).then(
      () => true,
      () => false,
    ))
  return isCurrent ? [] : [notChecked(api, 'it cannot get the latest changes from a leader')]
}

async function runCheck(
  check: Check,
  installation: Installation,
  about: ReadonlySet<string> | null,
): Promise<{ readonly findings: readonly Finding[]; readonly omitted: number }> {
  const findings: Finding[] = []
  const counts = new Map<string, number>()
  let omitted = 0
  const add = (finding: Finding): void => {
    if (about !== null && !listInvolved(finding).some((key) => about.has(key))) return
    const count = (counts.get(finding.code) ?? 0) + 1
    counts.set(finding.code, count)
    if (count > PROBLEMS_PER_CODE_MAX) omitted += 1
    else findings.push(finding)
  }
  function* addAll(found: Iterable<Finding>): Generator<void> {
    for (const finding of found) yield add(finding)
  }
  try {
    const found = check(installation)
    if (Symbol.iterator in found) await runInSlices(addAll(found))
    else for await (const finding of found) add(finding)
  } catch (error) {
    if (!isRaftwayError(error)) throw error
    findings.push(notChecked(installation.api, error.message))
  }
  return { findings, omitted }
}

/** For example, an API that fails because a service is down is a warning, whose remedy refers to that service. */
function blameCauses(findings: readonly Finding[]): Problem[] {
  const causes = new Map(
    findings
      .filter(({ severity, isSymptom }) => severity === 'error' && isSymptom !== true)
      .toReversed()
      .flatMap((cause) => listInvolved(cause).map((key) => [key, cause] as const)),
  )
  return findings.map(({ isSymptom, ...finding }) => {
    const { related } = finding
    const problem = { ...finding, ...(related && { related: related.slice(0, RELATED_MAX) }) }
    const [cause] = isSymptom ? listInvolved(finding).flatMap((key) => causes.get(key) ?? []) : []
    if (cause === undefined) return problem
    const remedy = `Resolve ${cause.code} of ${formatKey(cause.subject)} first.`
    return { ...problem, severity: 'warning', remedy }
  })
}

function listInvolved({ subject, related = [] }: Problem): readonly string[] {
  return [subject, ...related]
}

function notChecked({ plane }: ApiContext, reason: string): Finding {
  return {
    code: 'NOT_CHECKED',
    severity: 'warning',
    subject: `Node/${plane.self.name}`,
    message: `Node ${plane.self.name} may have missed some problems: ${reason}`,
    remedy: 'Resolve the errors of the nodes, and check again.',
  }
}
