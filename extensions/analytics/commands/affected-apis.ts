import { parseDefinition } from '../../../shared/definitions/parse.ts'
import { secretUsesOf } from '../../../shared/definitions/secrets/secret-uses.ts'
import { referencesOf } from '../../../shared/routing/compile/compile-api.ts'
import type { Comparable } from '../../../shared/text/comparable.ts'

type Named = { readonly kind: string; readonly name: string }

/**
 * Returns the names of the APIs whose requests a change can affect: changed ones, those that use a changed Upstream, Secret or
 * internal API, and all if Defaults changed. `definitions` are those after the change.
 */
export function affectedApis(
  changed: readonly Named[],
  definitions: readonly Comparable[],
): ReadonlySet<string> {
  const named = (kind: string): Set<string> =>
    new Set(changed.filter((each) => each.kind === kind).map(({ name }) => name))
  const affected = named('Api')
  const apis = definitions.filter(({ kind }) => kind === 'Api')
  const [upstreams, secrets] = [named('Upstream'), named('Secret')]
  for (const api of apis) {
    if (named('Defaults').size > 0 || usesAny(api, upstreams, secrets)) affected.add(api.name)
  }
  return withCallers(affected, apis)
}

function usesAny(
  api: Comparable,
  upstreams: ReadonlySet<string>,
  secrets: ReadonlySet<string>,
): boolean {
  if (upstreams.size + secrets.size === 0) return false
  const parsed = parseDefinition(api)
  if (!parsed.ok || parsed.value.kind !== 'Api') return false
  return (
    referencesOf(parsed.value.spec).some(({ upstream }) => upstreams.has(upstream)) ||
    secretUsesOf(parsed.value).some(({ secret }) => secrets.has(secret))
  )
}

/** Adds the APIs that continue requests in an affected internal one, directly or through others. */
function withCallers(
  affected: ReadonlySet<string>,
  apis: readonly Comparable[],
): ReadonlySet<string> {
  const all = new Set(affected)
  const internal = apis.filter(({ spec }) => isInternal(spec)).map(({ name }) => name)
  if (internal.length === 0) return all
  const called = apis.map(({ name, spec }) => {
    const text = JSON.stringify(spec)
    return { name, calls: internal.filter((each) => text.includes(`"api":"${each}"`)) }
  })
  for (let before = -1; before < all.size;) {
    before = all.size
    for (const { name, calls } of called) if (calls.some((each) => all.has(each))) all.add(name)
  }
  return all
}

function isInternal(spec: unknown): boolean {
  return spec !== null && typeof spec === 'object' && 'internal' in spec && spec.internal === true
}
