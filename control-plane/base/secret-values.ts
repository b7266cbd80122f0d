import { decryptSecret } from '#shared/definitions/secrets/opened-secret.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { maySendTo } from '#shared/definitions/secrets/secret-hosts.ts'
import { isUsableBy } from '#shared/definitions/ownership.ts'
import type { StateReader } from '../ports.ts'

/**
 * The value of the Secret in `authorization`, which is sent to `url`, or null. `team` owns the definition that needs it.
 * Throws if its Secret is not available.
 */
export function resolveAuthorization(
  {
    authorization,
    url,
    team,
  }: {
    readonly authorization?: { readonly secret: string } | undefined
    readonly url: string
    readonly team: string
  },
  { state, sealKeys }: { readonly state: Pick<StateReader, 'get'>; readonly sealKeys: SealKeys },
): string | null {
  if (authorization === undefined) return null
  const name = authorization.secret
  const found = state.get('Secret', name)
  if (found?.kind !== 'Secret' || !isUsableBy(found, team))
    throw new Error(`there is no Secret ${name} that the team ${team} may use`)
  if (!maySendTo(found.spec.hosts, url)) throw new Error(`the Secret ${name} is not for this host`)
  return decryptSecret(sealKeys, { kind: 'Secret', name, path: 'spec.value' }, found.spec.value)
}
