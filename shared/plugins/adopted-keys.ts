import type { ApiSpec } from '../definitions/api.ts'
import type { DefinitionInput } from '../definitions/kinds.ts'

type KeyAuth = Exclude<NonNullable<ApiSpec['plugins']>['key-auth'], false | undefined>

/** The source of keys from a previous gateway, and the settings for their Consumers. */
type Adopting = {
  readonly adopt: NonNullable<KeyAuth['adopt']>
  readonly emailVerified: KeyAuth['emailVerified']
}

/** Returns the key adoption settings of the `key-auth` plugins in an API or in Defaults. */
export function adoptionsIn({ kind, spec }: DefinitionInput): readonly Adopting[] {
  if (kind !== 'Api' && kind !== 'Defaults') return []
  const found: Adopting[] = []
  for (const { plugins } of kind === 'Api' ? [spec, ...spec.routes] : [spec]) {
    const { adopt, emailVerified } = plugins?.['key-auth'] || {}
    if (adopt !== undefined) found.push({ adopt, emailVerified })
  }
  return found
}
