import { CERTIFICATE_STATUS_CALL, SECRET_STATUS_CALL } from './definitions/certificate-status.ts'
import { CLUSTER_CALLS } from './cluster/cluster.ts'
import { CONFIRMATION_CALLS } from './gateways/confirmation.ts'
import { CREDENTIAL_CALLS } from './definitions/consumer-credentials.ts'
import type { Call } from './calls.ts'
import { DEFINITION_CALLS } from './definitions/definitions.ts'
import { ENROLMENT_CALLS } from './cluster/enrolment.ts'
import { EXPLAIN_CALL } from './definitions/explain.ts'
import { GATEWAY_CALLS } from './gateways/gateways.ts'
import { HEALTH_CALLS } from './health.ts'
import { HISTORY_CALLS } from './definitions/history.ts'
import { NODE_PARTS } from './extensions.ts'
import { OPENAPI_CALL } from './openapi/openapi.ts'
import { OPENID_CALLS } from './console/openid.ts'
import { PURGE_CALL } from './definitions/purge.ts'
import { REPORT_CALLS } from './gateways/reports.ts'
import { RESEAL_CALL } from './definitions/reseal.ts'
import { SESSION_CALLS } from './console/session.ts'
import { TOKEN_CALL } from './definitions/token-issue.ts'
import { TRANSACTION_CALLS } from './definitions/transactions.ts'
import { USAGE_CALLS } from './gateways/usage.ts'
import { WATCH_CALL } from './watch/watch.ts'
import { liveCall } from './console/live.ts'
import { snapshotCall } from './cluster/snapshot.ts'
import { ROLLOUT_CALLS } from './definitions/rollouts.ts'

/** Creates all calls of one node. The router tries them in this order, so the most frequent come first. */
export function apiCalls(): readonly Call[] {
  return [
    ...DEFINITION_CALLS,
    ...TRANSACTION_CALLS,
    ...REPORT_CALLS,
    ...GATEWAY_CALLS,
    ...CONFIRMATION_CALLS,
    ...CREDENTIAL_CALLS,
    ...USAGE_CALLS,
    ...HISTORY_CALLS,
    ...ROLLOUT_CALLS,
    ...CLUSTER_CALLS,
    ...ENROLMENT_CALLS,
    ...SESSION_CALLS,
    ...OPENID_CALLS,
    ...HEALTH_CALLS,
    WATCH_CALL,
    EXPLAIN_CALL,
    CERTIFICATE_STATUS_CALL,
    SECRET_STATUS_CALL,
    PURGE_CALL,
    RESEAL_CALL,
    TOKEN_CALL,
    OPENAPI_CALL,
    snapshotCall(),
    liveCall(),
    ...NODE_PARTS.flatMap(({ calls = [] }) => calls),
  ]
}
