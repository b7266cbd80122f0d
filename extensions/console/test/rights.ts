import { READERS, type Rights } from '#test/control-plane/api/rights.ts'

/** Who may make the calls of the extension. */
export const rights = {
  'POST /v1/session': 'open',
  'DELETE /v1/session': 'open',
  'GET /v1/openid/start': 'open',
  'GET /v1/openid': 'open',
  'GET /v1/live': READERS,
} satisfies Rights
