import { CUSTOM_TAG } from '#shared/api/contract.ts'
import { extensionKinds } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { listCustomKinds } from '#shared/registry/registry.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { extensionReportSchemas } from '#shared/protocols/watch-protocol.ts'
import { CERTIFICATE_STATUS_CALL, SECRET_STATUS_CALL } from './definitions/certificate-status.ts'
import { CALLER_INFO_CALL } from './caller-info.ts'
import { CLUSTER_CALLS } from './cluster/cluster.ts'
import { CONFIRMATION_CALLS } from './gateways/confirmation.ts'
import { CREDENTIAL_CALLS } from './definitions/consumer-credentials.ts'
import type { Call } from './calls.ts'
import { definitionCalls } from './definitions/definitions.ts'
import { ENROLMENT_CALLS } from './cluster/enrolment.ts'
import { PLUGINS_CALL } from './definitions/plugins.ts'
import { EXPLAIN_CALL } from './definitions/explain.ts'
import { GATEWAY_CALLS } from './gateways/gateways.ts'
import { HEALTH_CALLS } from './health.ts'
import { HISTORY_CALLS } from './definitions/history.ts'
import { nodeParts } from './extensions.ts'
import { OPENAPI_CALL } from './openapi/openapi.ts'
import { PROBLEMS_CALL } from './problems/problems.ts'
import { REPORT_CALLS } from './gateways/reports.ts'
import { RESEAL_CALL } from './definitions/reseal.ts'
import { TOKEN_CALL } from './definitions/token-issue.ts'
import { TRANSACTION_CALLS } from './definitions/transactions.ts'
import { USAGE_CALLS } from './gateways/usage.ts'
import { WATCH_CALL } from './watch/watch.ts'
import { snapshotCall } from './cluster/snapshot.ts'
import { ROLLOUT_CALLS } from './definitions/rollouts.ts'

/** Loads what `apiCalls` needs from plugins and extensions. Further calls cost nothing. Throws as `loadSchemas` does. */
export async function loadCalls(): Promise<void> {
  await Promise.all([loadSchemas(), extensionReportSchemas.load(), nodeParts.load()])
}

/** Creates all calls of one node. The router tries them in this order, so the most frequent come first. */
export function apiCalls(): readonly Call[] {
  const calls = [
    ...definitionCalls(),
    ...TRANSACTION_CALLS,
    ...REPORT_CALLS,
    ...GATEWAY_CALLS,
    ...CONFIRMATION_CALLS,
    ...CREDENTIAL_CALLS,
    ...USAGE_CALLS,
    ...HISTORY_CALLS,
    ...ROLLOUT_CALLS,
    ...CLUSTER_CALLS,
    PROBLEMS_CALL,
    ...ENROLMENT_CALLS,
    CALLER_INFO_CALL,
    ...HEALTH_CALLS,
    WATCH_CALL,
    EXPLAIN_CALL,
    PLUGINS_CALL,
    CERTIFICATE_STATUS_CALL,
    SECRET_STATUS_CALL,
    RESEAL_CALL,
    TOKEN_CALL,
    OPENAPI_CALL,
    snapshotCall(),
    ...nodeParts().flatMap(({ calls = [] }) => calls),
  ]
  checkCustomRoutes(calls)
  // A later call replaces an earlier one with the same route.
  return [...new Map(calls.map((call) => [call.contract.route, call])).values()]
}

/** Throws PLUGIN_UNUSABLE if a kind or a call of an operator's extension has the path of another call. */
function checkCustomRoutes(calls: readonly Call[]): void {
  const contracts = calls.map(({ contract }) => contract)
  const others = calls
    .filter((call) => !definitionCalls().includes(call))
    .map(({ contract }) => contract)
  for (const [kind, { plural }] of extensionKinds().filter(([name]) =>
    listCustomKinds().includes(name),
  )) {
    const taken = others.find(({ route }) => `${route}/`.includes(` /v1/${plural}/`))
    if (taken === undefined) continue
    const detail = `--plugins: kinds.${kind}: the call ${taken.route} has the path of its plural: rename one of them`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail)
  }
  for (const own of contracts.filter(({ tag }) => tag === CUSTOM_TAG)) {
    if (
      !contracts.some(
        (other) => other !== own && (other.route === own.route || other.id === own.id),
      )
    )
      continue
    const detail = `--plugins: the call ${own.id}, ${own.route}: there is already a call with this id or route: rename yours`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail)
  }
}
