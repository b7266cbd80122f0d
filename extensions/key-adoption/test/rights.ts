import { type Rights } from '#test/control-plane/api/rights.ts'

/** Who may make the calls of the extension. */
export const rights = {
  'POST /v1/gateways/{name}/adoptions': ['admin', 'gateway'],
} satisfies Rights
