import { WRITERS, type Rights } from '../../control-plane/api/rights.ts'

/** Who may make the calls of the extension. */
export const rights = {
  'POST /v1/certificates/{name}/renew': WRITERS,
} satisfies Rights

export const readOnlyKinds = ['AcmeAccount', 'AcmeOrder']
