import { NOBODY_ELSE, READERS, type Rights } from '#test/control-plane/api/rights.ts'

/** Who may make the calls of the extension. */
export const rights = {
  'GET /v1/services': READERS,
  'GET /v1/services/traffic': READERS,
  'POST /v1/mesh/rotate-root': NOBODY_ELSE,
  'POST /v1/gateways/{name}/mesh-certificate': ['admin', 'gateway'],
} satisfies Rights

/** The kinds that no caller may write. */
export const readOnlyKinds = ['MeshAuthority']
