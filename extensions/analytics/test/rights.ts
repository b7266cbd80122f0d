import { NOBODY_ELSE, READERS, type Rights } from '#test/control-plane/api/rights.ts'

/** Who may make the calls of the extension. */
export const rights = {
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
} satisfies Rights
