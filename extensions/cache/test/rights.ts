import { WRITERS, type Rights } from '#test/control-plane/api/rights.ts'

/** Who may make the calls of the extension. */
export const rights = {
  'POST /v1/cache/purge': WRITERS,
} satisfies Rights

export const readOnlyKinds = ['Purge']
