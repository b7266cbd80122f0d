import type { ApiSpec } from '#shared/definitions/api.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import type { ImportedDefinition } from '../source.ts'

/**
 * Moves plugins and errors that all APIs have in common into `Defaults`. Without any, the definitions stay as they are. Internal APIs
 * get nothing from `Defaults`, so they keep theirs.
 */
export function liftDefaults(
  definitions: readonly ImportedDefinition[],
): readonly ImportedDefinition[] {
  const apis = definitions.filter(isPublicApi).map(({ spec }) => spec as ApiSpec)
  const [first] = apis
  if (first === undefined) return definitions
  const plugins = Object.entries(first.plugins ?? {})
    .filter(mayBeDefault)
    .filter(([name, value]) => apis.every(({ plugins: others }) => sameJson(others?.[name], value)))
  const hasErrors =
    first.errors !== undefined && apis.every(({ errors }) => sameJson(errors, first.errors))
  if (plugins.length === 0 && !hasErrors) return definitions
  const names = new Set(plugins.map(([name]) => name))
  const without = (spec: ApiSpec): object => {
    const { plugins: own, errors, ...rest } = spec
    const left = Object.entries(own ?? {}).filter(([name]) => !names.has(name))
    return {
      ...rest,
      ...(left.length > 0 && { plugins: Object.fromEntries(left) }),
      ...(!hasErrors && errors !== undefined && { errors }),
    }
  }
  const spec = {
    ...(plugins.length > 0 && { plugins: Object.fromEntries(plugins) }),
    ...(hasErrors && { errors: first.errors }),
  }
  return [
    { kind: 'Defaults', name: 'default', spec },
    ...definitions.map((definition) =>
      isPublicApi(definition)
        ? { ...definition, spec: without(definition.spec as ApiSpec) }
        : definition,
    ),
  ]
}

function isPublicApi({ kind, spec }: ImportedDefinition): boolean {
  return kind === 'Api' && (spec as ApiSpec).internal !== true
}

/** In `Defaults`, a reply or files would capture the requests of all other APIs, and a Secret would be sent to their targets. */
function mayBeDefault([name, options]: readonly [string, unknown]): boolean {
  return name !== 'reply' && name !== 'files' && !JSON.stringify(options).includes('{{secret.')
}
