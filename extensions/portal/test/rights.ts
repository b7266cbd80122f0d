import { READERS, WRITERS, type Rights } from '#test/control-plane/api/rights.ts'

/** Who may make the calls of the extension. */
export const rights = {
  'POST /v1/gateways/{name}/portal': ['admin', 'gateway'],
  'GET /v1/portal/requests': READERS,
  'POST /v1/portal/requests/{name}/approve': WRITERS,
  'POST /v1/portal/requests/{name}/reject': WRITERS,
} satisfies Rights
