import { NO_IDENTITY_HEADERS, withIdentityHeaders } from '#shared/registry/identity-headers.ts'
import { mergePlugins } from '#shared/routing/compile/compile-plugins.ts'
import type { ImportedDefinition } from './source.ts'
import { validate } from './validate.ts'

/**
 * Returns a note for each API in which only some routes forward a credential with `keep: true`. The other routes remove that credential,
 * although the old gateway passed it on.
 */
export function keptCredentialNotes(definitions: readonly ImportedDefinition[]): readonly string[] {
  const { parsed } = validate(definitions)
  const defaults = parsed.find((each) => each.kind === 'Defaults')?.spec.plugins ?? null
  return parsed.flatMap((api) => {
    if (api.kind !== 'Api') return []
    const inherited = mergePlugins(api.spec.internal === true ? null : defaults, api.spec.plugins)
    const ofRoutes = api.spec.routes.map(({ plugins }) => keptBy(mergePlugins(inherited, plugins)))
    const removed = [...new Set([...keptBy(inherited), ...ofRoutes.flat()])].filter((credential) =>
      ofRoutes.some((kept) => !kept.includes(credential)),
    )
    if (removed.length === 0) return []
    return (
      `the API ${api.name} forwards ${removed.join(' and ')} only on the routes that verify it. ` +
      'If the target of another route needs it, move that route to an API of its own'
    )
  })
}

/** The credentials that these plugins verify and forward, as the user knows them. */
export function keptBy(plugins: object | null): readonly string[] {
  const { verified, schemes } = withIdentityHeaders(NO_IDENTITY_HEADERS, plugins)
  return [
    ...verified.map((name) => `the header ${name}`),
    ...schemes.map((scheme) => `Authorization (${scheme})`),
  ]
}
