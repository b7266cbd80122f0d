// The rights for each API call, written a second time by hand, so that no new call is forgotten.
import { apiCalls } from '#control-plane/api/call-table.ts'
import { ROLES, type Role } from '#shared/definitions/consumers/access.ts'
import { KIND_NAMES, KINDS } from '#shared/definitions/kinds.ts'

const READERS: readonly Role[] = ['admin', 'editor', 'viewer']
const WRITERS: readonly Role[] = ['admin', 'editor']
const NOBODY_ELSE: readonly Role[] = ['admin']
export const EVERYBODY = ROLES

/** The right that each call needs. `open`: no token is checked. */
export const MAY: Readonly<Record<string, readonly Role[] | 'open'>> = {
  ...Object.fromEntries(
    KIND_NAMES.flatMap((kind) => {
      const { plural } = KINDS[kind]
      const writers = kind === 'Token' || kind === 'Revocation' ? NOBODY_ELSE : WRITERS
      const reading = [
        [`GET /v1/${plural}`, READERS],
        [`GET /v1/${plural}/{name}`, READERS],
      ]
      if (kind === 'Rollout') return []
      if (['Purge', 'StagedChange', 'AcmeAccount', 'AcmeOrder'].includes(kind)) return reading
      return [
        ...reading,
        [`PUT /v1/${plural}/{name}`, writers],
        [`DELETE /v1/${plural}/{name}`, writers],
      ]
    }),
  ),
  'GET /v1/consumers/{name}/keys': READERS,
  'POST /v1/consumers/{name}/keys': WRITERS,
  'DELETE /v1/consumers/{name}/keys/{key}': WRITERS,
  'POST /v1/consumers/{name}/keys/{key}/rotate': WRITERS,
  'POST /v1/consumers/{name}/passwords': WRITERS,
  'DELETE /v1/consumers/{name}/passwords/{username}': WRITERS,
  'POST /v1/consumers/{name}/hmac': WRITERS,
  'DELETE /v1/consumers/{name}/hmac/{keyId}': WRITERS,
  'POST /v1/tokens/{name}/issue': NOBODY_ELSE,
  'POST /v1/transactions': WRITERS,
  'POST /v1/cache/purge': WRITERS,
  'GET /v1/rollouts': READERS,
  'GET /v1/rollouts/{id}': READERS,
  'POST /v1/rollouts': WRITERS,
  'POST /v1/rollouts/{id}/promote': WRITERS,
  'POST /v1/rollouts/{id}/abort': WRITERS,
  'GET /v1/certificate-status': READERS,
  'GET /v1/secret-status': READERS,
  'POST /v1/certificates/{name}/renew': WRITERS,
  'GET /v1/gateways': READERS,
  'GET /v1/targets': READERS,
  'DELETE /v1/gateways/{name}': ['admin'],
  'POST /v1/gateways/{name}/confirm': ['admin'],
  'POST /v1/gateways/{name}/compare': ['admin'],
  'POST /v1/repeated-revocations': ['admin'],
  'POST /v1/gateways/{name}/differences': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/enrolment': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/report': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/usage': ['admin', 'gateway'],
  'POST /v1/usage-reports': NOBODY_ELSE,
  'POST /v1/gateways/{name}/adoptions': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/renewals': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/counters': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/readings': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/test-results': ['admin', 'gateway'],
  'POST /v1/test-requests': WRITERS,
  'POST /v1/imports/openapi': WRITERS,
  'POST /v1/gateways/{name}/records': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/records/{batch}/claim': ['admin', 'gateway'],
  'GET /v1/analytics': READERS,
  'GET /v1/analytics/partial': READERS,
  'GET /v1/analytics/requests': READERS,
  'GET /v1/analytics/fields': READERS,
  'GET /v1/analytics/export': READERS,
  'GET /v1/analytics/unused': READERS,
  'GET /v1/analytics/consumers/{name}/keys': READERS,
  'POST /v1/impact': READERS,
  'POST /v1/impact/findings': READERS,
  'DELETE /v1/analytics/consumers/{name}': NOBODY_ELSE,
  'POST /v1/gateways/{name}/portal': ['admin', 'gateway'],
  'GET /v1/portal/requests': READERS,
  'POST /v1/portal/requests/{name}/approve': WRITERS,
  'POST /v1/portal/requests/{name}/reject': WRITERS,
  'GET /v1/consumers/{name}/usage': READERS,
  'POST /v1/consumers/{name}/quotas/{quota}/reset': WRITERS,
  'POST /v1/consumers/{name}/quotas/{quota}/top-up': WRITERS,
  'GET /v1/watch': ['admin', 'editor', 'viewer', 'gateway'],
  'GET /v1/config': READERS,
  'PUT /v1/config': WRITERS,
  'GET /v1/history': READERS,
  'GET /v1/diff': READERS,
  'POST /v1/rollback': WRITERS,
  'POST /v1/revert': WRITERS,
  'GET /v1/snapshot': NOBODY_ELSE,
  'POST /v1/reseal': NOBODY_ELSE,
  'GET /v1/cluster': EVERYBODY,
  'GET /v1/plugins': EVERYBODY,
  'POST /v1/cluster/members': NOBODY_ELSE,
  'DELETE /v1/cluster/members/{name}': NOBODY_ELSE,
  'POST /v1/cluster/members/{name}/promote': NOBODY_ELSE,
  'POST /v1/cluster/leader': NOBODY_ELSE,
  'GET /v1/authority': 'open',
  'POST /v1/enrolments': ['gateway'],
  'GET /v1/explain': READERS,
  'GET /v1/session': 'open',
  'POST /v1/session': 'open',
  'DELETE /v1/session': 'open',
  'GET /v1/openid/start': 'open',
  'GET /v1/openid': 'open',
  'GET /v1/live': READERS,
  'GET /healthz': 'open',
  'GET /readyz': 'open',
  'GET /metrics': READERS,
  'GET /openapi.json': 'open',
}

/** Method and path of every call. */
export const CALLS: readonly string[] = apiCalls().map(({ contract }) => contract.route)

/** Every call that a gateway makes under its name `{name}`. A test compares the list with CALLS. */
export const GATEWAY_CALLS = [
  'GET /v1/watch?gateway={name}',
  'POST /v1/gateways/{name}/enrolment',
  'POST /v1/gateways/{name}/report',
  'POST /v1/gateways/{name}/usage',
  'POST /v1/gateways/{name}/adoptions',
  'POST /v1/gateways/{name}/renewals',
  'POST /v1/gateways/{name}/counters',
  'POST /v1/gateways/{name}/readings',
  'POST /v1/gateways/{name}/test-results',
  'POST /v1/gateways/{name}/differences',
  'POST /v1/gateways/{name}/records',
  'POST /v1/gateways/{name}/records/{batch}/claim',
  'POST /v1/gateways/{name}/portal',
]
