import { NOBODY_ELSE, type Rights } from '#test/control-plane/api/rights.ts'

/** Who may make the calls of the extension. */
export const rights = {
  'POST /v1/tokenissuers/{name}/rotate': NOBODY_ELSE,
} satisfies Rights

/** The kinds that no caller may write. */
export const readOnlyKinds = ['SigningKeySet', 'TokenIssuer']
