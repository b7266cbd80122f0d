import type { ClaimUseOptions } from './options.ts'

/** The Plans that the scopes of a token can select. */
export function plansOfScopes({ scopes = {} }: Pick<ClaimUseOptions, 'scopes'>): readonly string[] {
  const byScope = [scopes.plans ?? {}, ...Object.values(scopes.plansByIssuer ?? {})]
  const named = byScope.flatMap((plans) => Object.values(plans))
  return scopes.default === undefined ? named : [...named, scopes.default]
}
