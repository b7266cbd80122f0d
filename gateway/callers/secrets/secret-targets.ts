import type { CompiledUpstream } from '../../../shared/routing/types.ts'
import type { Secrets } from './secrets.ts'

/**
 * Whether the targets of an upstream may get a Secret. Discovered targets have no known name, so they never get one with
 * `hosts`.
 */
export function mayGoTo(
  secret: string,
  { targets }: CompiledUpstream,
  secrets: Pick<Secrets, 'getFor'>,
): boolean {
  const urls =
    targets.length === 0 ? ['http://unknown.invalid'] : targets.map(({ origin }) => origin)
  return urls.every((url) => secrets.getFor(secret, url) !== null)
}

/** Whether the target of a request, and each provider of its model, may get a Secret. If only its mirror may not, the mirror gets no copy. */
export function mayGoWith(
  secret: string,
  request: {
    readonly upstream: CompiledUpstream | null
    readonly model: { readonly upstreams: readonly CompiledUpstream[] } | null
    mirrorUpstream: CompiledUpstream | null
  },
  secrets: Pick<Secrets, 'getFor'>,
): boolean {
  const { mirrorUpstream, model, upstream } = request
  if (upstream !== null && !mayGoTo(secret, upstream, secrets)) return false
  if (model?.upstreams.some((each) => !mayGoTo(secret, each, secrets)) === true) return false
  if (mirrorUpstream !== null && !mayGoTo(secret, mirrorUpstream, secrets)) {
    request.mirrorUpstream = null
  }
  return true
}
