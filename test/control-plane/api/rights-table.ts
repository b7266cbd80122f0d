// The rights for each API call, written a second time by hand, so that no new call is forgotten.
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { apiCalls, loadCalls } from '#control-plane/api/call-table.ts'
import { ROLES } from '#shared/definitions/consumers/access.ts'
import { kindNames, kindSpecs } from '#shared/definitions/kinds.ts'
import { NOBODY_ELSE, READERS, WRITERS, type Rights } from './rights.ts'

export const EVERYBODY = ROLES

/** Each extension lists the rights of its calls in its test folder, and the kinds that no caller may write. */
const EXTENSIONS: readonly { readonly rights: Rights; readonly readOnlyKinds?: string[] }[] =
  await Promise.all(
    globSync(join(import.meta.dirname, '../../../extensions/*/test/rights.ts')).map(
      (file) => import(file),
    ),
  )
const OF_EXTENSIONS: Rights = Object.fromEntries(
  EXTENSIONS.flatMap((each) => Object.entries(each.rights)),
)
const READ_ONLY = EXTENSIONS.flatMap(({ readOnlyKinds = [] }) => readOnlyKinds)

/** The right that each call needs. */
export const MAY: Rights = {
  ...Object.fromEntries(
    kindNames().flatMap((kind) => {
      const { plural } = kindSpecs()[kind]
      const writers = ['Team', 'Token', 'Revocation'].includes(kind) ? NOBODY_ELSE : WRITERS
      const reading = [
        [`GET /v1/${plural}`, READERS],
        [`GET /v1/${plural}/{name}`, READERS],
      ]
      if (kind === 'Rollout') return []
      if (kind === 'StagedChange' || READ_ONLY.includes(kind)) return reading
      return [
        ...reading,
        [`PUT /v1/${plural}/{name}`, writers],
        [`PATCH /v1/${plural}/{name}`, writers],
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
  'GET /v1/rollouts': READERS,
  'GET /v1/rollouts/{id}': READERS,
  'POST /v1/rollouts': WRITERS,
  'POST /v1/rollouts/{id}/promote': WRITERS,
  'POST /v1/rollouts/{id}/abort': WRITERS,
  'GET /v1/certificate-status': READERS,
  'GET /v1/secret-status': READERS,
  'GET /v1/gateways': READERS,
  'GET /v1/targets': READERS,
  'GET /v1/problems': READERS,
  'DELETE /v1/gateways/{name}': ['admin'],
  'POST /v1/gateways/{name}/confirm': ['admin'],
  'POST /v1/gateways/{name}/compare': ['admin'],
  'POST /v1/repeated-revocations': ['admin'],
  'POST /v1/gateways/{name}/differences': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/enrolment': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/report': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/usage': ['admin', 'gateway'],
  'POST /v1/usage-reports': NOBODY_ELSE,
  'POST /v1/gateways/{name}/counters': ['admin', 'gateway'],
  'POST /v1/gateways/{name}/test-results': ['admin', 'gateway'],
  'POST /v1/test-requests': WRITERS,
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
  'GET /': 'open',
  'GET /healthz': 'open',
  'GET /readyz': 'open',
  'GET /metrics': READERS,
  'GET /openapi.json': 'open',
  ...OF_EXTENSIONS,
}

await loadCalls()

/** Method and path of every call. */
export const CALLS: readonly string[] = apiCalls().map(({ contract }) => contract.route)

/** Every call that a gateway makes under its name `{name}`. A test compares the list with CALLS. */
export const GATEWAY_CALLS = [
  'GET /v1/watch?gateway={name}',
  'POST /v1/gateways/{name}/enrolment',
  'POST /v1/gateways/{name}/report',
  'POST /v1/gateways/{name}/usage',
  'POST /v1/gateways/{name}/counters',
  'POST /v1/gateways/{name}/test-results',
  'POST /v1/gateways/{name}/differences',
  ...Object.keys(OF_EXTENSIONS).filter((line) => line.startsWith('POST /v1/gateways/{name}/')),
]
