/** The `restrictions` in the options that all plugins for tokens have. */
export const CLAIM_RESTRICTIONS = [
  'claims.*',
  'consumer',
  'consumer.claim',
  'scopes.claim',
  'scopes.default',
  'scopes.others=refuse',
  'scopes.plans.*',
  'scopes.plansByIssuer.*',
  'scopes.required',
  'scopes.required.*',
]
